#!/usr/bin/env bash
# Installs the npm packages of DIRECTORY/package-lock.json outside the source tree, and prints the
# path of their node_modules. Uses the network only the first time for each lock file.
#   scripts/npm-install.sh DIRECTORY
set -euo pipefail
# shellcheck source=scripts/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

if (($# != 1)) || [[ ! -f $1/package-lock.json ]]; then
  echo "usage: scripts/npm-install.sh DIRECTORY, which must hold a package-lock.json" >&2
  exit 2
fi
manifests=("$1/package.json" "$1/package-lock.json")
target=$cache_directory/npm-$(cat "${manifests[@]}" | sha256sum | cut -c1-16)

if [[ ! -d $target ]]; then
  if ! command -v npm >/dev/null; then
    echo "error: npm is missing; run scripts/install-deps.sh --quick" >&2
    exit 1
  fi
  # The rename keeps an interrupted or concurrent installation from being used half-finished.
  mkdir -p "$cache_directory"
  staging=$(mktemp -d "$target.XXXXXXXX")
  trap 'rm -rf "$staging"' EXIT
  cp "${manifests[@]}" "$staging"
  (cd "$staging" && npm ci --loglevel error --no-audit --no-fund --no-update-notifier \
    --ignore-scripts >&2)
  mv -T "$staging" "$target" 2>/dev/null || [[ -d $target ]]
fi
echo "$target/node_modules"
