# Shared by the scripts of this folder: numbered phases with expected and real time.
# shellcheck shell=bash

# The releases whose data this tree must open, oldest first, and their commits.
# shellcheck disable=SC2034
releases=(0.1.0 0.2.0 0.3.0 0.4.0 0.5.0 0.6.0 0.7.0)
# shellcheck disable=SC2034
declare -A release_commits=([0.1.0]=ae61a56 [0.2.0]=01cc902 [0.3.0]=ecbd70d [0.4.0]=ee4838d0
  [0.5.0]=37c53506 [0.6.0]=c52d3bd7 [0.7.0]=e03f2a0e)
# Shared by all checkouts: builds of the releases, and results of the linters.
# shellcheck disable=SC2034
cache_directory=${XDG_CACHE_HOME:-~/.cache}/decree

phase_number=0
phase_started=0

# phase TOTAL "what" "expected time"
phase() {
  phase_number=$((phase_number + 1))
  phase_started=$SECONDS
  printf '\n== [%d/%d] %s (expect %s; %d:%02d so far)\n' \
    "$phase_number" "$1" "$2" "$3" $((SECONDS / 60)) $((SECONDS % 60))
}

phase_done() {
  local took=$((SECONDS - phase_started))
  printf '   done in %d:%02d\n' $((took / 60)) $((took % 60))
}

# A bundle needs up to 3 GiB to compile: fewer jobs than cores where memory is short.
build_jobs() {
  local cores memory_kib fitting
  cores=$(nproc)
  memory_kib=$(awk '/^MemAvailable:/ {print $2}' /proc/meminfo)
  fitting=$((memory_kib / 3000000))
  ((fitting < 1)) && fitting=1
  echo $((cores < fitting ? cores : fitting))
}

# with_fast_malloc COMMAND...: for compilers. Huge pages save page faults, which are slow in virtual
# machines, and mimalloc saves clang another tenth of its time.
with_fast_malloc() {
  local preload="${LD_PRELOAD:-} libmimalloc.so.2"
  # The loader only warns about a library that it cannot find.
  [[ -z $(env LD_PRELOAD="$preload" true 2>&1) ]] || preload=${LD_PRELOAD:-}
  GLIBC_TUNABLES=glibc.malloc.hugetlb=1 MIMALLOC_LARGE_OS_PAGES=1 MIMALLOC_SHOW_ERRORS=0 \
    LD_PRELOAD=$preload "$@"
}

# configure_and_build PRESET DIRECTORY [-DOPTION=VALUE...] [TARGET...]
configure_and_build() {
  local preset=$1 directory=$2
  shift 2
  local log options=("-DDECREE_SHARED_TESTS=${SHARED_TESTS:-OFF}")
  while [[ ${1:-} == -D* ]]; do
    options+=("$1")
    shift
  done
  log=$(mktemp)
  if ! cmake --preset "$preset" -B "$directory" "${options[@]}" >"$log" 2>&1; then
    cat "$log" >&2
    rm -f "$log"
    return 1
  fi
  rm -f "$log"
  NINJA_STATUS='[%f/%t %e s] ' with_fast_malloc ninja -C "$directory" -j "$(build_jobs)" "$@"
}

require_commit() {
  git cat-file -e "$1^{commit}" 2>/dev/null && return
  if [[ $(git rev-parse --is-shallow-repository 2>/dev/null) == true ]]; then
    git fetch --quiet --unshallow && return
  fi
  echo "error: commit $1 is not in this checkout; use a full git clone" >&2
  return 1
}
