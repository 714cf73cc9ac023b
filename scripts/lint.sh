#!/usr/bin/env bash
# Runs the linters on the files added after release 0.1.0. Older files are exempt, also when moved.
#   scripts/lint.sh           all new files, and server/openapi.yaml
#   scripts/lint.sh FILE...   these files, given relative to the repository's root
# Clang's static analyzer skips the tests unless DECREE_ANALYZE_TESTS=1.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib.sh

scripts/install-deps.sh --lint
if (($#)); then
  files=$(ls -d -- "$@")
else
  require_commit "${release_commits[0.1.0]}"
  files=$(python3 -B scripts/lint/new_files.py "${release_commits[0.1.0]}")
  files+=$'\nserver/openapi.yaml'
fi
passed=0
failed=0

# lint NAME PATH_REGEX COMMAND...: runs the command on the matching files.
lint() {
  local matching
  mapfile -t matching < <(grep -P "$2" <<<"$files")
  echo "$1: ${#matching[@]} files"
  if ((${#matching[@]} == 0)) || "${@:3}" "${matching[@]}"; then
    passed=$((passed + 1))
  else
    echo "FAILED: $1"
    failed=$((failed + 1))
  fi
}

clang_tidy() {
  cmake --preset clang -B build-lint -DDECREE_UNITY=ON >/dev/null || return
  with_fast_malloc python3 -B scripts/lint/clang_tidy.py build-lint "$cache_directory/clang-tidy" \
    "$(build_jobs)" "$@"
}

# npm_tool PROGRAM ARGUMENT...
npm_tool() {
  local modules
  modules=$(scripts/npm-install.sh scripts/lint) || return
  NODE_PATH=$modules "$modules/.bin/$1" "${@:2}"
}

# The strict rules are the recommended ones, with warnings as errors.
redocly() {
  REDOCLY_TELEMETRY=off REDOCLY_SUPPRESS_UPDATE_NOTICE=true \
    npm_tool redocly lint --extends recommended-strict --format stylish "$@"
}

# gofmt exits with 0 also if it finds a difference.
go_format() {
  local differences
  differences=$(gofmt -d "$@") || return
  [[ -z $differences ]] || { echo "$differences" && false; }
}

# go vet checks whole packages, each within its own module.
go_vet() {
  local folder status=0
  while read -r folder; do
    (cd "$folder" && GOPROXY=off go vet .) || status=1
  done < <(dirname -- "$@" | sort -u)
  return $status
}

lint clang-format '\.(h|c|cc)$' clang-format-22 --dry-run --Werror
lint shellcheck '\.sh$' shellcheck --external-sources
lint flake8 '\.py$' flake8 --max-line-length 100
lint mypy '^(?!tests/).*\.py$' env MYPYPATH=client/python mypy --strict --follow-imports silent \
  --cache-dir "$cache_directory/mypy"
lint eslint '\.[cm]?js$' npm_tool eslint --config scripts/lint/eslint.config.cjs
lint gofmt '\.go$' go_format
lint go-vet '\.go$' go_vet
lint redocly '^server/openapi\.yaml$' redocly
lint clang-tidy '\.(h|c|cc)$' clang_tidy
echo "lint: $passed passed, $failed failed"
((failed == 0))
