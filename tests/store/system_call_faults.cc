// These cannot be inline: a weak definition would lose against a sanitizer's interceptor.
#include "tests/store/system_call_faults.h"

// NOLINTBEGIN(readability-*): the C library dictates these names.
extern "C" {
ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  return decree::store::SystemCallFaults::Call<ssize_t>({"pwrite"}, fd, bytes, size, offset);
}
int sync_file_range(int fd, off64_t offset, off64_t size, unsigned flags) {
  return decree::store::SystemCallFaults::Call({"sync_file_range", {}, offset + size}, fd, offset,
                                               size, flags);
}
int fdatasync(int fd) { return decree::store::SystemCallFaults::Call({"fdatasync"}, fd); }
int fsync(int fd) { return decree::store::SystemCallFaults::Call({"fsync"}, fd); }
int mkdir(const char* path, mode_t mode) noexcept {
  return decree::store::SystemCallFaults::Call({"mkdir"}, path, mode);
}
int link(const char* from, const char* to) noexcept {
  return decree::store::SystemCallFaults::Call({"link"}, from, to);
}
int rename(const char* from, const char* to) noexcept {
  return decree::store::SystemCallFaults::Call({"rename"}, from, to);
}
int unlink(const char* path) noexcept {
  return decree::store::SystemCallFaults::Call({"unlink"}, path);
}
}
// NOLINTEND(readability-*)
