#!/usr/bin/env bash
# Refuses a change that could take the majority away, or that would leave it in one place.
#   WANTED, INSTALLED, NAME, ROLLBACK    as for resize.sh
#   WANTED_TEMPLATE, INSTALLED_TEMPLATE  checksums of the pod template after and before this change
#   WANTED_ISSUER, INSTALLED_ISSUER      the source of the certificates
#   WANTED_VOLUME, INSTALLED_VOLUME      the size and class of the volumes
#   ACCEPT_RISK                          the value acceptRisk
#   SERVING                              set by rollback.sh if a pod is ready
#
# The StatefulSet controller restarts pods from the highest ordinal down. With podManagementPolicy Parallel it waits only for the
# higher ones, and it ignores the disruption budget. So unready pods are harmless as long as they are the highest, and an upgrade
# may repair them, or a cluster without a leader.
set -uo pipefail

# Covers both sides of the change, so that a value that stays in the release does not accept a later change.
change=change-$(printf %s "${INSTALLED:-}${INSTALLED_TEMPLATE:-}$WANTED$WANTED_TEMPLATE${WANTED_ISSUER:-}" | sha256sum | cut -c-8)

refuse_risk() {
  local option="--set acceptRisk=$change"
  [ -z "${ROLLBACK:-}" ] || option="--no-hooks. To give up, roll back to the revision that 'helm history' shows as deployed."
  echo "$* No pod was changed. To accept the risk, repeat this change with $option" >&2
  exit 1
}

# Sets `status`, and `staying` to its rows of the pods that stay, from the highest down. The service would hide unready pods.
ask_pods() { # DEADLINE
  local ordinal
  status=$(walnut cluster status --deadline "$1" --output jsonl --endpoints "$(sed -E 's/[^,]*=([^:]*):[0-9]+/\1/g' <<<"$INSTALLED")")
  staying=$(for ((ordinal = 14; ordinal >= 0; ordinal--)); do
    [[ ,$INSTALLED != *",$NAME-$ordinal="* || ,$WANTED != *",$NAME-$ordinal="* ]] || grep -F "\"node\":\"$NAME-$ordinal\"" <<<"$status"
  done)
}

field() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p"; }

# Sets `unready` to the pods that are not ready and are below a ready one, and `restarted` to that ready one.
find_unready_pods() {
  local row
  unready='' restarted=''
  while read -r row; do
    if [[ $row = *'"error":null'* ]]; then
      restarted=${restarted:-$(field node <<<"$row")}
    elif [ -n "$restarted" ]; then
      unready="$(field node <<<"$row")${unready:+, $unready}"
    fi
  done <<<"$staying"
}

refuse_unready() {
  [ -z "$unready" ] || refuse_risk "Not ready: $unready. This change would restart $restarted first, which can take the majority away." \
    "Unless it repairs the pod, wait until all pods are ready."
}

check_upgrade() {
  local attempt
  # Repeated, so that neither an election nor a pod that is about to be ready decides.
  for attempt in 1 2 3; do
    [ $attempt = 1 ] || sleep 3
    ask_pods 5s
    find_unready_pods
    [ -z "$restarted" ] || [ -n "$unready" ] || return 0
  done
  refuse_unready
  # A pod that answers and knows no leader is the only evidence that the cluster is down.
  [[ -n $(field version <<<"$status") && -z $(field leader <<<"$status") ]] ||
    refuse_risk "Cannot reach the cluster, so a restart might take the majority away. Check the error above, tls.adminSecret and the" \
      "network policies. If all pods are down, there is no such risk."
  echo "The cluster has no leader, so restarting the pods cannot make things worse."
}

# If the highest pod is not ready, the failed change has stopped there, and the ready pods need no restart.
check_rollback() {
  ask_pods 3s
  if [[ -z $status && -n ${SERVING:-} ]]; then
    ask_pods 10s
    [ -n "$status" ] || refuse_risk "Some pods are ready, but this job cannot ask them whether all are. Check the error above."
  fi
  find_unready_pods
  [ "$restarted" != "$(field node <<<"$staying" | head -n 1)" ] || refuse_unready
}

crowded() { # FIELD ROWS: prints the machine or zone that has most of these pods, if there is one
  field "$1" <<<"$2" | sort | uniq -c | while read -r count place; do
    ((count == 1 || 2 * count <= $(wc -l <<<"$2"))) || echo "$place"
  done
}

check_scale_in() {
  local kind place
  ask_pods 5s
  for kind in machine zone; do
    place=$(crowded $kind "$staying")
    [ -z "$place" ] || [ -n "$(crowded $kind "$status")" ] ||
      refuse_risk "Most of the pods that stay share the $kind $place, whose failure would then stop the cluster. Move one of them first."
  done
}

if [[ -n ${INSTALLED:-} && (-n ${ROLLBACK:-} || ${ACCEPT_RISK:-} != "$change") ]]; then
  [[ -z ${INSTALLED_VOLUME:-} || $INSTALLED_VOLUME = "$WANTED_VOLUME" ]] ||
    refuse_risk "Found $WANTED_VOLUME, but Kubernetes cannot change $INSTALLED_VOLUME in a StatefulSet. To grow the volumes, edit their claims."
  [[ -z ${INSTALLED_ISSUER:-} || $INSTALLED_ISSUER = "$WANTED_ISSUER" ]] ||
    refuse_risk "The source of the certificates changes from $INSTALLED_ISSUER to $WANTED_ISSUER. Nodes with different CAs cannot talk" \
      "to each other, so stop all pods first."
  if [ "${INSTALLED_TEMPLATE:-}" != "$WANTED_TEMPLATE" ]; then
    if [ -n "${ROLLBACK:-}" ]; then check_rollback; else check_upgrade; fi
  fi
  [[ $INSTALLED != "$WANTED",* ]] || check_scale_in
fi
