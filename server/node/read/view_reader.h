// Serves the reads of a worker's shards that name a read snapshot. A view needs no lease, waits for
// no lock and may outlive its replica, so these reads go straight to an executor. Each disk has its
// own, so that one that hangs delays no other.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "server/node/context/pinned_view.h"
#include "server/node/read/read_executor.h"

namespace decree::node {

class ViewReader {
 public:
  explicit ViewReader(HostEnv& env) : env_(env) {}

  // Renews the snapshot. Null: it has ended, and the request was answered.
  std::shared_ptr<const PinnedView> Find(std::uint64_t snapshot, ShardId shard,
                                         const RpcReply& reply);
  template <class Request>
  void Execute(std::shared_ptr<const PinnedView> view, const Request& request, RpcReply&& reply) {
    ReadExecutor& executor = ExecutorOf(*view->disk_health);
    executor.Execute(PinnedRows(std::move(view)), request, std::move(reply));
  }

 private:
  ReadExecutor& ExecutorOf(DiskHealth& disk);
  RpcResponse ResponseOf(Result<std::string> body) const;

  HostEnv& env_;
  std::map<const DiskHealth*, ReadExecutor> executors_;
};

}  // namespace decree::node
