// Learns where a replica's scans meet many tombstones, so that later scans can skip them.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "kv/engine/empty_ranges.h"
#include "kv/engine/pending_rows.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

class TombstoneTracker {
 public:
  // The rows must not be written once the tracker is gone.
  TombstoneTracker(const ReplicaContext& context, store::PendingRows& rows)
      : context_(context), rows_(rows) {}
  TombstoneTracker(const TombstoneTracker&) = delete;
  TombstoneTracker& operator=(const TombstoneTracker&) = delete;

  // Both pass `scan` a view that skips the known tombstones, and the rows outside `own`. It must
  // not block in ScanNow, and reads only keys with the prefix in the background.
  using Scan = std::function<void(const store::RowView&)>;
  void ScanNow(const ShardRange& own, const Scan& scan);
  void ScanInBackground(const ShardRange& own, std::string_view prefix, Scan scan);
  const store::SharedEmptyRanges& ranges() const { return ranges_; }

 private:
  // Finds the end of the run in the background, unless it is already measuring another one.
  // Rows outside `own` count as tombstones, which holds for good because a range never grows.
  void Measure(const store::TombstoneRun& run, const ShardRange& own);
  void OnWrite(std::span<const store::RowChange> batch);

  const ReplicaContext& context_;
  store::PendingRows& rows_;
  store::SharedEmptyRanges ranges_;
  // The run that is being measured, without the keys that were put since its view was taken.
  std::optional<store::EmptyRanges> measured_;
};

}  // namespace decree::node
