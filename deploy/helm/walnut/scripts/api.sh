#!/usr/bin/env bash
# Calls the Kubernetes API with openssl, because the image has no other client for HTTPS.
set -euo pipefail
command -v openssl >/dev/null || echo "This needs openssl; add it to the image." >&2

api() { # METHOD PATH [JSON]: sets `code` and `body`, which are empty if there is no answer
  local json=${3:-} answer
  answer=$(printf '%s %s HTTP/1.0\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s' \
    "$1" "$2" "$(cat /var/run/api/token)" ${#json} "$json" |
    timeout 10 openssl s_client -quiet -verify_quiet -verify_return_error -CAfile /var/run/api/ca.crt \
      -verify_hostname kubernetes.default.svc -connect kubernetes.default.svc:443) || true
  code=${answer:9:3} body=${answer#*$'\r\n\r\n'}
}

field() { grep -o "\"$1\":\"[^\"]*" <<<"$body" | sed -n '1s/.*"//p' || true; }

report() { echo "Cannot $*: ${code:-no answer} $(grep -o '"message":".*","reason' <<<"$body" | cut -d'"' -f4- | sed 's/","reason//')" >&2; }
