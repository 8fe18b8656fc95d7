#!/usr/bin/env bash
# Builds the image from the distribution that `mvn package` left in deploy/target.
# Usage: build-image.sh [--no-aot-cache] [TAG] [BASE]
#   TAG   default walnut:local, for Compose. That image is also tagged walnut:VERSION, for the Helm chart
#   BASE  default the base in the Dockerfile, or walnut-base:local if that cannot be pulled. base-image.sh makes the latter
#   --no-aot-cache  builds faster, but the nodes take twice as long to start
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
aot_cache=true
if [ "${1:-}" = --no-aot-cache ]; then
  aot_cache=false
  shift
fi
tag=${1:-walnut:local}
base=${2:-}

program=$(find "$here/../target" -maxdepth 3 -path '*/walnut-*/bin/walnut' 2>/dev/null | head -1) || true
[ -n "$program" ] || { echo "no distribution in deploy/target: run 'mvn -DskipTests package' first" >&2; exit 1; }
distribution=${program%/bin/walnut}

if [ -z "$base" ]; then
  base=$(sed -n 's/^ARG BASE=//p' "$here/Dockerfile")
  if ! docker image inspect "$base" >/dev/null 2>&1 && ! docker pull --quiet "$base"; then
    echo "$base cannot be pulled; building on walnut-base:local instead" >&2
    base=walnut-base:local
  fi
fi
if [ "$base" = walnut-base:local ]; then
  "$here/base-image.sh" "$base"
fi

tags=(-t "$tag")
if [ "$tag" = walnut:local ]; then
  version=${distribution##*/walnut-}
  tags+=(-t "walnut:${version//+/_}")
fi
replaced=$(docker image inspect --format '{{.Id}}' "$tag" 2>/dev/null || true)
docker build --quiet --build-arg BASE="$base" --build-arg AOT_CACHE=$aot_cache "${tags[@]}" -f "$here/Dockerfile" "$distribution" >/dev/null
if [ -n "$replaced" ] && [ "$replaced" != "$(docker image inspect --format '{{.Id}}' "$tag")" ] &&
  [ -z "$(docker image inspect --format '{{join .RepoTags ""}}' "$replaced")" ]; then
  # Refused, and left, while a container uses it.
  docker image rm "$replaced" >/dev/null 2>&1 || echo "the image that $tag replaced is in use and stays: $replaced"
fi
docker image inspect --format '{{join .RepoTags ", "}}: {{.Size}} bytes' "$tag"
