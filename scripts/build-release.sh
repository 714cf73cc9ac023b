#!/usr/bin/env bash
# Builds decreed and decree of a release once, and prints the directory that holds them. Its
# parent holds the release's sources. Compatibility tests and benchmark baselines use this build.
#   scripts/build-release.sh [0.1.0 | 0.2.0 | ... | 0.7.0]   default: 0.1.0
# The parent is ~/.cache/decree/COMMIT. For 0.1.0, DECREE_RELEASE_DIR overrides it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib.sh

release=${1:-0.1.0}
release_commit=${release_commits[$release]:-}
if [[ -z $release_commit ]]; then
  echo "error: unknown release $release; choose one of: ${releases[*]}" >&2
  exit 2
fi
directory=$cache_directory/$release_commit
[[ $release != 0.1.0 ]] || directory=${DECREE_RELEASE_DIR:-$directory}
mkdir -p "$directory"
directory=$(realpath "$directory")
# Several checkouts may share the cache.
exec 9<"$directory"
flock 9

if [[ ! -e $directory/build/complete ]]; then
  require_commit "$release_commit"
  if [[ ! -e $directory/.release && -n $(ls -A "$directory") ]]; then
    echo "error: $directory is not empty and holds no release; move it away" >&2
    exit 1
  fi
  touch "$directory/.release"
  git archive "$release_commit" | tar -x -C "$directory"
  cd "$directory"
  targets=(decreed decree)
  [[ $release == 0.1.0 ]] || targets+=(decree_client_shared decree_c)
  # The releases were written for Debian's compiler.
  if ! configure_and_build release build -DCMAKE_CXX_COMPILER=/usr/bin/g++ -DDECREE_TESTS=OFF \
    -DDECREE_BENCH=OFF "${targets[@]}" >&2; then
    echo "error: cannot build $release_commit; it needs Debian 12's g++ and RocksDB 7.8" >&2
    exit 1
  fi
  touch build/complete
fi
echo "$directory/build"
