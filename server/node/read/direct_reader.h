// Reads on the calling thread, for a program that embeds the node. An empty result means that the
// read has to go through a worker: no local replica may answer, or the rows are not in memory.
//
// Only the get of one key at its leader waits for the disk. The others leave that to the read
// threads, where they can time out or turn to another replica.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/read_snapshot.h"
#include "kv/base/executor.h"
#include "kv/routing/key_scan.h"
#include "server/node/context/local_shards.h"
#include "server/node/context/read_snapshot_table.h"
#include "server/node/read/merged_cursor.h"

namespace decree::node {

class DirectReader {
 public:
  // Any thread. The executor is used only as a clock.
  DirectReader(const LocalShards& shards, Executor& clock, ReadSnapshotTable* snapshots = nullptr)
      : shards_(shards), clock_(clock), snapshots_(snapshots) {}
  // A reader of the snapshot's views on this node. The reads must be within its prefix.
  DirectReader AsOf(const ReadSnapshotId& snapshot) const;

  // An absent key has version 0.
  std::optional<ReadResult> Get(std::string_view key, Consistency consistency) const;
  // One entry per key. The keys of a shard are read from one state, or not at all. With
  // kLinearizable, the same holds for all keys together.
  std::vector<std::optional<ReadResult>> GetMany(std::span<const std::string> keys,
                                                 Consistency consistency) const;
  // The range must be within its limits. Visits one page, and returns whether it is the last.
  // Without a result, the rows that it has visited must not be used.
  std::optional<bool> Scan(KeyRange range, const RowVisitor& visit) const;
  std::optional<std::uint64_t> Count(KeyRange range) const;

 private:
  std::shared_ptr<const PinnedViews> UseSnapshot() const;
  std::optional<ReadResult> GetPinned(const PinnedViews* views, std::string_view key) const;
  MergedCursor NewCursor(const KeyRange& range, MergedCursor::Extent extent) const;

  const LocalShards& shards_;
  Executor& clock_;
  ReadSnapshotTable* snapshots_;
  const ReadSnapshotId* snapshot_ = nullptr;  // null: it reads the present rows
};

}  // namespace decree::node
