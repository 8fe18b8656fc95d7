#!/usr/bin/env bash
# Signs the libraries of a release archive with your default GnuPG key, and uploads them to Maven Central.
# Usage: publish-libraries.sh ARCHIVE
# CENTRAL_TOKEN is USER:PASSWORD of a token of Central's portal. Without it, the script only writes the bundle beside the archive.
set -euo pipefail

fail() { echo "publish-libraries: $*" >&2 && exit 2; }

[[ $# = 1 && -f $1 ]] || fail "found '$*', expected the path of a release archive, such as deploy/target/walnut-1.2.3.tar.gz"
archive=$(cd "$(dirname "$1")" && pwd)/$(basename "$1")
bundle=${archive%.tar.gz}-central.zip
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tar xzf "$archive" -C "$work"
cd "$work"/walnut-*/maven-repository

for pom in io/walnut/*/*/*.pom; do
  artifact=${pom%.pom}
  [[ $artifact != *-SNAPSHOT ]] || fail "$(basename "$artifact") is a snapshot; build the archive with -Drevision=VERSION"
  grep -q '<connection>scm:git:https://' "$pom" || fail "$(basename "$pom") names no repository; build the archive with -Dwalnut.url=https://..."
  # Central demands this file even from a library that has no API.
  if [ -f "$artifact.jar" ] && [ ! -f "$artifact-javadoc.jar" ]; then
    echo "This library has no public API." >"$work/README"
    jar --create --file "$artifact-javadoc.jar" -C "$work" README
  fi
done

for file in io/walnut/*/*/*.{pom,jar}; do
  gpg --armor --detach-sign "$file"
  for digest in md5 sha1; do
    openssl "$digest" -r "$file" | cut -d' ' -f1 >"$file.$digest"
  done
done
jar --create --no-manifest --file "$bundle" io
echo "wrote $bundle"

if [ -z "${CENTRAL_TOKEN:-}" ]; then
  echo "CENTRAL_TOKEN is not set, so nothing was uploaded"
  exit 0
fi
# On standard input, so that other users cannot see the token among the arguments.
printf 'Authorization: Bearer %s\n' "$(printf %s "$CENTRAL_TOKEN" | openssl base64 -A)" |
  curl --fail-with-body --silent --show-error --max-time 1800 --header @- --form "bundle=@\"$bundle\"" \
    'https://central.sonatype.com/api/v1/publisher/upload?publishingType=AUTOMATIC'
printf '\nCentral publishes this deployment once it has validated it: https://central.sonatype.com/publishing\n'
