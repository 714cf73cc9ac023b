#!/usr/bin/env bash
# Installs conda-forge's MinIO server outside the source tree, and prints the program's path. Uses
# the network only the first time. Exits with 77 if it would need micromamba, and that is missing.
set -euo pipefail
# shellcheck source=scripts/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

version=2025.01.20.14.49.07
program=$cache_directory/minio-$version

if [[ ! -x $program ]]; then
  if ! command -v micromamba >/dev/null; then
    echo "MinIO is not installed, because micromamba is missing. See docs/testing.md." >&2
    exit 77
  fi
  # The rename keeps an interrupted or concurrent installation from being used half-finished.
  mkdir -p "$cache_directory"
  staging=$(mktemp -d "$program.XXXXXXXX")
  trap 'rm -rf "$staging"' EXIT
  micromamba create --quiet --yes --prefix "$staging/env" --override-channels \
    --channel conda-forge "minio-server=$version" >&2
  cp "$staging/env/bin/minio" "$staging/minio"
  mv -T "$staging/minio" "$program"
fi
echo "$program"
