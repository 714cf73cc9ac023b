// Method::kSubscribe: one call that polls many shards of a node for many prefixes.
//
// The node remembers a subscription's prefixes and pending polls, so a call carries only changes.
// Each poll gets one update, after which the subscriber polls that shard again. The node holds a
// call until it has an update or the next call arrives. Nothing is ever repeated: after any error,
// the subscriber starts a new subscription from the positions that it knows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/watch.h"
#include "kv/base/ids.h"
#include "kv/base/shard_range.h"

namespace decree {

// A subscriber shortens a longer prefix, and drops the extra events itself.
inline constexpr std::size_t kMaxSubscribedPrefixBytes = 256;
// The node forgets a subscription that has made no call for this long.
inline constexpr milliseconds kSubscriptionTimeout{15'000};

struct SubscribedPrefix {
  std::string text;
  std::optional<std::uint64_t> hash = std::nullopt;  // of all watched keys, if they have only one
  bool own_history = true;                           // see kv/state/prefix_history.h
  auto operator<=>(const SubscribedPrefix&) const = default;
  DECREE_FIELDS(text, hash, own_history)
};

// It uses the prefixes as of the call that carries it, and replaces a pending poll of the shard.
struct ShardPoll {
  ShardId shard;
  Depth depth = 0;
  std::uint64_t ticket = 0;  // comes back in the update
  std::uint64_t after = 0;   // a version
  std::uint64_t max_bytes = 0;
  bool waits = false;  // for an event
  DECREE_FIELDS(shard, depth, ticket, after, max_bytes, waits)
};

// Asks the shard to advance its watch time this far, and then to answer its pending poll.
struct ShardAdvance {
  ShardId shard;
  WallMs time_ms = 0;
  DECREE_FIELDS(shard, time_ms)
};

// All calls of a subscription must name the same RpcRequest::shard, which selects the worker.
struct SubscribeRequest {
  std::uint64_t id = 0;        // random
  std::uint64_t sequence = 0;  // 0 creates the subscription, and each call has the next number
  std::string prefix;          // of all keys that may be seen; the node sets it from the token
  std::vector<SubscribedPrefix> added;
  std::vector<SubscribedPrefix> removed;
  std::vector<ShardPoll> polls;
  std::vector<ShardId> flushes;  // whose polls are to stop waiting
  // The second needs the first.
  Trailing<bool> with_times = {};
  TrailingVector<ShardAdvance> advances = {};
  DECREE_FIELDS(id, sequence, prefix, added, removed, polls, flushes, with_times, advances)
};

struct ShardChanges {
  std::uint64_t last_version = 0;  // of the shard; above `result.after` if more is to be read
  WatchResult result;
  DECREE_FIELDS(last_version, result)
};

struct ShardUpdate {
  ShardId shard;
  std::uint64_t ticket = 0;
  Errc code = Errc::kOk;
  Epoch epoch;
  std::string body;  // ShardChanges if the code is kOk
  DECREE_FIELDS(shard, ticket, code, epoch, body)
};

struct SubscribeResult {
  std::string prefix;  // as the node has set it in the request
  std::vector<ShardUpdate> updates;
  DECREE_FIELDS(prefix, updates)
};

// The prefixes of a subscription at one moment. It is immutable, so workers may share it.
class PrefixFilter {
 public:
  // Keeps only what lies within `allowed`.
  PrefixFilter(const std::set<SubscribedPrefix>& prefixes, std::string_view allowed);
  PrefixFilter(const PrefixFilter&) = delete;
  PrefixFilter& operator=(const PrefixFilter&) = delete;

  bool Matches(std::string_view key) const;
  const std::vector<SubscribedPrefix>& prefixes() const { return prefixes_; }

 private:
  std::vector<SubscribedPrefix> prefixes_;
  std::vector<std::string_view> shortest_;  // sorted; none begins with another
};

inline bool Selects(const WatchRequest& request, std::string_view key) {
  return key.starts_with(request.prefix) && (!request.filter || request.filter->Matches(key));
}

}  // namespace decree
