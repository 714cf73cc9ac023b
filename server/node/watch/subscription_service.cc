#include "server/node/watch/subscription_service.h"

#include <algorithm>
#include <vector>

#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr std::size_t kMaxSubscriptions = 32'768;
constexpr std::size_t kMaxSubscriptionBytes = std::size_t{256} << 20;  // of all together
constexpr std::uint64_t kMaxLiveFilters = 8;                           // of one subscription
constexpr char kTooManyWatches[] = "too many watches on this node";
constexpr std::size_t kMaxUpdateBytes = std::size_t{1} << 20;  // the last update may exceed it
constexpr Duration kRenewHistoryEvery = 3s;

// The set and each live filter hold a copy.
std::size_t MemoryOf(const SubscribedPrefix& prefix) {
  return (1 + kMaxLiveFilters) * (sizeof prefix + prefix.text.size());
}

bool IsWellFormed(const SubscribeRequest& request) {
  const auto exists = [](ShardId shard) { return shard.value < kMaxShards; };
  const auto fits = [](const auto& added) {
    return added.text.size() <= kMaxSubscribedPrefixBytes;
  };
  return request.prefix.size() <= kMaxKeyBytes && request.polls.size() <= kMaxShards &&
         request.flushes.size() <= kMaxShards && std::ranges::all_of(request.added, fits) &&
         std::ranges::all_of(request.polls, exists, &ShardPoll::shard) &&
         std::ranges::all_of(request.flushes, exists) && request.advances.size() <= kMaxShards &&
         std::ranges::all_of(request.advances, exists, &ShardAdvance::shard);
}

struct ForwardedPoll {
  ShardAtDepth shard;
  WatchRequest request;
  bool replaces = false;  // an earlier poll may still wait
  bool renews_history = false;
  RpcReply reply;
};

void PollOnWorker(WorkerEnv& worker, const ShardTable<WatchService>& table, ForwardedPoll&& poll) {
  const auto watches = table.FindFor(poll.shard, poll.reply);
  if (!watches) return;
  if (poll.replaces) watches->Flush(poll.request.subscription);
  if (const auto& ranges = worker.router().ranges(); ranges && poll.renews_history) {
    watches->KeepHistoryOf(*poll.request.filter, RangeOf(poll.shard, ranges->roots()));
  }
  watches->Watch(std::move(poll.request), std::move(poll.reply));
}

}  // namespace

void SubscriptionService::Handle(const SubscribeRequest& request, RpcReply&& reply) {
  if (!IsWellFormed(request)) return reply({Errc::kInvalidArgument, "malformed subscription"});
  const auto [entry, is_new] = subscriptions_.try_emplace({request.id, request.prefix});
  Subscription& subscription = entry->second;
  if (is_new) {
    subscription.key = entry->first;
    subscription.local_id = executor_.RandomWord() | 1;
  }
  Respond(subscription);
  subscription.reply = std::move(reply);
  if (request.sequence != subscription.next_sequence++) {
    return End(subscription, {Errc::kNotFound, "the subscription has expired or missed a call"});
  }
  if (const Status changed = ChangePrefixes(subscription, request); !changed) {
    return End(subscription, changed.error());
  }
  subscription.timer.Set(executor_, executor_.Now() + kSubscriptionTimeout / 2,
                         [this, &subscription] { Respond(subscription); });
  ForwardPolls(subscription, request);
  if (!subscription.updates.empty()) RespondSoon(subscription);
}

Status SubscriptionService::ChangePrefixes(Subscription& subscription,
                                           const SubscribeRequest& request) {
  if (subscription.filter && request.added.empty() && request.removed.empty()) return {};
  bytes_ -= subscription.bytes;
  for (const SubscribedPrefix& prefix : request.removed) {
    if (subscription.prefixes.erase(prefix) != 0) subscription.bytes -= MemoryOf(prefix);
  }
  for (const SubscribedPrefix& prefix : request.added) {
    if (subscription.prefixes.insert(prefix).second) subscription.bytes += MemoryOf(prefix);
  }
  bytes_ += subscription.bytes;
  if (subscriptions_.size() > kMaxSubscriptions || bytes_ > kMaxSubscriptionBytes) {
    return Error(Errc::kBusy, kTooManyWatches);
  }
  subscription.filter = std::make_shared<const PrefixFilter>(subscription.prefixes, request.prefix);
  // A poll that waits keeps its filter alive. The subscriber repeats it with the new one.
  if (++subscription.filters % kMaxLiveFilters == 0) FlushAll(subscription);
  if (request.added.empty()) return {};
  for (auto& [id, shard] : subscription.shards) shard.renew_history_at = {};
  return {};
}

