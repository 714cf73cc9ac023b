// Preloaded by tests: every file system has 1,000 GB, of which $DECREE_MOCK_FREE_GB are free.
#include <dlfcn.h>
#include <sys/statvfs.h>

#include <cstdlib>

extern "C" int statvfs(const char* path, struct statvfs* space) noexcept {
  static const auto real = reinterpret_cast<decltype(&statvfs)>(dlsym(RTLD_NEXT, "statvfs"));
  const int result = real(path, space);
  const char* const free_gb = std::getenv("DECREE_MOCK_FREE_GB");  // NOLINT(concurrency-mt-unsafe)
  if (result != 0 || free_gb == nullptr) return result;
  const auto blocks_per_gb = 1'000'000'000 / space->f_frsize;
  space->f_blocks = 1000 * blocks_per_gb;
  space->f_bfree = space->f_bavail = std::strtoul(free_gb, nullptr, 10) * blocks_per_gb;
  return 0;
}
