#!/usr/bin/env bash
# Sets the address at which Kafka clients outside Kubernetes reach this pod, and runs its arguments. The pods share one template, so the
# address is derived from the pod's name.
set -euo pipefail

host=${EXTERNAL_HOST//'{pod}'/$WALNUT_NODE_ID}
[[ $host != *:* ]] || host="[$host]"
port=$EXTERNAL_PORT
[ -z "${FIRST_NODE_PORT:-}" ] || port=$((FIRST_NODE_PORT + ${WALNUT_NODE_ID##*-}))
export WALNUT_KAFKA_EXTERNAL_PORT=$EXTERNAL_PORT WALNUT_KAFKA_EXTERNAL_ADDRESS=$host:$port
exec "$@"
