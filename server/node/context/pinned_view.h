// A replica's rows as of one slot, held for read snapshots. Any thread may read and destroy it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "kv/api/read_snapshot.h"
#include "kv/base/ids.h"
#include "kv/base/shard_range.h"
#include "kv/engine/pending_rows.h"
#include "server/node/common/disk_health.h"

namespace decree::node {

// How many PinnedViews a replica has. They may be destroyed on any thread, and at a stop even after
// the replica.
using ViewCount = std::shared_ptr<const std::atomic<std::size_t>>;

struct PinnedView {
  // Keeps `rows` alive, also once its replica has closed. It must be destroyed after `view`.
  std::shared_ptr<const void> replica;
  std::shared_ptr<const void> unfiltered;  // see SplitCompactor::PinRows
  store::PendingRows* rows = nullptr;
  std::uint64_t rows_version = 0;
  std::shared_ptr<const store::HeldView> view;

  DiskHealth* disk_health = nullptr;
  NodeId node;
  ShardId shard;
  ShardRange range;
  bool has_foreign_rows = false;
  ShardTime time;
  std::uint64_t last_version = 0;
  WallMs first_expiry = 0;  // at or before that of any key; kNoExpiry if none has a TTL
};

using PinnedViews = std::map<ShardId, std::shared_ptr<const PinnedView>>;

// Null unless the snapshot reads the shard here. A node may hold a view that is not the snapshot's,
// because the confirmation preferred that of another replica.
inline const PinnedView* FindView(const PinnedViews* views, const ReadSnapshotId& snapshot,
                                  ShardId shard) {
  if (views == nullptr) return nullptr;
  const auto found = views->find(shard);
  const bool held = found != views->end() && found->second->node == snapshot.ViewOf(shard).holder;
  return held ? found->second.get() : nullptr;
}

}  // namespace decree::node
