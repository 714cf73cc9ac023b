// The node's end of the subscriptions (kv/api/subscription.h) whose calls arrive at one worker. It
// passes each poll to its shard, on whichever worker that lives, and collects the answers.
// All methods must be called on this worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "kv/api/rpc.h"
#include "kv/api/subscription.h"
#include "kv/base/executor.h"
#include "kv/base/scope.h"
#include "server/node/context/shard_table.h"
#include "server/node/context/worker_env.h"
#include "server/node/watch/watch_service.h"

namespace decree::node {

class SubscriptionService {
 public:
  SubscriptionService(WorkerEnv& worker, ShardTable<WatchService> watches)
      : worker_(worker), executor_(worker.executor()), watches_(std::move(watches)) {}

  // `reply` runs exactly once, within half of kSubscriptionTimeout.
  void Handle(const SubscribeRequest& request, RpcReply&& reply);
  // Refuses the calls that wait.
  void Close();

 private:
  // The token's prefix is part of it, so that a client cannot take over another's subscription.
  using Key = std::pair<std::uint64_t, std::string>;
  struct Shard {
    std::uint64_t ticket = 0;  // of its latest poll
    bool pending = false;      // that poll has no update yet
    bool unsent = false;       // its update is among `updates`
    Instant renew_history_at;
  };
  struct Subscription {
    Key key;
    std::uint64_t local_id = 0;  // by which shards know it
    std::uint64_t next_sequence = 0;
    std::set<SubscribedPrefix> prefixes;
    std::size_t bytes = 0;      // of its prefixes and updates
    std::uint64_t filters = 0;  // that it has had
    std::shared_ptr<const PrefixFilter> filter;
    std::map<ShardId, Shard> shards;
    std::deque<ShardUpdate> updates;
    RpcReply reply;  // of the call that waits, if any
    Timer timer;
    Scope scope;
  };

  Status ChangePrefixes(Subscription& subscription, const SubscribeRequest& request);
  void ForwardPolls(Subscription& subscription, const SubscribeRequest& request);
  void FlushAll(const Subscription& subscription);
  ShardUpdate TakeUpdate(Subscription& subscription,
                         const std::deque<ShardUpdate>::iterator& update);
  RpcReply ReplyTo(Subscription& subscription, const ShardPoll& poll);
  void OnUpdate(Subscription& subscription, ShardUpdate&& update);
  void RespondSoon(Subscription& subscription);
  void Respond(Subscription& subscription);
  void End(Subscription& subscription, const Error& reason);

  WorkerEnv& worker_;
  Executor& executor_;
  const ShardTable<WatchService> watches_;
  std::map<Key, Subscription> subscriptions_;
  std::size_t bytes_ = 0;  // of all subscriptions
};

}  // namespace decree::node
