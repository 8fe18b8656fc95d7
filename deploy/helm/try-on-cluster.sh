#!/usr/bin/env bash
# Builds the image and runs ChartLifecycleTest, which docs/internals/testing.md describes. It deletes the namespace walnut-test,
# so give it a cluster for tests.
# The cluster must run the images of this machine's Docker engine, serve node ports at 127.0.0.1, and have a default storage class.
# Usage: try-on-cluster.sh KUBECONFIG [VALUES [TESTS]]
#   VALUES: a file with what the cluster needs, such as persistence.takeOwnership. TESTS: a selection, as for -Dtest.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
absolute() { if [[ $1 = /* ]]; then echo "$1"; else echo "$PWD/$1"; fi; }
WALNUT_TEST_KUBECONFIG=$(absolute "${1:?usage: try-on-cluster.sh KUBECONFIG [VALUES [TESTS]]}")
export WALNUT_TEST_KUBECONFIG
values=${2:+$(absolute "$2")}
for program in helm kubectl; do
  command -v $program >/dev/null || { echo "$program is not on the PATH" >&2; exit 1; }
done

cd "$root"
mvn -q -B -ntp -DskipTests -pl deploy -am package
deploy/docker/build-image.sh
exec mvn -B -ntp -Pkubernetes -pl deploy -am test -Dtest="${3:-ChartLifecycleTest}" -Dsurefire.failIfNoSpecifiedTests=false \
  -Dwalnut.values="$values"
