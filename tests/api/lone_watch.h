// A KeyWatch without a hub, whose reads the test answers.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "kv/routing/watch/key_watch.h"

namespace decree {

class LoneWatch {
 public:
  struct Poll {
    ShardId shard;
    WatchRequest request;
  };
  LoneWatch(WatchScope scope, std::optional<WallMs> cursor, std::uint32_t shards)
      : ranges(shards),
        watch_(std::make_unique<KeyWatch>(std::move(scope), cursor, ranges, feeds, items)) {}

  KeyWatch* operator->() {
    if (watch_->must_restart()) {
      watch_ = std::make_unique<KeyWatch>(watch_->scope(), kExpiredCursor, ranges, feeds, items);
    }
    return watch_.get();
  }
  std::optional<Poll> Next() {
    (*this)->TakeJoining();
    const auto read = watch_->NextRead();
    return read ? std::optional(Poll{read->shard.id, read->request}) : std::nullopt;
  }
  Status Take(ShardId shard, const WatchResult& result) { return watch_->OnRead(shard, result); }
  void Missed(ShardId shard) { watch_->OnReadFailed(shard); }
  bool started() const { return watch_->started(); }
  std::optional<WatchItem> TakeItem() {
    if (page_.empty() && (*this)->has_items()) {
      for (const WatchEntry& entry : watch_->TakePage().entries) page_.push_back(entry);
    }
    if (page_.empty()) return std::nullopt;
    WatchItem item = *page_.front().item;
    taken = page_.front().cursor;
    page_.pop_front();
    return item;
  }
  WallMs cursor() const { return page_.empty() ? watch_->cursor() : taken; }

  ShardRanges ranges;
  FeedPositions feeds;
  ItemPool items;
  WallMs taken = 0;  // the cursor of the last item

 private:
  std::unique_ptr<KeyWatch> watch_;
  std::deque<WatchEntry> page_;
};

}  // namespace decree
