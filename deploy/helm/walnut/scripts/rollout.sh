#!/usr/bin/env bash
# Refuses a change that would restart a ready pod while another one is not ready.
#   WANTED, INSTALLED, NAME              as for resize.sh
#   WANTED_TEMPLATE, INSTALLED_TEMPLATE  checksums of the pod template after and before this change
#
# The StatefulSet controller restarts pods from the highest ordinal down. With podManagementPolicy Parallel it waits only for the
# higher ones, and it ignores the disruption budget. So unready pods are harmless as long as they are the highest, and an upgrade
# may repair them, or a cluster that is down.
set -uo pipefail

# Sets `unready` to the pods that are not ready and are below a ready one, and `restarted` to that ready one.
find_unready_pods() {
  local status=$1 ordinal pod row
  unready='' restarted=''
  for ((ordinal = 14; ordinal >= 0; ordinal--)); do
    pod=$NAME-$ordinal
    # A pod that this change adds or removes is not restarted.
    [[ ,$INSTALLED = *",$pod="* && ,$WANTED = *",$pod="* ]] || continue
    row=$(grep -F "\"node\":\"$pod\"" <<<"$status") || continue
    if [[ $row = *'"error":null'* ]]; then
      restarted=${restarted:-$pod}
    elif [ -n "$restarted" ]; then
      unready="$pod${unready:+, $unready}"
    fi
  done
}

check_rollout() {
  local attempt status
  # Repeated, so that neither an election nor a pod that is about to be ready decides.
  for attempt in 1 2 3; do
    [ $attempt = 1 ] || sleep 3
    status=$(walnut cluster status --deadline 10s --output jsonl)
    find_unready_pods "$status"
    [ -z "$restarted" ] || [ -n "$unready" ] || return 0
  done
  if [ -z "$restarted" ]; then
    echo "Found no ready pod, so restarting the pods cannot make things worse."
    return 0
  fi
  echo "$status" >&2
  echo "Not ready: $unready. This change would restart $restarted first, which can take the majority away, so no pod was changed." \
    "Repeat it when all pods are ready. To accept the outage, for example because this change repairs the pod," \
    "repeat it with --no-hooks and without changing replicaCount." >&2
  return 1
}

if [ -n "${INSTALLED:-}" ] && [ "${INSTALLED_TEMPLATE:-}" != "$WANTED_TEMPLATE" ]; then
  check_rollout || exit 1
fi
