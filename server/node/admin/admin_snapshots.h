// /v1/admin/snapshots: GET lists the read snapshots of the cluster, and DELETE releases them all.
// No node knows of every snapshot, so the node that is asked asks all others.
#pragma once

#include <functional>

#include "kv/api/rpc.h"
#include "kv/api/shard_map.h"
#include "server/node/admin/admin_target.h"

namespace decree::node {

// A query parameter that listeners add for callers without the role admin. The list then has IDs
// and owners only for the snapshots of this SnapshotLease::owner. 0 stands for nobody.
inline constexpr char kSnapshotViewer[] = "viewer";

using NodeCaller = std::function<void(NodeId, RpcRequest, const RpcReply&)>;

// Answers once, within the request's timeout, also if nodes do not respond.
void AnswerAboutSnapshots(const AdminRequest& request, const AdminTarget& target,
                          const ShardMap& map, NodeCaller call,
                          std::function<void(AdminResponse)> done);

}  // namespace decree::node
