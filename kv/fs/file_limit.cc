#include "kv/fs/file_limit.h"

#include <sys/resource.h>

#include <algorithm>

namespace decree::store {

std::uint64_t OpenFileLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
  // More than any disk can use; an infinite limit is a large number.
  return std::min<std::uint64_t>(limit.rlim_cur, std::uint64_t{1} << 24);
}

void RaiseOpenFileLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  [[maybe_unused]] const int best_effort = ::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace decree::store
