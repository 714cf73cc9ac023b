// Creates the items of one WatchHub and counts the memory that they hold. Watchers that catch up
// read the same events separately, so equal large items are shared. Items may outlive the pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "kv/routing/watch/watch_page.h"

namespace decree {

std::size_t SizeOf(const WatchItem& item);

class ItemPool {
 public:
  WatchItemPtr Make(WatchItem item);
  WatchItemPtr MakeEvent(const WatchResult& result, std::size_t index);
  // A shared item still takes an entry in the queue of each watch.
  void OnQueued() { live_->bytes += sizeof(WatchEntry); }
  void OnDequeued(std::size_t entries) { live_->bytes -= entries * sizeof(WatchEntry); }
  // Slow watchers hold so much that all should now keep less.
  bool over_budget() const { return live_->bytes > kBudgetBytes; }

 private:
  static constexpr std::size_t kBudgetBytes = std::size_t{64} << 20;
  static constexpr std::size_t kLargeItemBytes = std::size_t{4} << 10;

  struct Live {
    std::size_t bytes = 0;
    std::map<std::pair<std::uint64_t, std::string>, std::weak_ptr<const WatchItem>> large;
  };
  const std::shared_ptr<Live> live_ = std::make_shared<Live>();
};

}  // namespace decree
