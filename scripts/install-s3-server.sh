#!/usr/bin/env bash
# Installs one of conda-forge's S3 servers outside the source tree, and prints the program's path.
# Uses the network only the first time. Exits with 77 if it needs micromamba, and that is missing.
#   scripts/install-s3-server.sh minio|garage
set -euo pipefail
# shellcheck source=scripts/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

name=${1:-}
case $name in
  minio) package=minio-server version=2025.01.20.14.49.07 ;;
  garage) package=garage version=2.2.0 ;;
  *) echo "usage: scripts/install-s3-server.sh minio|garage" >&2; exit 2 ;;
esac
program=$cache_directory/$name-$version

if [[ ! -x $program ]]; then
  if ! command -v micromamba >/dev/null; then
    echo "$name is not installed, because micromamba is missing. See docs/testing.md." >&2
    exit 77
  fi
  # The rename keeps an interrupted or concurrent installation from being used half-finished.
  mkdir -p "$cache_directory"
  staging=$(mktemp -d "$program.XXXXXXXX")
  trap 'rm -rf "$staging"' EXIT
  micromamba create --quiet --yes --prefix "$staging/env" --override-channels \
    --channel conda-forge "$package=$version" >&2
  cp "$staging/env/bin/$name" "$staging/$name"
  mv -T "$staging/$name" "$program"
fi
echo "$program"
