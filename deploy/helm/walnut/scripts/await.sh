#!/usr/bin/env bash
# Waits until the cluster at WALNUT_ENDPOINTS has a leader. The deadline of the job ends the wait.
echo "Waiting for a ready pod behind $WALNUT_ENDPOINTS."
# The service accepts connections only when a pod is ready, and trying that starts no JVM.
until timeout 2 bash -c ": <>/dev/tcp/${WALNUT_ENDPOINTS/://}" 2>/dev/null && walnut cluster status --deadline 10s; do
  sleep 1
done
