#!/usr/bin/env bash
# Appends to a new log, reads the records back, and removes the log.
set -euo pipefail
log=helm-test/$(date +%s)-$RANDOM
records=$(seq -f 'record %g' 100)

walnut append --create "$log" <<<"$records"
trap 'walnut log rm "$log"' EXIT
found=$(walnut read "$log")
if [ "$found" != "$records" ]; then
  echo "Expected the 100 appended records in $log, but found: $found" >&2
  exit 1
fi
echo "Appended 100 records and read them back."
