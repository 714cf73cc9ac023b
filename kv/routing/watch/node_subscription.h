// The client's end of a subscription to one node (kv/api/subscription.h). It collects the changes
// of one turn into one call, and keeps a call waiting at the node.
//
// It never calls back inside one of its methods. After an error it must be destroyed, which the
// callback may do.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>

#include "kv/api/subscription.h"
#include "kv/base/executor.h"
#include "kv/base/scope.h"
#include "kv/routing/courier.h"

namespace decree {

class NodeSubscription {
 public:
  using Callback = std::function<void(const Result<SubscribeResult>&)>;
  NodeSubscription(Executor& executor, Courier& courier, NodeId node, ShardId first_shard,
                   Callback callback);

  // These two take effect with the next poll, and must alternate for each prefix.
  void Add(const SubscribedPrefix& prefix);
  void Remove(const SubscribedPrefix& prefix);
  void Poll(const ShardPoll& poll);
  void Flush(ShardId shard);
  void Advance(ShardId shard, WallMs time_ms);

 private:
  void SendSoon();
  void Send();
  void OnResponse(const RpcResponse& response);

  Executor& executor_;
  Courier& courier_;
  const NodeId node_;
  const ShardId first_shard_;
  const std::uint64_t id_;
  const Callback callback_;
  std::uint64_t sequence_ = 0;
  // What the next call will carry.
  std::set<SubscribedPrefix> added_;
  std::set<SubscribedPrefix> removed_;
  std::map<ShardId, ShardPoll> polls_;
  std::set<ShardId> flushes_;
  std::map<ShardId, WallMs> advances_;
  unsigned calls_ = 0;  // in flight
  bool send_posted_ = false;
  Scope scope_;
};

}  // namespace decree
