// Whether a sync has failed on one disk. The code that makes the call reports it here, because an
// error does not say which call it came from. Unlike a missing permission, a failed sync is not
// seen again after a restart, so a disk that is taken out after one must stay out (P8).
// Thread-safe.
#pragma once

#include <atomic>
#include <memory>

namespace decree::store {

class SyncFailures {  // copies share their state
 public:
  void Report() const { *any_ = true; }
  bool any() const { return *any_; }

 private:
  std::shared_ptr<std::atomic<bool>> any_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace decree::store
