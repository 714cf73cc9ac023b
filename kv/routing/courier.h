// The transport below the routing layer: a client's connections, or a node's links to its peers.
#pragma once

#include "kv/api/rpc.h"
#include "kv/base/time.h"

namespace decree {

class Courier {
 public:
  virtual ~Courier() = default;
  // Sends a call to a node; node 0 means any node that can be reached. Answers exactly once, never
  // inside this call. Without an answer the response's code is kUnavailable (certainly never sent)
  // or kOutcomeUnknown (sent, then the link broke or the time ran out). The call is carried out at
  // most once: whoever sends it again on the way answers kOutcomeUnknown, unless the log gave a
  // result.
  virtual void Call(NodeId node, RpcRequest request, RpcReply reply) = 0;
  // The sender's own node, if a replica there can probably answer such a read instead of the
  // leader. Otherwise 0.
  virtual NodeId LocalReplica(ShardId /*shard*/, Consistency /*consistency*/) { return {}; }
  // About how long a call to the node takes, and much longer if its link is bad. 0: unknown.
  virtual Duration DistanceOf(NodeId /*node*/) { return {}; }
  // Called once for each linearizable read that a local replica could have answered.
  virtual void OnRead(ShardId /*shard*/) {}
  // The sender's own node; 0 for a client.
  virtual NodeId self() const { return {}; }
  // That the cluster has reached, if the sender is one of its nodes. Otherwise 0.
  virtual FormatLevel format_level() const { return 0; }
};

}  // namespace decree
