#!/usr/bin/env bash
# Makes a backup, and removes old ones if that has worked. The arguments are the location and its options.
set -euo pipefail
walnut backup create "$@" &
trap 'kill $!; wait; exit 1' TERM # lets it release its lock
wait $!
exec walnut backup prune "$@" --keep "$KEEP"
