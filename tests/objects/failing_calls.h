// Makes calls of the system and of OpenSSL fail in this program, through the linker's --wrap.
#pragma once

#include <atomic>

namespace decree::objects {

// Its faults apply while it lives. There may be only one at a time.
struct FailingCalls {
  FailingCalls();
  ~FailingCalls();
  FailingCalls(const FailingCalls&) = delete;
  FailingCalls& operator=(const FailingCalls&) = delete;

  int directory_sync_errno = 0;
  int rename_errno = 0;
  bool renames_anyway = false;
  std::atomic<int> failing_renames{0};  // these two count down
  std::atomic<int> stale_reads{0};
  bool lacks_md5 = false;
};

}  // namespace decree::objects
