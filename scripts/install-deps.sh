#!/usr/bin/env bash
# Installs Decree's build dependencies on Debian 12 or 13, and lists them on other systems.
# Checks for GCC, CMake and Node.js. Uses neither the network nor root if nothing is missing.
#   scripts/install-deps.sh [OPTION...]   without options: what every CMake preset needs
#   --tests       also the programs that any test runs
#   --demo        only what decreed and decree need
#   --archive     the same, and what scripts/package.sh needs
# These install what `cmake --preset release` needs, and:
#   --release     nothing else
#   --quick       the programs that scripts/test.sh runs without options, or with -L ci
#   --compat      what the releases' Python packages and their tests need
#   --sanitizers  clang, its sanitizers and its symbolizer
#   --lint        the linters
#   --packaging   what builds and tests the Debian packages, alert rules and API reference
set -euo pipefail

# shellcheck source=/dev/null
system=$(source "${DECREE_OS_RELEASE:-/etc/os-release}" 2>/dev/null &&
  echo "${ID:-unknown} ${VERSION_ID:-}" || uname -s)
boost=  # Debian 12's default Boost is too old.
[[ $system != "debian 12" ]] || boost=1.81
promtool=promtool  # In Debian 12 it is part of the server's package.
[[ $system != "debian 12" ]] || promtool=prometheus
# Debian's own versions of these are too old.
declare -A tools=([g++]=16 [cmake]=4.4)

packages=(
  libc6-dev binutils ninja-build pkg-config ccache mold python3 python3-yaml curl
  "libboost$boost-dev" "libboost-json$boost-dev" "libboost-url$boost-dev"
  librocksdb-dev libxxhash-dev zlib1g-dev libmimalloc-dev libssl-dev
  libspdlog-dev libfmt-dev libcli11-dev libtomlplusplus-dev
)
development=(dpkg-dev file patchelf libgtest-dev libgmock-dev libbenchmark-dev librapidcheck-dev
  liblmdb-dev libsqlite3-dev)
archive=(patchelf python3-pip python3-setuptools python3-wheel)
linked_by_tests=(libcurl4-openssl-dev libgflags-dev)
python_tests=(python3-httpx python3-pip python3-setuptools python3-wheel gunicorn python3-uvicorn)
options=("$@")
(($#)) || options+=(--sanitizers)
[[ " $* " != *" --tests "* ]] || options+=(--sanitizers --packaging)
for option in "${options[@]}"; do
  case "$option" in
    --demo) development=() ;;
    --archive) development=() && packages+=("${archive[@]}") ;;
    --release) ;;
    --compat) packages+=("${python_tests[@]}" g++ openssl git) ;;
    --quick | --tests)
      tools[node]=26
      packages+=(wrk hey zsh iproute2 openssl git nginx etcd-server etcd-client golang-go)
      packages+=(chromium chromium-driver python3-selenium)
      packages+=("${python_tests[@]}")
      ;;
    --sanitizers) packages+=(clang-22 libclang-rt-22-dev llvm-22) ;;
    --lint)
      tools[node]=26
      packages+=(clang-22 clang-format-22 clang-tidy-22 shellcheck flake8 mypy git golang-go)
      packages+=("${linked_by_tests[@]}")
      ;;
    --packaging)
      packages+=(doxygen debootstrap git locales python3-venv "${archive[@]}" "$promtool")
      packages+=("${linked_by_tests[@]}")
      ;;
    -h | --help) sed -n '2,14s/^# \{0,1\}//p' "$0"; exit 0 ;;
    *) echo "error: unknown option $option; see scripts/install-deps.sh --help" >&2; exit 2 ;;
  esac
done
mapfile -t packages < <(printf '%s\n' "${packages[@]}" "${development[@]}" | sort -u)

