// Finds the records of a backup in a cluster, by scanning both in key order. Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>

#include "client/bulk/progress.h"
#include "decree/backup.h"
#include "decree/client.h"
#include "kv/api/command.h"
#include "kv/api/record_sum.h"

namespace decree::bulk {

// A restore skips to at least this version, so a key at or below it was written by somebody else.
inline std::uint64_t VersionAt(std::uint64_t wall_ms) { return wall_ms * kVersionsPerMs; }

// A key of the cluster with the value that it has in the backup, and a version from after it.
struct RestoredCopy {
  std::uint64_t expires_at_ms = 0;  // 0: never
  RecordSum sum;
};

struct CopySearch {
  std::uint32_t roots = 0;            // of the cluster
  std::chrono::milliseconds timeout;  // of each request
  ProgressSink progress = IgnoreProgress;
  // Gets each record, with its copy or null. The records of one shard of the backup come in key
  // order, on one thread.
  std::function<void(std::uint32_t shard, const BackupRecord&, const RestoredCopy*)> visit;
  // A shard's visits may end with a record that has no copy, if no later one has any.
  bool may_skip_the_rest = false;
};

// False: the cluster holds a key that is no copy, and some records may not have been visited. The
// memory is bounded, whatever the sizes and the numbers of shards.
Result<bool> HoldsOnlyCopies(const Client& db, const Backup& backup, const CopySearch& search);

}  // namespace decree::bulk
