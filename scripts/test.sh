#!/usr/bin/env bash
# Installs packages, builds Decree and runs its tests.
#   scripts/test.sh               unit tests, simulator seeds and real-process tests, in build/
#   scripts/test.sh -R store      the tests whose names match; builds only what they need
#   scripts/test.sh -L ci         the slower tests that .ci/run adds; builds every target
#   scripts/test.sh --compat      the rolling upgrade from the previous release, and its programs
#   scripts/test.sh --packaging   installation, Debian packages, FetchContent, public headers
#   scripts/test.sh --debug       the programs, built with -DCMAKE_BUILD_TYPE=Debug
#   scripts/test.sh --sanitizers  the fuzzers, and a share of the tests under the sanitizers
#                                 (--asan-share and --tsan-share are its two halves)
#   scripts/test.sh --release     every test of the release build at full length, and 300 seeds
#   scripts/test.sh --asan        the fuzzers and every test under ASan and UBSan
#   scripts/test.sh --tsan        every test under the thread sanitizer
#   scripts/test.sh --clang       every test, built by clang
#   scripts/test.sh --long        --release, --compat, --asan and --tsan, with 20,000 seeds, the
#                                 model checker's scopes, the packages on a clean Debian, and the
#                                 static analyzer on the tests
# Further arguments go to ctest, or after --compat to the test runner.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib.sh

declare -A phases=([quick]=4 [compat]=4 [packaging]=3 [sanitizers]=6 [asan-share]=4 [tsan-share]=3
  [release]=4 [asan]=4 [tsan]=3 [clang]=3 [long]=13 [selected]=3 [debug]=3)
mode=quick
case "${1:-}" in
  -h | --help) sed -n '2,18s/^# \{0,1\}//p' "$0"; exit 0 ;;
  --compat | --packaging | --sanitizers | --asan-share | --tsan-share | --release | --asan | \
    --tsan | --clang | --debug | --long)
    mode=${1#--}; shift ;;
  *) [[ ! " $* " =~ \ (-R|--tests-regex)\  ]] || mode=selected ;;
esac

# step TITLE EXPECTED_TIME COMMAND...
step() {
  phase "${phases[$mode]}" "$1" "$2"
  running_step=$1
  "${@:3}"
  running_step=
  phase_done
}
running_step=
trap '[[ -z $running_step ]] || echo "FAILED: $running_step"' EXIT

# run_tests DIRECTORY PERCENT [CTEST ARGUMENT...]
# Randomized tests run PERCENT of their iterations (tests/base/scale.h).
run_tests() {
  local status=0
  DECREE_TEST_PERCENT=${DECREE_TEST_PERCENT:-$2} ctest --test-dir "$1" --output-on-failure \
    --no-tests=error --no-label-summary --timeout 1800 -j "$(nproc)" "${@:3}" || status=$?
  # ctest hides the output of a passing test, and with it the cases that the test skipped.
  grep -saE '^\[?SKIPPED' "$1/Testing/Temporary/LastTest.log" || true
  return $status
}

# run_seeds COUNT [OPTION...]
run_seeds() {
  local first
  first=$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')
  echo "seeds from $first"
  build/decree-sim --seeds "$first-$((first + $1 - 1))" "${@:2}"
}

check_model() {
  build/model-check --max-states 3000000
  build/model-check --scope rival
  build/model-check --scope seal-2
}

install_packages() {
  local server status=0
  scripts/install-deps.sh "$@"
  [[ " $* " =~ \ --(quick|tests)\  ]] || return 0
  for server in minio garage; do
    scripts/install-s3-server.sh "$server" >/dev/null || status=$?
    [[ $status == 0 ]] || break
  done
  [[ $status == 77 && ${CI:-} != true ]] || return $status
  echo "SKIPPED: the cluster tests backup/minio and backup/garage, which need those servers"
}

packages() { step "packages" "2 min the first time" install_packages "$@"; }

# build PRESET DIRECTORY [TARGET...]
build() { step "$1 build" "5-20 min the first time, on 2 cores" configure_and_build "$@"; }

