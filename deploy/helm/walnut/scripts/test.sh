#!/usr/bin/env bash
# Appends to a new log, reads the records back, and removes the log. Also tries REST_PORT and KAFKA_PORT, if they are set.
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

ask() { # PORT: sends the input, and prints what arrives within five seconds
  local host=${WALNUT_ENDPOINTS%:*} tls=${WALNUT_CLIENT_TLS_DIR:-}
  if [ -n "$tls" ]; then
    timeout 5 openssl s_client -quiet -verify_quiet -verify_return_error -verify_hostname "$host" -connect "$host:$1" \
      -CAfile "$tls/ca.crt" -cert "$tls/tls.crt" -key "$tls/tls.key" || true
  else
    { cat >&3 && timeout 5 cat <&3; } 3<>"/dev/tcp/$host/$1" || true
  fi
}

if [ -n "${REST_PORT:-}" ]; then
  found=$(printf 'GET /v1/records/%s?from=99 HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' "$log" | ask "$REST_PORT")
  [[ $found = *'"record 100"'* ]] || { echo "Expected the last record from the REST port, but found: $found" >&2; exit 1; }
  echo "Read a record over HTTP."
fi
if [ -n "${KAFKA_PORT:-}" ]; then
  # Metadata version 1 for no topics, with the correlation id "test". The response names the brokers.
  found=$(printf '\0\0\0\16\0\3\0\1test\0\0\0\0\0\0' | ask "$KAFKA_PORT" | LC_ALL=C tr -cd '[:print:]')
  [[ $found = *test*.* ]] || { echo "Expected the brokers from the Kafka port, but found: $found" >&2; exit 1; }
  echo "Listed the Kafka brokers."
fi
