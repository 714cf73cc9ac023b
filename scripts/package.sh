#!/usr/bin/env bash
# Builds Decree and writes DIR/decree-VERSION-linux-ARCH.tar.gz, which needs only glibc.
#   scripts/package.sh DIR
# Runs on Debian 12 and 13, or in the conda environment of environment.yml.
set -euo pipefail

if [[ $# -ne 1 || $1 == -* ]]; then
  sed -n '2,4s/^# \{0,1\}//p' "$0"
  [[ ${1:-} == -h || ${1:-} == --help ]] && exit 0
  exit 2
fi
mkdir -p "$1"
output=$(realpath "$1")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib.sh

scripts/install-deps.sh --archive
configure_and_build release build -DDECREE_TESTS=OFF -DDECREE_BENCH=OFF \
  -DCMAKE_INSTALL_LIBDIR=lib decree_installable
python3 -B scripts/make_archive.py build "$output"