# build_selected CTEST_ARGUMENT...: builds what these tests need (decree_needs in CMake).
build_selected() {
  local test targets=()
  configure_and_build release build build.ninja >/dev/null
  for test in $(ctest --test-dir build -N "$@" | sed -nE 's/^ *Test +#[0-9]+: //p'); do
    if ninja -C build -t query "for_$test" &>/dev/null; then
      targets+=("for_$test")
    else
      targets+=(all)
    fi
  done
  ((${#targets[@]} == 0)) || configure_and_build release build "${targets[@]}"
}

# The data of earlier releases is recorded, and needs none of their programs.
stage_compat() {
  local release=${releases[-1]}
  step "build of release $release" "6 min the first time" scripts/build-release.sh "$release"
  DECREE_RELEASE_BUILD=$(scripts/build-release.sh "$release") \
    step "compatibility with $release" "4 min" \
    python3 -B tests/cluster/run.py --build build --directory tests/compat "$@"
}

# The shares leave out what only repeats the release build's tests; --asan and --tsan run it.
stage_asan-share() {
  build asan-share build-asan-share asan_share
  step "fuzzers, 3 s each" "30 s" tests/fuzz/run.sh build-asan-share 3
  step "a share of the tests under ASan and UBSan" "12 min" run_tests build-asan-share 5 \
    -E '^((cluster|cluster_alone|demo|model|model_bugs)_test|sim_command_line)$' "$@"
}

stage_tsan-share() {
  build tsan build-tsan with_threads
  step "threaded tests under the thread sanitizer" "4-8 min" \
    run_tests build-tsan 5 -L '^threads$' -E '^cluster_test$' "$@"
}

stage_asan() {
  build asan build-asan
  step "fuzzers, 8 s each" "1 min" tests/fuzz/run.sh build-asan 8
  step "tests under ASan and UBSan" "6 min or more" run_tests build-asan 15 "$@"
}

stage_tsan() {
  build tsan build-tsan
  step "tests under the thread sanitizer" "20 min or more" \
    run_tests build-tsan 15 -E '^cluster_share_test$' "$@"
}

case $mode in
  quick)
    packages --quick
    # A test that is asked for by label is built and run even if it is slow.
    if [[ " $* " =~ \ (-L|--label-regex)\  ]]; then
      phases[quick]=3
      build release build
    else
      build release build quick_tests
      set -- -LE '^(ci|packaging|slow)$' "$@"
      step "40 fresh simulator seeds" "40 s" run_seeds 40 --summary
    fi
    # The tests with real processes mostly wait, so they get a job of their own.
    step "tests" "14 min" run_tests build 15 -j "$(($(nproc) + 1))" "$@"
    ;;
  selected)
    packages --quick
    step "build of the selected tests" "1-10 min the first time" build_selected "$@"
    step "tests" "up to 4 min" run_tests build 15 "$@"
    ;;
  compat)
    packages --compat
    build release build decreed decree decree_client_shared decree_c lock_peer_of_python_test
    stage_compat "$@"
    ;;
  packaging)
    packages --packaging
    build release build
    [[ " $* " == *" -L "* ]] || set -- -L '^packaging$' "$@"
    step "packaging tests" "2-4 min" run_tests build 100 "$@"
    ;;
  sanitizers)  # Real processes run under TSan only. --asan adds the model checker.
    packages --quick --sanitizers
    stage_asan-share "$@"
    stage_tsan-share "$@"
    ;;
  release)  # debian_test and image_test need the network and root.
    packages --quick --packaging
    build release build
    step "300 fresh simulator seeds" "5 min" run_seeds 300 --summary
    step "tests" "12 min" run_tests build 100 -E '^(debian|image)_test$' "$@"
    ;;
  asan | tsan | asan-share | tsan-share)
    packages --quick --sanitizers
    "stage_$mode" "$@"
    ;;
  debug)  # Without inlining, it links other symbols and runs other static initializers.
    packages --release
    # Debug information changes neither, but is slow to write and keeps checkouts from sharing.
    step "debug build" "5 min the first time" configure_and_build dev build-debug \
      -DDECREE_UNITY=ON -DCMAKE_CXX_FLAGS_DEBUG=-O0 decreed decree
    step "a node of that build" "10 s" \
      python3 -B tests/cluster/run.py --build build-debug -k acknowledged_writes_survive_kill "$@"
    ;;
  clang)
    packages --tests
    build clang build-clang
    step "tests" "30 min or more" run_tests build-clang 100 "$@"
    ;;
  long)
    packages --tests
    build release build
    # Fewer seeds miss the rarest coverage marks.
    step "20,000 fresh simulator seeds" "5 hours" run_seeds 20000 --require-marks
    step "model checker" "15 min" check_model
    step "tests" "15 min" run_tests build 100 "$@"
    DECREE_ANALYZE_TESTS=1 step "linters, with the analyzer on tests" "20 min" scripts/lint.sh
    stage_compat
    stage_asan "$@"
    stage_tsan "$@"
    ;;
esac
