// X24: the last client that this node served which cannot follow a split. Thread-safe.
#pragma once

#include <chrono>
#include <mutex>
#include <string>

#include "kv/base/time.h"

namespace decree::node {

class OldClients {
 public:
  static constexpr Duration kRememberedFor = std::chrono::hours(24);

  void Note(const std::string& address, Instant now) {
    const std::lock_guard lock(mutex_);
    address_ = address;
    seen_at_ = now;
  }

  // Empty: there was none lately.
  std::string Recent(Instant now) const {
    const std::lock_guard lock(mutex_);
    return now - seen_at_ < kRememberedFor ? address_ : std::string();
  }

 private:
  mutable std::mutex mutex_;
  std::string address_;
  Instant seen_at_;
};

}  // namespace decree::node
