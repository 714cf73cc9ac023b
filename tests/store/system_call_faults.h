// Replaces the C library's calls that change files, in the whole test program that links it.
// Unlike faulty_files.h, it also tests posix_file.cc, RocksDB and code that takes no Files.
#pragma once

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "kv/base/check.h"

namespace decree::store {

struct SystemCall {
  std::string name;
  std::string path;
  off64_t end = 0;  // of the range of a sync_file_range

  bool syncs() const { return name.find("sync") != std::string::npos; }
};

// While it exists, the hook runs before each call, on one thread at a time. It returns 0 or the
// errno to fail with. Syncs are then skipped, because these tests lose no power.
class SystemCallFaults {
 public:
  using Hook = std::function<int(const SystemCall&)>;

  explicit SystemCallFaults(Hook hook) : hook_(std::move(hook)) {
    const std::lock_guard lock(active_mutex);
    DECREE_CHECK(active == nullptr);
    active = this;
  }
  ~SystemCallFaults() {
    const std::lock_guard lock(active_mutex);
    active = nullptr;
  }
  SystemCallFaults(const SystemCallFaults&) = delete;
  SystemCallFaults& operator=(const SystemCallFaults&) = delete;

  // Fails one call of this thread, and stores it in `failed`.
  static Hook FailOnce(int calls_before, int error, SystemCall& failed) {
    return [=, &failed, thread = std::this_thread::get_id()](const SystemCall& call) mutable {
      if (std::this_thread::get_id() != thread || calls_before-- != 0) return 0;
      failed = call;
      return error;
    };
  }

  template <class Returned = int, class Target, class... Rest>
  static Returned Call(SystemCall call, Target target, Rest... rest) {
    // Other tests take no lock, which would hide races from the thread sanitizer.
    if (active.load(std::memory_order_relaxed) != nullptr) {
      call.path = PathOf(target);
      const std::lock_guard lock(active_mutex);
      const SystemCallFaults* faults = active;
      if (const int error = faults != nullptr ? faults->hook_(call) : 0) {
        errno = error;
        return -1;
      }
      if (call.syncs()) return 0;
    }
    using Function = Returned(Target, Rest...);
    return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, call.name.c_str()))(target, rest...);
  }

 private:
  static std::string PathOf(const char* path) { return path; }
  static std::string PathOf(int fd) {
    std::error_code ignored;
    return std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), ignored);
  }

  static inline std::mutex active_mutex;
  static inline std::atomic<const SystemCallFaults*> active = nullptr;
  const Hook hook_;
};

}  // namespace decree::store
