#!/usr/bin/env bash
# Installs packages, builds Decree, and moves shards between nodes while clients read and write.
# Exits with status 1 if a request fails or a record is wrong.
#   scripts/demo.sh                  the machine's own package index, about 60,000 records
#   scripts/demo.sh --input FILE     your own records: JSON, CSV or TSV (docs/import-export.md)
# More arguments go to `decree demo`.
set -euo pipefail
caller=$PWD  # paths of the arguments are seen from there
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib.sh

input=
arguments=()
while [[ $# -gt 0 ]]; do
  case $1 in
    --input) input=${2:?--input needs a file}; shift 2 ;;
    --input=*) input=${1#--input=}; shift ;;
    -h | --help) sed -n '2,6s/^# \{0,1\}//p' "$0"; exit 0 ;;
    *) arguments+=("$1"); shift ;;
  esac
done
[[ -z $input || $input == /* ]] || input=$caller/$input
if [[ -n $input && ! -r $input ]]; then
  echo "error: cannot read $input" >&2
  exit 1
fi
if [[ -z $input ]] && ! command -v apt-cache >/dev/null; then
  echo "error: this system has no apt package index to use as data; pass --input FILE" >&2
  exit 1
fi

total=4
phase $total "packages" "1 min the first time"
scripts/install-deps.sh --demo
phase_done

phase $total "release build" "9 min on 2 cores the first time"
configure_and_build release build -DDECREE_TESTS=OFF -DDECREE_BENCH=OFF decree_installable
phase_done

phase $total "input" "5 s"
if [[ -n $input ]]; then
  arguments+=(--input "$input")
  echo "$(wc -l <"$input") lines, $(($(stat -c %s "$input") / 1000000)) MB: $input"
else
  records=$(apt-cache dumpavail | grep -c '^Package:' || true)
  if [[ $records -lt 1000 ]]; then
    echo "The package lists are empty: fetching them."
    if [[ $(id -u) -eq 0 ]]; then apt-get -q update; else sudo apt-get -q update; fi
    records=$(apt-cache dumpavail | grep -c '^Package:' || true)
  fi
  echo "This machine's package index: $records records"
fi
phase_done

phase $total "live rebalancing under load" "1 min"
build/decree demo ${arguments[@]+"${arguments[@]}"}
