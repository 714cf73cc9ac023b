// Which watched shards have stopped responding, counted in the ticks of a WatchHub.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "decree/result.h"
#include "kv/base/ids.h"

namespace decree {

class ShardHealth {
 public:
  // A healthy shard responds within 10 ticks, and an election takes about two more.
  static constexpr std::uint64_t kSilentTicks = 15;

  // A response is now expected from the shard. Does nothing if one already is.
  void Expect(ShardId shard, std::uint64_t tick) { expected_.try_emplace(shard, Wait{tick}); }
  // The shard has responded, or is no longer asked.
  void Forget(ShardId shard) { expected_.erase(shard); }
  void OnError(ShardId shard, const Error& error) {
    if (const auto wait = expected_.find(shard); wait != expected_.end())
      wait->second.error = error;
  }

  bool IsSilent(ShardId shard, std::uint64_t tick) const {
    const auto wait = expected_.find(shard);
    return wait != expected_.end() && wait->second.since + kSilentTicks < tick;
  }
  // Whether the shard, or without one any shard, has been expected since before that tick.
  bool IsAwaitedSince(std::optional<ShardId> shard, std::uint64_t tick) const {
    const auto overdue = [tick](const auto& wait) { return wait.second.since < tick; };
    if (!shard) return std::ranges::any_of(expected_, overdue);
    const auto wait = expected_.find(*shard);
    return wait != expected_.end() && overdue(*wait);
  }
  bool MostAreSilent(std::uint64_t tick) const {
    const auto silent = [&](const auto& wait) { return wait.second.since + kSilentTicks < tick; };
    return 2 * static_cast<std::size_t>(std::ranges::count_if(expected_, silent)) >
           expected_.size();
  }
  Error ErrorOf(ShardId shard) const {
    const auto wait = expected_.find(shard);
    if (wait != expected_.end() && wait->second.error != Errc::kOk) return wait->second.error;
    return {Errc::kUnavailable, "timed out waiting for its leader"};
  }

 private:
  struct Wait {
    std::uint64_t since = 0;
    Error error;  // the latest one since then
  };
  std::map<ShardId, Wait> expected_;
};

}  // namespace decree
