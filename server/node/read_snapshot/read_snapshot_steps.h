// The rounds in which nodes take a read snapshot of several shards. Each is one call of
// kReadSnapshotStep per node (docs/internals/read-snapshots.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/state/shard_stamp.h"
#include "server/node/context/read_snapshot_table.h"

namespace decree::node {

// After a pause, leaders take writes for this many times as long, so that they pause for at most a
// twentieth of their time.
inline constexpr int kRestsPerPause = 19;
inline constexpr Duration kMaxSnapshotPause = 2s;

struct StepTarget {
  ShardId shard;
  Depth depth = 0;
  Slot slot;  // kPinFollower: that it must have applied
  DECREE_FIELDS(shard, depth, slot)
};

struct ReadSnapshotStep {
  enum class Kind : std::uint8_t {
    kPin = 0,           // at the leaders, without a pause
    kDrain = 1,         // begins a pause
    kFreezeAndPin = 2,  // within that pause
    kPinFollower = 3,
    kConfirm = 4,  // ends the pause
    kKeep = 5,     // ends the attempt, also its pause; views without a lease go
    kRenew = 6,    // the leases were used
    kList = 7,     // answered with a vector of HeldSnapshot; `shards` may name one
    kMax = kList
  };
  Kind kind = Kind::kPin;
  std::uint64_t attempt = 0;
  std::vector<StepTarget> shards;
  std::uint64_t limit_ms = 0;  // then the node answers; for kDrain also the length of the pause
  bool with_cuts = false;      // a pin also takes the cut for a backup
  std::vector<SnapshotLease> leases;
  TrailingVector<std::string> ids = {};  // kKeep: of the leases, for kList
  DECREE_FIELDS(kind, attempt, shards, limit_ms, with_cuts, leases, ids)
};

// For one shard, or for one lease of kKeep.
struct StepAnswer {
  Errc code = Errc::kUnavailable;
  std::string detail;
  NodeId leader = {};
  std::optional<ShardRange> split;  // the shard's range, if it has split
  store::ShardStamp stamp = {};
  DECREE_FIELDS(code, detail, leader, split, stamp)
};

struct ReadSnapshotStepResult {
  std::vector<StepAnswer> answers;
  std::uint64_t rest_ms = 0;  // kDrain was refused, and will be for this long
  DECREE_FIELDS(answers, rest_ms)
};

}  // namespace decree::node
