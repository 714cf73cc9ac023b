#!/usr/bin/env bash
# A compiler launcher: gcc-for-tests.sh COMPILER ARGUMENT...
# Compiles a test with GCC, as the release build does. It gives every build the same options, so
# that the ASan build finds the release build's objects in the compiler cache.
set -euo pipefail

arguments=()
for argument in "${@:2}"; do
  case $argument in
    -O* | -g* | -DNDEBUG | -fsanitize* | -fno-sanitize* | -fno-omit-frame-pointer) ;;
    -mllvm | -fast-isel | --param=* | -fno-semantic-interposition) ;;
    -Wno-maybe-uninitialized) ;;
    *) arguments+=("$argument") ;;
  esac
done
CCACHE_BASEDIR=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd) \
  exec ccache g++ -O0 -DNDEBUG --param=ggc-min-heapsize=1000000 "${arguments[@]}" \
  -Wno-maybe-uninitialized
