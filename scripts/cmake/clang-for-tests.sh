#!/usr/bin/env bash
# A compiler launcher: clang-for-tests.sh COMPILER ARGUMENT...
# Compiles a test with clang, which takes half of GCC's time. It leaves out the options in which the
# builds differ, so that the ASan build finds the release build's objects in the compiler cache.
set -euo pipefail

arguments=()
for argument in "${@:2}"; do
  case $argument in
    -O* | -g* | -DNDEBUG | -fsanitize* | -fno-sanitize* | -fno-omit-frame-pointer) ;;
    -mllvm | -fast-isel | --param=* | -fno-semantic-interposition) ;;
    -Wno-restrict | -Wno-maybe-uninitialized | -Wno-mismatched-new-delete) ;;
    *) arguments+=("$argument") ;;
  esac
done
CCACHE_BASEDIR=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd) \
  exec ccache clang++-19 -O0 -DNDEBUG "${arguments[@]}"
