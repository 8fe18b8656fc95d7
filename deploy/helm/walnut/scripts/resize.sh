#!/usr/bin/env bash
# Makes the pods in WANTED the members. Members that are not pods of the StatefulSet NAME stay as they are.
#   WANTED, INSTALLED  the pods after and before this change, each as ID=HOST:PEER_PORT:CLIENT_PORT,...
#   ROLLBACK           set for a rollback, which does not wait for the cluster
set -uo pipefail

if [ -z "${INSTALLED:-}" ]; then
  echo "No list of members is installed yet, so there is nothing to change."
  exit 0
fi
IFS=, read -ra wanted <<<"$WANTED"
IFS=, read -ra installed <<<"$INSTALLED"

# With the same size, this only completes or undoes an interrupted change. It must not block the upgrade that repairs a broken cluster.
if [ ${#wanted[@]} = ${#installed[@]} ]; then
  attempts=1 deadline=5s failure=0
  advice="The number of pods stays the same, so the upgrade continues."
else
  attempts=4 deadline=20s failure=1
  advice="The ${#installed[@]} pods stay as they are. Resolve the error above and repeat the upgrade, or roll it back."
fi
[ -z "${ROLLBACK:-}" ] || attempts=1

cluster() {
  local attempt
  for ((attempt = 1; attempt <= attempts; attempt++)); do
    [ $attempt = 1 ] || sleep 3
    members=$(walnut cluster "$@" --deadline $deadline --output jsonl) && return
  done
  echo "'walnut cluster $*' failed. $advice" >&2
  exit $failure
}

is_member() { [[ $members = *"\"node\":\"$1\""* ]]; }

cluster members
# The highest first, like the StatefulSet. The leader refuses a removal that would leave no healthy majority.
for ((ordinal = 14; ordinal >= ${#wanted[@]}; ordinal--)); do
  if is_member "$NAME-$ordinal"; then
    cluster remove --if-member "$NAME-$ordinal"
    echo "Removed $NAME-$ordinal."
  fi
done
# Their pods start afterwards. The leader gives each one the vote when it has caught up.
for pod in "${wanted[@]}"; do
  if ! is_member "${pod%%=*}"; then
    cluster add --no-wait "$pod"
    echo "Added ${pod%%=*} as a learner."
  fi
done
echo "$members"
echo "The members are ready for this change."
