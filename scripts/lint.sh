#!/usr/bin/env bash
# Runs the linters on the files added after release 0.1.0. Older files are exempt, also when moved.
#   scripts/lint.sh           all new files
#   scripts/lint.sh FILE...   these files, given relative to the repository's root
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib.sh

scripts/install-deps.sh --lint
if (($#)); then
  files=$(ls -d -- "$@")
else
  require_commit "${release_commits[0.1.0]}"
  files=$(python3 -B scripts/lint/new_files.py "${release_commits[0.1.0]}")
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
  python3 -B scripts/lint/clang_tidy.py build-lint "$cache_directory/clang-tidy" \
    "$(build_jobs)" "$@"
}

eslint() {
  local modules=$cache_directory/eslint-9.17.0/node_modules
  [[ -x $modules/.bin/eslint ]] ||
    npm install --silent --no-audit --ignore-scripts --prefix "${modules%/*}" \
      eslint@9.17.0 @eslint/js@9.17.0 globals@15.14.0 || return
  NODE_PATH=$modules "$modules/.bin/eslint" --config scripts/lint/eslint.config.cjs "$@"
}

lint clang-format '\.(h|c|cc)$' clang-format-19 --dry-run --Werror
lint shellcheck '\.sh$' shellcheck --external-sources
lint flake8 '\.py$' flake8 --max-line-length 100
lint mypy '^(?!tests/).*\.py$' mypy --strict --follow-imports silent \
  --cache-dir "$cache_directory/mypy"
lint eslint '\.[cm]?js$' eslint
lint clang-tidy '\.(h|c|cc)$' clang_tidy
echo "lint: $passed passed, $failed failed"
((failed == 0))
