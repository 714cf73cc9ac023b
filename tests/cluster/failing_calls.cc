// Preloaded into decreed or decree by failing_calls.py: calls on files fail with a chosen errno.
// The rules stand in the file that FAILING_CALLS names, and may change while the process runs.
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string_view>
#include <type_traits>

namespace {

// In the order of CALLS in failing_calls.py.
enum class Call : std::uint8_t { kOpen, kRead, kStat, kList, kWrite, kLink, kRename, kMkdir };

struct Rule {                          // as failing_calls.py packs it
  std::atomic<std::int64_t> error;     // 0: the rule is off
  std::atomic<std::int64_t> failures;  // so far
  std::int64_t max_failures;
  std::atomic<std::int64_t> calls;
  std::int64_t every;            // so many calls, one fails
  std::array<char, 256> prefix;  // of the path
  std::array<char, 32> suffix;
};

Rule* MapRules() {
  constexpr std::size_t kBytes = (static_cast<std::size_t>(Call::kMkdir) + 1) * sizeof(Rule);
  const char* path = std::getenv("FAILING_CALLS");  // NOLINT(concurrency-mt-unsafe): at load
  if (path == nullptr) return nullptr;
  const auto fd = static_cast<int>(syscall(SYS_openat, AT_FDCWD, path, O_RDWR | O_CLOEXEC));
  void* shared = mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (shared == MAP_FAILED) std::abort();
  close(fd);
  return static_cast<Rule*>(shared);
}

// Null while the library is being loaded, because the allocator reads files before that.
Rule* const rules = MapRules();

bool Matches(const Rule& rule, const char* path) {
  const std::string_view name = path;
  return name.starts_with(rule.prefix.data()) && name.ends_with(rule.suffix.data());
}

bool Matches(const Rule& rule, int fd) {
  std::array<char, 32> link{};
  std::array<char, PATH_MAX> path{};
  std::snprintf(link.data(), link.size(), "/proc/self/fd/%d", fd);
  return readlink(link.data(), path.data(), path.size() - 1) > 0 && Matches(rule, path.data());
}

template <class Target>
bool Fails(Call call, Target target) {
  if (rules == nullptr) return false;
  Rule& rule = rules[static_cast<int>(call)];
  const auto error = static_cast<int>(rule.error);
  if (error == 0 || !Matches(rule, target)) return false;
  if (++rule.calls % rule.every != 0) return false;
  std::int64_t before = rule.failures;
  do {
    if (before >= rule.max_failures) return false;
  } while (!rule.failures.compare_exchange_weak(before, before + 1));
  errno = error;
  return true;
}

// `Wrapper` gives each replaced function a `real` of its own.
template <auto Wrapper, class Target, class... Rest>
auto FailOrCall(Call call, const char* name, Target target, Rest... rest) {
  static const auto real = reinterpret_cast<decltype(Wrapper)>(dlsym(RTLD_NEXT, name));
  using Returned = decltype(real(target, rest...));
  if (!Fails(call, target)) return real(target, rest...);
  if constexpr (std::is_pointer_v<Returned>) {
    return Returned{nullptr};
  } else {
    return Returned{-1};
  }
}

}  // namespace

// NOLINTBEGIN(readability-*): the C library dictates these names.
extern "C" {

int open(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const bool creates = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
  const mode_t mode = creates ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  return FailOrCall<open>(Call::kOpen, "open", path, flags, mode);
}
FILE* fopen(const char* path, const char* mode) {
  return FailOrCall<fopen>(Call::kOpen, "fopen", path, mode);
}
ssize_t pread(int fd, void* bytes, size_t size, off_t offset) {
  return FailOrCall<pread>(Call::kRead, "pread", fd, bytes, size, offset);
}
// It only tries the page cache. The blocking read that follows its refusal meets the failure.
ssize_t preadv2(int fd, const iovec* parts, int count, off_t offset, int flags) {
  static const auto real = reinterpret_cast<decltype(&preadv2)>(dlsym(RTLD_NEXT, "preadv2"));
  if (rules == nullptr || rules[static_cast<int>(Call::kRead)].error == 0) {
    return real(fd, parts, count, offset, flags);
  }
  errno = EAGAIN;
  return -1;
}
int stat(const char* path, struct stat* info) noexcept {
  return FailOrCall<stat>(Call::kStat, "stat", path, info);
}
int fstat(int fd, struct stat* info) noexcept {
  return FailOrCall<fstat>(Call::kStat, "fstat", fd, info);
}
int access(const char* path, int mode) noexcept {
  return FailOrCall<access>(Call::kStat, "access", path, mode);
}
DIR* opendir(const char* path) { return FailOrCall<opendir>(Call::kList, "opendir", path); }
DIR* fdopendir(int fd) { return FailOrCall<fdopendir>(Call::kList, "fdopendir", fd); }
ssize_t write(int fd, const void* bytes, size_t size) {
  return FailOrCall<write>(Call::kWrite, "write", fd, bytes, size);
}
ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  return FailOrCall<pwrite>(Call::kWrite, "pwrite", fd, bytes, size, offset);
}
int link(const char* from, const char* to) noexcept {
  return FailOrCall<link>(Call::kLink, "link", from, to);
}
int rename(const char* from, const char* to) noexcept {
  return FailOrCall<rename>(Call::kRename, "rename", from, to);
}
int mkdir(const char* path, mode_t mode) noexcept {
  return FailOrCall<mkdir>(Call::kMkdir, "mkdir", path, mode);
}

}  // extern "C"
// NOLINTEND(readability-*)
