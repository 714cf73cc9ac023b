// The files of a shard as of one slot, frozen on one of its replicas and read from there
// (kv/api/backup.h). Blocking; one thread at a time.
#pragma once

#include <memory>
#include <string>

#include "client/src/transport/node_calls.h"
#include "kv/api/backup.h"

namespace decree::cli {

class FrozenFiles {
 public:
  // On a replica that holds everything acknowledged before the call: on `wanted` if it has one,
  // else rather on a follower than on the leader, and on `failed` only if nobody else will.
  static Result<std::unique_ptr<FrozenFiles>> Open(client::NodeCalls& calls, ShardId shard,
                                                   NodeId wanted, NodeId failed);
  ~FrozenFiles();

  NodeId node() const { return node_; }
  const std::vector<FrozenFile>& files() const { return frozen_.files; }
  // Some bytes from there on; none: the end of the file. Waits while the node has other things to
  // do.
  Result<std::string> Read(const std::string& file, std::uint64_t offset);

 private:
  FrozenFiles(client::NodeCalls& calls, ShardId shard, NodeId node, FrozenShard frozen)
      : calls_(calls), shard_(shard), node_(node), frozen_(std::move(frozen)) {}

  client::NodeCalls& calls_;
  const ShardId shard_;
  const NodeId node_;
  const FrozenShard frozen_;
};

}  // namespace decree::cli
