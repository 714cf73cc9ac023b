// Finds one part, such as the WatchService, of any open replica of this node. A service gets the
// table of the part that it uses, and so need not know what else a replica or a worker consists of.
//
// A shard must be looked up on its own worker, and the result must not be kept beyond that task.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "kv/api/rpc.h"
#include "kv/api/shard_ranges.h"

namespace decree::node {

// `Part` has a method context(), which returns its ReplicaContext.
template <class Part>
class ShardTable {
 public:
  using Visitor = std::function<void(Part&)>;

  ShardTable(std::function<std::shared_ptr<Part>(ShardId)> find,
             std::function<void(std::size_t, const Visitor&)> for_each,
             std::function<std::string(ShardId)> why_absent)
      : find_(std::move(find)),
        for_each_(std::move(for_each)),
        why_absent_(std::move(why_absent)) {}

  // Null: the node has no such replica. Of two, it is the one that leads, or else the older.
  std::shared_ptr<Part> Find(ShardId shard) const { return find_(shard); }

  // The same for a request that assumes this depth. Null: the request was answered.
  std::shared_ptr<Part> FindFor(ShardAtDepth shard, const RpcReply& reply) const {
    std::shared_ptr<Part> part = find_(shard.id);
    if (!part) {
      reply({Errc::kStaleMap, why_absent_(shard.id)});
    } else if (auto refusal = part->context().CheckDepth(shard.depth)) {
      reply(*std::move(refusal));
      return nullptr;
    }
    return part;
  }

  // Visits the replicas of one worker. Call it there.
  void ForEach(std::size_t worker, const Visitor& visit) const { for_each_(worker, visit); }

 private:
  std::function<std::shared_ptr<Part>(ShardId)> find_;
  std::function<void(std::size_t, const Visitor&)> for_each_;
  std::function<std::string(ShardId)> why_absent_;
};

}  // namespace decree::node
