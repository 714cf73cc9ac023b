// Serves Method::kScanShards. Each shard passes its own read barrier on its own worker, and reads
// that wait for the disk run in parallel. To bound memory and time, each of those reads copies and
// loads only a share of the request's bytes. A shard whose first row is larger reports just its
// key. Such shards are read again, one at a time and in key order, until the request is full or has
// read enough.
#pragma once

#include <functional>
#include <utility>

#include "kv/api/rpc.h"
#include "server/node/context/shard_table.h"
#include "server/node/context/worker_env.h"
#include "server/node/read/read_queue.h"
#include "server/node/read/view_reader.h"

namespace decree::node {

class ScanService {
 public:
  using ViewReaders = std::function<ViewReader&(ShardId)>;  // that of the shard's worker

  ScanService(WorkerEnv& worker, ShardTable<ReadQueue> reads, ViewReaders views)
      : worker_(worker), reads_(std::move(reads)), views_(std::move(views)) {}

  // Call it on the worker of `request.shard`, where `reply` runs too.
  void Handle(const RpcRequest& request, RpcReply reply) const;

 private:
  class NodeScan;

  // On the shard's worker. `snapshot` is 0 for the present rows.
  void ScanShard(ShardAtDepth shard, std::uint64_t snapshot, ShardScan&& scan,
                 RpcReply&& reply) const;

  WorkerEnv& worker_;
  const ShardTable<ReadQueue> reads_;
  const ViewReaders views_;
};

}  // namespace decree::node
