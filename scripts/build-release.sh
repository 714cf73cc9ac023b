#!/usr/bin/env bash
# Builds decreed and decree of release 0.1.0 once, and prints the directory that holds them. Its
# parent holds the release's sources. Compatibility tests and benchmark baselines use this build.
# DECREE_RELEASE_DIR sets that parent (default: ~/.cache/decree/COMMIT).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib.sh

directory=${DECREE_RELEASE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/decree/$release_commit}
mkdir -p "$directory"
directory=$(realpath "$directory")
# Several checkouts may share the cache.
exec 9<"$directory"
flock 9

if [[ ! -e $directory/build/complete ]]; then
  require_release_commit
  if [[ ! -e $directory/.release && -n $(ls -A "$directory") ]]; then
    echo "error: $directory is not empty; set DECREE_RELEASE_DIR to a new directory" >&2
    exit 1
  fi
  touch "$directory/.release"
  git archive "$release_commit" | tar -x -C "$directory"
  cd "$directory"
  if ! configure_and_build release build -DDECREE_TESTS=OFF -DDECREE_BENCH=OFF decreed decree >&2
  then
    echo "error: cannot build $release_commit; it needs Debian 12's RocksDB 7.8" >&2
    exit 1
  fi
  touch build/complete
fi
echo "$directory/build"