conda_hint='To build without root, use environment.yml as docs/installation.md shows.'
if [[ ${#development[@]} -eq 0 && -d ${CONDA_PREFIX:-/nonexistent}/lib/cmake/rocksdb ]]; then
  echo "Using the packages of the conda environment $CONDA_PREFIX."
  exit 0
fi

if [[ $system != "debian 12" && $system != "debian 13" ]]; then
  cat <<EOF
Packages are installed automatically only on Debian 12 and 13. This system is $system.
$conda_hint
Or install these yourself; the build names any that it cannot find:
  GCC 16+ or Clang 22+, CMake 4.4+, Ninja, pkg-config, Python 3.9+ with PyYAML
  Boost 1.81+ (headers, JSON, URL), RocksDB 7.8 to 11 (not 8.1 to 8.6), OpenSSL 3, xxHash, zlib
  spdlog, fmt, CLI11, toml++; optionally ccache, mold and mimalloc
Debian's names for everything that this command needs:
EOF
  echo "${packages[*]}" | fold -sw 96 | sed 's/^/  /'
  exit 0
fi

for tool in "${!tools[@]}"; do
  found=$("$tool" --version 2>/dev/null | sed -nE '1s/.*[ v]([0-9]+\.[0-9.]+).*/\1/p') || true
  if ! printf '%s\n' "${tools[$tool]}" "$found" | sort --version-sort --check=quiet; then
    echo "error: Decree needs $tool ${tools[$tool]} or later, but PATH has ${found:-none}" >&2
    echo "$conda_hint" >&2
    exit 1
  fi
done

installed() { [[ $(dpkg-query -W -f '${db:Status-Abbrev}' "$1" 2>/dev/null) == ii* ]]; }

missing=()
for package in "${packages[@]}"; do
  installed "$package" || missing+=("$package")
done
if [[ ${#missing[@]} -eq 0 ]]; then
  echo "All ${#packages[@]} packages are installed."
  exit 0
fi

root=()
if [[ $(id -u) -ne 0 ]]; then
  if ! command -v sudo >/dev/null; then
    echo "error: missing packages: ${missing[*]}" >&2
    echo "Run as root: scripts/install-deps.sh $*" >&2
    echo "$conda_hint" >&2
    exit 1
  fi
  root=(sudo)
fi

# Keeps apt quiet unless it fails; then its own words are what helps.
apt_get() {
  local log
  log=$(mktemp)
  if ! "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -q -y \
      -o Acquire::Retries=3 -o DPkg::Lock::Timeout=300 "$@" >"$log" 2>&1 </dev/null; then
    tail -n 30 "$log" >&2
    rm -f "$log"
    echo "error: apt-get $1 failed" >&2
    return 1
  fi
  rm -f "$log"
}

# Debian starts nginx, etcd and Prometheus, now and at boot, but the tests need only their programs.
# A server that was installed before is left alone.
servers=()
for package in "${missing[@]}"; do
  [[ ! $package =~ ^(nginx|etcd-server|prometheus)$ ]] || servers+=("$package")
done
policy=${DECREE_POLICY_RC:-/usr/sbin/policy-rc.d}
own_policy=

# Debian's installation scripts start no service for which this program exits with 101. Where the
# system has its own policy, that decides, and the servers are stopped afterwards.
forbid_new_servers() {
  [[ ${#servers[@]} -gt 0 && ! -e $policy && ! -L $policy ]] || return 0
  local IFS='|'
  own_policy=1
  "${root[@]}" tee "$policy" >/dev/null <<EOF
#!/bin/sh
# Temporary, written by Decree's scripts/install-deps.sh.
for word; do case \${word%.service} in ${servers[*]%-server}) exit 101 ;; esac; done
EOF
  "${root[@]}" chmod 755 "$policy"
}

disable_new_servers() {
  [[ -z $own_policy ]] || "${root[@]}" rm -f "$policy"
  for package in "${servers[@]}"; do
    installed "$package" || continue
    "${root[@]}" invoke-rc.d --quiet "${package%-server}" stop || true
    "${root[@]}" update-rc.d "${package%-server}" disable || true
  done
}
trap disable_new_servers EXIT

echo "Reading package lists..."
apt_get update
forbid_new_servers
echo "Installing ${#missing[@]} of ${#packages[@]} packages: ${missing[*]}"
apt_get install --no-install-recommends "${missing[@]}"
echo "Installed."
