#!/usr/bin/env bash
# Starts the node of a pod. An empty volume may help to found the cluster only while FOUNDED is unset; see templates/founding.yaml.
set -euo pipefail

# An image of the first release knows no cluster.join. It has no walnut-ready either.
command -v walnut-ready >/dev/null || exec walnut "$@"

tls=--tls
if [ ! -d /etc/walnut-tls ]; then
  tls=
  export WALNUT_TLS_ALLOW_PLAINTEXT=true
fi

# A single node accepts a second member only if it runs with cluster.join=always. So it founds its cluster in a short run of its
# own, which nobody can reach.
found_alone() {
  [ -z "$tls" ] || command -v openssl >/dev/null || { echo "A single node with TLS needs openssl; add it to the image." >&2; exit 1; }
  walnut "$@" --set node.bind-host=127.0.0.1 &
  local node=$!
  trap 'kill $node; exit' TERM
  until walnut-ready $tls >/dev/null 2>&1; do
    kill -0 $node 2>/dev/null || { wait $node; exit 1; }
    sleep 0.5
  done
  kill $node
  wait $node
  touch "$WALNUT_DATA_DIR.founded"
}

if [ -n "${FOUNDED:-}" ]; then
  export WALNUT_CLUSTER_JOIN=always
elif [[ $WALNUT_PEERS = *,* || $WALNUT_PEERS != "$WALNUT_NODE_ID"=* ]]; then
  export WALNUT_CLUSTER_JOIN=unlisted
else
  [ -e "$WALNUT_DATA_DIR.founded" ] || found_alone "$@"
  export WALNUT_CLUSTER_JOIN=always
fi
exec walnut "$@"
