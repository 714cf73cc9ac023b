// Runs the reads of a worker's shards that name a read snapshot. A view needs no lease, waits for
// no lock and may outlive its replica, so these reads pass the replica by.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "kv/base/scope.h"
#include "server/node/context/pinned_view.h"
#include "server/node/read/read_executor.h"

namespace decree::node {

class ViewReader {
 public:
  explicit ViewReader(HostEnv& env) : env_(env) {}

  // Renews the snapshot. Null: it has ended, and the request was answered.
  std::shared_ptr<const PinnedView> Find(std::uint64_t snapshot, ShardId shard,
                                         const RpcReply& reply);
  // As in ReadExecutor.
  void Execute(std::shared_ptr<const PinnedView> view, const ReadRequest& request, RpcReply reply);
  void Execute(std::shared_ptr<const PinnedView> view, const ReadManyRequest& request,
               RpcReply reply);
  void Execute(std::shared_ptr<const PinnedView> view, const ShardScan& scan, RpcReply reply);

 private:
  template <class Read>
  void Run(std::shared_ptr<const PinnedView> view, Read read, RpcReply reply);
  RpcResponse ResponseOf(Result<std::string> body) const;

  HostEnv& env_;
  std::size_t pending_ = 0;  // in the background
  Scope scope_;
};

}  // namespace decree::node
