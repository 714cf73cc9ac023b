#include "tests/objects/failing_calls.h"

#include <openssl/evp.h>
#include <sys/types.h>

#include <cerrno>

namespace {

std::atomic<decree::objects::FailingCalls*> active_faults{nullptr};

int FailWith(int error) {
  errno = error;
  return -1;
}

}  // namespace

namespace decree::objects {

FailingCalls::FailingCalls() { active_faults = this; }
FailingCalls::~FailingCalls() { active_faults = nullptr; }

}  // namespace decree::objects

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): --wrap dictates them.
extern "C" {

int __real_fsync(int fd);
int __real_rename(const char* from, const char* to);
ssize_t __real_pread(int fd, void* bytes, size_t size, off_t offset);
const EVP_MD* __real_EVP_md5();

// Files are synced with fdatasync.
int __wrap_fsync(int fd) {
  const auto* const faults = active_faults.load();
  if (faults == nullptr || faults->directory_sync_errno == 0) return __real_fsync(fd);
  return FailWith(faults->directory_sync_errno);
}

int __wrap_rename(const char* from, const char* to) {
  auto* const faults = active_faults.load();
  if (faults == nullptr || faults->failing_renames-- <= 0) return __real_rename(from, to);
  if (faults->renames_anyway) __real_rename(from, to);
  return FailWith(faults->rename_errno);
}

ssize_t __wrap_pread(int fd, void* bytes, size_t size, off_t offset) {
  auto* const faults = active_faults.load();
  if (faults != nullptr && faults->stale_reads-- > 0) return FailWith(ESTALE);
  return __real_pread(fd, bytes, size, offset);
}

const EVP_MD* __wrap_EVP_md5() {
  const auto* const faults = active_faults.load();
  return faults != nullptr && faults->lacks_md5 ? nullptr : __real_EVP_md5();
}
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
