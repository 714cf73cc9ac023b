#!/usr/bin/env bash
# Runs clang-tidy on one file, unless it passed before with the same sources and configuration.
#   scripts/lint/clang-tidy-cached.sh UNIT NEW_FILE...   reports findings in the new files only
set -euo pipefail
unit=$1
shift

mapfile -t sources < <(clang++-19 -std=c++20 -x c++ -MM -MG -I. -Ikv/include -Iclient/include \
  -Iserver/include "$unit" | grep -oP '[^\s\\]+(?=\s|$)' | tail -n +2)
((${#sources[@]} > 0))
key=$({
  clang-tidy-19 --version
  sha256sum .clang-tidy "$0" scripts/cmake/decree.cmake "${sources[@]}"
  printf '%s\n' "${sources[@]#./}" | grep -Fxf <(printf '%s\n' "$@")
} | sha256sum | cut -d' ' -f1)
passed=build-lint/clang-tidy-passed/$key
[[ ! -e $passed ]] || exit 0

clang-tidy-19 -p build-lint --quiet --warnings-as-errors='*' \
  --line-filter="[$(printf '{"name":"%s"},' "$@")]" "$unit" 2>&1 |
  sed '/ warnings\? generated\.$/d'
mkdir -p "${passed%/*}"
touch "$passed"
