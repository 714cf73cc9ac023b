// Preloaded into decreed by machines.py: a disk that syncs late or not at all, one that forgets
// what was not synced, and clocks that are wrong. What is to go wrong stands in the file that
// DECREE_FAULTS names.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string>

namespace {

struct Faults {  // as machines.py packs it
  std::int64_t sync_delay_us;
  std::int64_t sync_fails;  // 1: all; 2: those of tables
  std::int64_t wall_offset_s;
  std::int64_t
      boot_rate_ppm;  // the clock of leases is so much too fast; fixed for a process's life
  std::int64_t boot_offset_ms;  // above 0: a suspend; below: that clock stood still
};

const volatile Faults* Load() {
  static const Faults none{};
  const char* path = std::getenv("DECREE_FAULTS");
  const int fd = path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return &none;
  void* shared = mmap(nullptr, sizeof(Faults), PROT_READ, MAP_SHARED, fd, 0);
  close(fd);
  return shared == MAP_FAILED ? &none : static_cast<const Faults*>(shared);
}

const volatile Faults& Now() {
  static const volatile Faults* const faults = Load();
  return *faults;
}

template <class Function>
Function* Real(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

// What a file held before the writes that no sync has followed yet: a journal for each inode, in
// the directory that DECREE_UNSYNCED names. machines.py plays it back after a power loss.
int OpenJournal(int fd, int flags) {
  static const char* const directory = std::getenv("DECREE_UNSYNCED");
  struct stat file;
  if (directory == nullptr || fstat(fd, &file) != 0 || !S_ISREG(file.st_mode)) return -1;
  const std::string path = std::string(directory) + "/" + std::to_string(file.st_ino);
  // A link keeps the inode from being given to another file after this one is deleted.
  const std::string self = "/proc/self/fd/" + std::to_string(fd);
  if ((flags & O_CREAT) != 0 &&
      linkat(AT_FDCWD, self.c_str(), AT_FDCWD, (path + ".link").c_str(), AT_SYMLINK_FOLLOW) != 0 &&
      errno != EEXIST && errno != ENOENT) {
    std::abort();
  }
  return open(path.c_str(), flags | O_WRONLY | O_CLOEXEC, 0644);
}

void NoteOldBytes(int fd, std::size_t size, std::int64_t offset) {
  const int journal = OpenJournal(fd, O_CREAT | O_APPEND);
  if (journal < 0) return;
  const std::int64_t head[] = {offset, static_cast<std::int64_t>(size)};
  std::string entry(reinterpret_cast<const char*>(head), sizeof head);
  entry.resize(sizeof head + size);  // beyond the end of the file: zeros
  if (pread(fd, entry.data() + sizeof head, size, offset) < 0 ||
      write(journal, entry.data(), entry.size()) != static_cast<ssize_t>(entry.size())) {
    std::abort();
  }
  close(journal);
}

// One thread writes a file and syncs it, so nothing was written meanwhile.
void ForgetOldBytes(int fd) {
  const int journal = OpenJournal(fd, O_TRUNC);
  if (journal >= 0) close(journal);
}

bool IsTable(int fd) {
  std::error_code ignored;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), ignored);
  return path.extension() == ".sst";
}

int Sync(int (*real)(int), int fd) {
  if (Now().sync_delay_us > 0) usleep(static_cast<useconds_t>(Now().sync_delay_us));
  if (Now().sync_fails == 0 || (Now().sync_fails == 2 && !IsTable(fd))) {
    const int done = real(fd);
    if (done == 0) ForgetOldBytes(fd);
    return done;
  }
  errno = EIO;
  return -1;
}

}  // namespace

extern "C" {

int fsync(int fd) {
  static const auto real = Real<int(int)>("fsync");
  return Sync(real, fd);
}

int fdatasync(int fd) {
  static const auto real = Real<int(int)>("fdatasync");
  return Sync(real, fd);
}

ssize_t pwrite(int fd, const void* bytes, std::size_t size, off_t offset) {
  static const auto real = Real<ssize_t(int, const void*, std::size_t, off_t)>("pwrite");
  NoteOldBytes(fd, size, offset);
  return real(fd, bytes, size, offset);
}

int clock_gettime(clockid_t clock, timespec* now) noexcept {
  static const auto real = Real<int(clockid_t, timespec*)>("clock_gettime");
  const int done = real(clock, now);
  if (clock == CLOCK_REALTIME) now->tv_sec += Now().wall_offset_s;
  if (clock == CLOCK_BOOTTIME) {
    constexpr std::int64_t kSecond = 1'000'000'000;
    const std::int64_t rate = Now().boot_rate_ppm;
    const std::int64_t ahead = now->tv_sec * rate * 1000 + now->tv_nsec * rate / 1'000'000;
    const std::int64_t ns =
        now->tv_sec * kSecond + now->tv_nsec + ahead + Now().boot_offset_ms * 1'000'000;
    *now = {ns / kSecond, ns % kSecond};
  }
  return done;
}

}  // extern "C"
