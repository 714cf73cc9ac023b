// Takes and releases read snapshots, and directs reads to the nodes that hold their views.
#pragma once

#include <memory>

#include "kv/api/read_snapshot.h"
#include "kv/routing/composite_operation.h"
#include "kv/routing/key_scan.h"

namespace decree {

// As TakeReadSnapshot::reader: the node whose Router runs the operation, if there is one.
inline constexpr NodeId kOwnNode{UINT32_MAX};

Operation TakeSnapshotOperation(TakeReadSnapshot take, Duration timeout);
// It succeeds also if a holder cannot be reached. The snapshot's TTL ends it there.
Operation ReleaseSnapshotOperation(std::shared_ptr<const ReadSnapshotId> snapshot);

// kInvalidArgument unless the operation is a read within the prefix of its snapshot.
Status CheckSnapshotRead(const Operation& operation);
Status CheckSnapshotKey(const ReadSnapshotId& snapshot, std::string_view key);
// The same for a range. It gets the snapshot's prefix if only its bounds keep it inside.
Status FitToSnapshot(const ReadSnapshotId& snapshot, KeyRange& range);

// The read, sent to the snapshot's view of that shard.
ShardRequestPtr AsOf(const ReadSnapshotId& snapshot, ShardId shard, ShardRequestPtr read);

// For a take, a release, and a get with a snapshot.
std::shared_ptr<CompositeOperation> MakeSnapshotOperation(OperationRunner& runner,
                                                          Operation&& operation);

}  // namespace decree
