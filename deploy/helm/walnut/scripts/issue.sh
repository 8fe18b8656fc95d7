#!/usr/bin/env bash
# Creates the CA and the certificates that are missing or were issued from other values; follows api.sh.
#   NAME, NAMESPACE, DAYS
#   SUBJECTS   a line for each certificate: SUFFIX CHECKSUM COMMON_NAME [ALTERNATIVE_NAMES]
cd /tmp || exit
secrets=/api/v1/namespaces/$NAMESPACE/secrets
new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)

load() { # SUFFIX: fails if the secret does not exist
  api GET "$secrets/$NAME-$1"
  [[ ${code:-} = 200 || $code = 404 ]] || { report "read the secret $NAME-$1"; exit 1; }
  [ "$code" = 200 ]
}

save() { # SUFFIX TYPE CHECKSUM FILE...: after load. If two jobs create a CA, one fails, and its next attempt finds the other's.
  local file data='' request=(POST "$secrets")
  [ "$code" = 404 ] || request=(PUT "$secrets/$NAME-$1")
  for file in "${@:4}"; do
    data+="${data:+,}\"$file\":\"$(base64 <"$file" | tr -d '\n')\""
  done
  api "${request[@]}" "$(printf '{"metadata":{"name":"%s","annotations":{"checksum/certificate":"%s"}},"type":"%s","data":{%s}}' \
    "$NAME-$1" "$3" "$2" "$data")"
  [[ $code = 20? ]] || { report "write the secret $NAME-$1"; exit 1; }
  echo "Wrote the secret $NAME-$1."
}

if load ca; then
  certificate=$(field ca.crt) key=$(field ca.key)
  base64 -d <<<"$certificate" >ca.crt
  base64 -d <<<"$key" >ca.key
elif load tls; then
  echo "Found the secret $NAME-tls, but not $NAME-ca. The nodes would not trust a new CA, so restore that secret." \
    "To replace the CA, stop all pods and delete $NAME-tls." >&2
  exit 1
else
  openssl req -x509 "${new_key[@]}" -days 3650 -subj "/CN=Walnut CA $(openssl rand -hex 4)" -addext keyUsage=critical,keyCertSign \
    -keyout ca.key -out ca.crt
  save ca Opaque '' ca.crt ca.key
fi

while read -r suffix checksum who names; do
  if load "$suffix" && [ "$(field checksum/certificate)" = "$checksum" ] && [ "$(field ca.crt | base64 -d)" = "$(cat ca.crt)" ]; then
    continue
  fi
  printf '%s\n' basicConstraints=critical,CA:FALSE keyUsage=critical,digitalSignature "extendedKeyUsage=clientAuth${names:+,serverAuth}" \
    "${names:+subjectAltName=$names}" >extensions
  openssl req "${new_key[@]}" -subj "/CN=$who" -keyout tls.key |
    openssl x509 -req -CA ca.crt -CAkey ca.key -set_serial "0x$(openssl rand -hex 16)" -days "$DAYS" -extfile extensions -out tls.crt
  save "$suffix" kubernetes.io/tls "$checksum" ca.crt tls.crt tls.key
done <<<"$SUBJECTS"
