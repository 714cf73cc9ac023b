// A node's StoreStatus. One thread sets it, and every HTTP response reads it without a lock.
#pragma once

#include <atomic>
#include <forward_list>

#include "kv/api/restore.h"

namespace decree::node {

class PublishedStore {
 public:
  StoreStatus Get() const { return *current_.load(std::memory_order_acquire); }
  void Set(const StoreStatus& status) {
    if (status != Get()) current_.store(&all_.emplace_front(status), std::memory_order_release);
  }

 private:
  // A reader may still use an earlier one. Only a restore adds any. Before its first map, a node
  // cannot tell whether it will be restored.
  std::forward_list<StoreStatus> all_{StoreStatus{.restore = RestorePhase::kPending}};
  std::atomic<const StoreStatus*> current_{&all_.front()};
};

}  // namespace decree::node
