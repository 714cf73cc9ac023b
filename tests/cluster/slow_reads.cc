// Preloaded into decreed: makes random reads of table files slow, as on a network volume whose data
// is not in the page cache. DECREE_SLOW_READS names a file of two 64-bit numbers: the delay in
// microseconds, which may change at any time, and a count of the delayed reads.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

namespace {

struct Control {
  std::atomic<std::int64_t> delay_us;
  std::atomic<std::int64_t> delayed_reads;
};

Control& SharedControl() {
  static Control* const shared = [] {
    const char* path = std::getenv("DECREE_SLOW_READS");  // NOLINT(concurrency-mt-unsafe)
    const int fd = path == nullptr ? -1 : open(path, O_RDWR | O_CLOEXEC);
    void* mapped = mmap(nullptr, sizeof(Control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (mapped == MAP_FAILED) std::abort();
    close(fd);
    return static_cast<Control*>(mapped);
  }();
  return *shared;
}

// Where this thread's last read of a descriptor ended. A read from there is served by read-ahead.
off_t& SequentialOffset(int fd) {
  thread_local std::array<off_t, 1024> ends{};
  return ends[static_cast<std::size_t>(fd) % ends.size()];
}

bool IsSlow(int fd, off_t offset) {
  if (SharedControl().delay_us == 0 || (offset != 0 && offset == SequentialOffset(fd))) {
    return false;
  }
  std::array<char, 4096> path;
  const std::string link = "/proc/self/fd/" + std::to_string(fd);
  const ssize_t size = readlink(link.c_str(), path.data(), path.size());
  const std::string_view name(path.data(), size > 0 ? size : 0);
  return name.ends_with(".sst") || name.ends_with(".blob");
}

// Sleeps in steps, so that a test can release a read by lowering the delay.
void Delay() {
  Control& control = SharedControl();
  ++control.delayed_reads;
  for (std::int64_t slept = 0, left = 0; (left = control.delay_us - slept) > 0;) {
    const std::int64_t step = std::min<std::int64_t>(left, 10'000);
    usleep(static_cast<useconds_t>(step));
    slept += step;
  }
}

template <class Read>
ssize_t Intercept(int fd, off_t offset, bool may_wait, const Read& read) {
  if (IsSlow(fd, offset)) {
    if (!may_wait) {
      errno = EAGAIN;
      return -1;
    }
    Delay();
  }
  const ssize_t size = read();
  if (size > 0) SequentialOffset(fd) = offset + size;
  return size;
}

}  // namespace

extern "C" {

ssize_t pread(int fd, void* buffer, std::size_t size, off_t offset) {
  static const auto real = reinterpret_cast<decltype(&pread)>(dlsym(RTLD_NEXT, "pread"));
  return Intercept(fd, offset, true, [&] { return real(fd, buffer, size, offset); });
}

ssize_t pread64(int fd, void* buffer, std::size_t size, off64_t offset) {
  return pread(fd, buffer, size, offset);
}

ssize_t preadv2(int fd, const iovec* buffers, int count, off_t offset, int flags) {
  static const auto real = reinterpret_cast<decltype(&preadv2)>(dlsym(RTLD_NEXT, "preadv2"));
  return Intercept(fd, offset, (flags & RWF_NOWAIT) == 0,
                   [&] { return real(fd, buffers, count, offset, flags); });
}

}  // extern "C"
