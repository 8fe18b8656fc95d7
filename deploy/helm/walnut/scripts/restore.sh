#!/usr/bin/env bash
# Restores a backup with these arguments, and prints the id of the new cluster as its last line.
set -euo pipefail
if [[ $1 = /* && ! -d $1 ]]; then
  echo "restore.from is '${1##*/}', but the claim has only these folders: $(ls -m "${1%/*}")" >&2
  exit 1
fi
# The pods do not use the configuration files that the command writes and warns about.
walnut restore "$@" --dir "$WALNUT_DATA_DIR" --output json 2>&1 | grep --line-buffered -v tls.allow-plaintext
sed -n 's/^cluster.id: "\(.*\)"/\1/p' "$WALNUT_DATA_DIR/walnut-$NAME-0.yaml"
