// RocksDB charges caches and memtables what malloc_usable_size answers. With glibc that depends on
// the heap's past, and so on the random names of RocksDB's files. Here it depends only on the size
// that was asked for: requests are rounded up to a grain, and the answer is rounded down to it.
#include <dlfcn.h>
#include <malloc.h>

#include <cstddef>
#include <cstdint>

#include "tests/sim/env/libc_ban.h"

#ifndef DECREE_SANITIZED  // their allocators answer with the size that was asked for

namespace {

// More than glibc adds: 16 bytes to a block of the heap, and a page to a mapped one.
constexpr std::size_t GrainOf(std::size_t bytes) { return bytes < 65'536 ? 32 : 8192; }

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier,readability-*): the names are glibc's.
extern "C" {

void* __libc_malloc(std::size_t bytes);

void* malloc(std::size_t bytes) noexcept {
  const std::size_t grain = GrainOf(bytes);
  return __libc_malloc(bytes > PTRDIFF_MAX ? bytes : (bytes + grain - 1) / grain * grain);
}

std::size_t malloc_usable_size(void* block) noexcept {
  using Function = std::size_t(void*);
  static const auto real = reinterpret_cast<Function*>(dlsym(RTLD_NEXT, "malloc_usable_size"));
  const std::size_t bytes = real(block);
  return bytes / GrainOf(bytes) * GrainOf(bytes);
}

}  // extern "C"
// NOLINTEND(bugprone-reserved-identifier,readability-*)

#endif
