// Learns where a replica's scans meet many tombstones, so that later scans can skip them.
#pragma once

#include <optional>

#include "kv/engine/empty_ranges.h"
#include "kv/engine/row_buffer.h"
#include "server/node/replica/context/replica_context.h"

namespace decree::node {

class TombstoneTracker {
 public:
  // The rows must not be written once the tracker is gone.
  TombstoneTracker(const ReplicaContext& context, store::RowBuffer& rows)
      : context_(context), rows_(rows) {}
  TombstoneTracker(const TombstoneTracker&) = delete;
  TombstoneTracker& operator=(const TombstoneTracker&) = delete;

  // As of the last write. A read on another thread needs a copy.
  const store::EmptyRanges& ranges() const { return ranges_; }
  // Finds the end of the run in the background, unless it is already measuring another one.
  // Rows outside `own` count as tombstones, which holds for good because a range never grows.
  void Measure(const store::TombstoneRun& run, const ShardRange& own);

 private:
  void OnWrite(const store::RowBatch& batch);

  const ReplicaContext& context_;
  store::RowBuffer& rows_;
  store::EmptyRanges ranges_;
  // The run that is being measured, without the keys that were put since its view was taken.
  std::optional<store::EmptyRanges> measured_;
};

}  // namespace decree::node
