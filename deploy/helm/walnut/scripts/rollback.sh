#!/usr/bin/env bash
# Lets a rollback begin at once if no pod is ready, unless it has to change the members.
export ROLLBACK=true
if timeout 2 bash -c ": <>/dev/tcp/${WALNUT_ENDPOINTS/://}" 2>/dev/null; then
  export SERVING=true
elif [ "${INSTALLED:-}" = "$WANTED" ]; then
  echo "No pod is ready, so the rollback begins at once."
  exit 0
fi
