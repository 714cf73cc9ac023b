// What clients and nodes tell each other about read snapshots (docs/internals/read-snapshots.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/api/shard_ranges.h"

namespace decree {

inline constexpr std::chrono::milliseconds kDefaultSnapshotTtl = std::chrono::minutes(1);
inline constexpr std::chrono::milliseconds kMaxSnapshotTtl = std::chrono::hours(1);
// On a busy store a snapshot waits until leaders may pause their writes again.
inline constexpr std::chrono::milliseconds kDefaultTakeTimeout = std::chrono::seconds(10);

// All that a reader needs to know, so that any node and any client can use it without a lookup.
struct ReadSnapshotId {
  std::uint64_t number = 0;  // random
  std::string prefix;
  ShardRanges ranges;           // as of the snapshot; with a {tag}, only the splits above its shard
  std::vector<NodeId> holders;  // by shard id

  ViewRef ViewOf(ShardId shard) const { return {number, holders.at(shard.value)}; }
  std::vector<NodeId> Nodes() const;  // the holders, each once and in order
  void SetHolder(ShardId shard, NodeId node);

  std::string ToText() const;  // safe in a URL
  static Result<ReadSnapshotId> Parse(std::string_view text);
};

// The nodes on which a backup wants its cuts.
struct BackupSources {
  std::map<ShardId, NodeId> wanted;
  std::vector<NodeId> avoided;
  DECREE_FIELDS(wanted, avoided)
};

// kTakeReadSnapshot, to the leader of the prefix's shard if it has a {tag}, and else of shard 0.
struct TakeReadSnapshot {
  std::string prefix;
  std::uint64_t ttl_ms = kDefaultSnapshotTtl.count();
  std::uint64_t owner = 0;  // stands for the sender's token; set by the node that admits it
  std::uint64_t call = 0;   // the same in all attempts, which then share one snapshot
  NodeId reader;            // pin on this node's replicas where it has them; 0: on the leaders
  std::optional<BackupSources> backup;  // also take a cut of each shard (kv/api/backup.h)
  // Format level 8: a token with a longer prefix gets a snapshot of that, as its scans do.
  Trailing<bool> narrow = {};
  DECREE_FIELDS(prefix, ttl_ms, owner, call, reader, backup, narrow)
};
Status CheckLimits(const TakeReadSnapshot& take);

// An error in here is final, unlike a refusal of the request.
struct TakenReadSnapshot {
  Errc code = Errc::kOk;
  std::string detail;
  std::string id;
  std::uint64_t paused_ms = 0;  // for how long writes were paused while the request waited
  DECREE_FIELDS(code, detail, id, paused_ms)
};

// kReleaseReadSnapshot, to each holder. It does nothing unless the prefix is the snapshot's.
struct ReleaseReadSnapshot {
  std::uint64_t number = 0;
  std::string prefix;
  DECREE_FIELDS(number, prefix)
};

}  // namespace decree
