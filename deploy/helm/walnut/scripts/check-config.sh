#!/usr/bin/env bash
# Refuses a change with which a node would not start, or would not find its cluster.
#   CANDIDATE                              a directory with the new walnut.yaml in config/, the access rules in access/, and the
#                                          secrets that the values name in secrets/ and tls/
#   WANTED, INSTALLED, NAME                as for resize.sh
#   WANTED_IDENTITY, INSTALLED_IDENTITY    the settings that must not change
set -uo pipefail

refuse() {
  echo "$* No pod was changed." >&2
  exit 1
}

if [ -n "${INSTALLED:-}" ]; then
  [ "${INSTALLED_IDENTITY:-$WANTED_IDENTITY}" = "$WANTED_IDENTITY" ] ||
    refuse "Found $WANTED_IDENTITY, but the members have stored $INSTALLED_IDENTITY. Keep the stored values."
  [ "${WANTED%%,*}" = "${INSTALLED%%,*}" ] ||
    refuse "Found ${WANTED%%,*}, but the members have stored ${INSTALLED%%,*}. Keep ports.peer, ports.client and clusterDomain."
  for secret in "$CANDIDATE"/secrets/*; do
    [ ! -d "$secret" ] || [ -n "$(ls "$secret")" ] || refuse "The secret ${secret##*/} is missing or empty. Create it first."
  done
  for file in ca.crt tls.crt tls.key; do
    [[ ! -d $CANDIDATE/tls || -s $CANDIDATE/tls/$file ]] || refuse "The secret in tls.existingSecret has no $file. Add it first."
  done
fi
# Leaves out the JVM options, because they may need a node's heap and volumes.
env -u WALNUT_JAVA_OPTS -u JAVA_TOOL_OPTIONS WALNUT_NODE_ID=$NAME-0 WALNUT_PEERS=$WANTED WALNUT_HEAP=128m \
  WALNUT_TLS_ALLOW_PLAINTEXT=${PLAINTEXT:-} walnut server --config "$CANDIDATE/config/walnut.yaml" --print-config >/dev/null ||
  refuse "A node would not start with these values. Correct 'config', 'ports' or 'extraEnv'."
[ ! -e "$CANDIDATE/access/access.yaml" ] || walnut certs check-access "$CANDIDATE/access/access.yaml" >/dev/null ||
  refuse "A node would not start with these access rules. Correct 'access'."