// With one task for each worker, so that its answers tend to fill one response.
void SubscriptionService::ForwardPolls(Subscription& subscription,
                                       const SubscribeRequest& request) {
  struct Work {
    std::vector<ForwardedPoll> polls;
    std::vector<ShardId> flushes;
    std::vector<ShardAdvance> advances;
  };
  std::map<std::size_t, Work> by_worker;
  const auto work_of = [&](ShardId shard) -> Work& {
    return by_worker[worker_.IndexOfWorker(shard)];
  };
  const Instant now = executor_.Now();
  for (const ShardPoll& poll : request.polls) {
    Shard& shard = subscription.shards[poll.shard];
    if (shard.unsent) {
      TakeUpdate(subscription,
                 std::ranges::find(subscription.updates, poll.shard, &ShardUpdate::shard));
    }
    shard.ticket = poll.ticket;
    const bool renews = now >= shard.renew_history_at;
    if (renews) shard.renew_history_at = now + kRenewHistoryEvery;
    const std::uint64_t wait_ms = poll.waits ? kSubscriptionTimeout.count() : 0;
    WatchRequest watch{request.prefix, WatchFrom::kVersion, poll.after, wait_ms, poll.max_bytes};
    *watch.with_expiries = true;
    watch.with_times = request.with_times;
    watch.filter = subscription.filter;
    watch.subscription = subscription.local_id;
    work_of(poll.shard)
        .polls.push_back({{poll.shard, poll.depth},
                          std::move(watch),
                          std::exchange(shard.pending, true),
                          renews,
                          ReplyTo(subscription, poll)});
  }
  for (const ShardId shard : request.flushes) work_of(shard).flushes.push_back(shard);
  for (const ShardAdvance& to : request.advances) work_of(to.shard).advances.push_back(to);
  for (auto& [index, work] : by_worker) {
    WorkerEnv& worker = worker_.worker(index);
    worker.executor().Post(
        [&worker, &table = watches_, id = subscription.local_id, work = std::move(work)]() mutable {
          for (ForwardedPoll& poll : work.polls) PollOnWorker(worker, table, std::move(poll));
          for (const ShardId shard : work.flushes) {
            if (const auto watches = table.Find(shard)) watches->Flush(id);
          }
          for (const auto& [shard, time_ms] : work.advances) {
            if (const auto watches = table.Find(shard)) watches->Advance(id, time_ms);
          }
        });
  }
}

void SubscriptionService::FlushAll(const Subscription& subscription) {
  for (const auto& [id, shard] : subscription.shards) {
    if (!shard.pending) continue;
    worker_.WorkerOf(id).executor().Post(
        [&table = watches_, flushed = id, local_id = subscription.local_id] {
          if (const auto watches = table.Find(flushed)) watches->Flush(local_id);
        });
  }
}

ShardUpdate SubscriptionService::TakeUpdate(Subscription& subscription,
                                            const std::deque<ShardUpdate>::iterator& update) {
  ShardUpdate taken = std::move(*update);
  subscription.updates.erase(update);
  subscription.shards.at(taken.shard).unsent = false;
  subscription.bytes -= taken.body.size();
  bytes_ -= taken.body.size();
  return taken;
}

// The returned reply may run on any worker.
RpcReply SubscriptionService::ReplyTo(Subscription& subscription, const ShardPoll& poll) {
  auto take = subscription.scope.Guard(
      [this, &subscription](ShardUpdate&& update) { OnUpdate(subscription, std::move(update)); });
  return [&executor = executor_, take, shard = poll.shard,
          ticket = poll.ticket](RpcResponse answer) {
    ShardUpdate update{shard, ticket, answer.code, answer.epoch, std::move(answer.body)};
    executor.Post([take = take, update = std::move(update)]() mutable { take(std::move(update)); });
  };
}

void SubscriptionService::OnUpdate(Subscription& subscription, ShardUpdate&& update) {
  Shard& shard = subscription.shards.at(update.shard);
  if (shard.ticket != update.ticket || !std::exchange(shard.pending, false)) return;
  subscription.bytes += update.body.size();
  bytes_ += update.body.size();
  if (bytes_ > kMaxSubscriptionBytes) return End(subscription, {Errc::kBusy, kTooManyWatches});
  shard.unsent = true;
  subscription.updates.push_back(std::move(update));
  if (subscription.updates.size() == 1) RespondSoon(subscription);
}

// After the other answers that are already on their way.
void SubscriptionService::RespondSoon(Subscription& subscription) {
  executor_.Post(subscription.scope.Guard([this, &subscription] {
    if (!subscription.updates.empty()) Respond(subscription);
  }));
}

void SubscriptionService::Respond(Subscription& subscription) {
  if (!subscription.reply) return;
  SubscribeResult result{subscription.key.second, {}};
  std::deque<ShardUpdate>& updates = subscription.updates;
  for (std::size_t bytes = 0; !updates.empty() && bytes < kMaxUpdateBytes;) {
    bytes += result.updates.emplace_back(TakeUpdate(subscription, updates.begin())).body.size();
  }
  subscription.timer.Set(executor_, executor_.Now() + kSubscriptionTimeout,
                         [this, &subscription] { End(subscription, Errc::kDeadlineExceeded); });
  std::exchange(subscription.reply, nullptr)({.served_by = worker_.node(), .body = Encode(result)});
}

void SubscriptionService::End(Subscription& subscription, const Error& reason) {
  DECREE_CHECK(bytes_ >= subscription.bytes);
  bytes_ -= subscription.bytes;
  FlushAll(subscription);
  const auto ended = subscriptions_.extract(subscription.key);
  if (!subscription.reply) return;
  subscription.reply(
      {.code = reason.code(), .detail = reason.detail(), .served_by = worker_.node()});
}

void SubscriptionService::Close() {
  while (!subscriptions_.empty()) {
    subscriptions_.begin()->second.shards.clear();  // the other workers may be gone
    End(subscriptions_.begin()->second, {Errc::kUnavailable, "this node is stopping"});
  }
}

}  // namespace decree::node
