#include "kv/routing/watch/node_subscription.h"

#include <utility>

#include "kv/base/check.h"

namespace decree {

NodeSubscription::NodeSubscription(Executor& executor, Courier& courier, NodeId node,
                                   ShardId first_shard, Callback callback)
    : executor_(executor),
      courier_(courier),
      node_(node),
      first_shard_(first_shard),
      id_(executor.RandomWord() | 1),
      callback_(std::move(callback)) {}

void NodeSubscription::Add(const SubscribedPrefix& prefix) {
  DECREE_CHECK(!added_.contains(prefix));
  if (removed_.erase(prefix) == 0) added_.insert(prefix);
}

void NodeSubscription::Remove(const SubscribedPrefix& prefix) {
  DECREE_CHECK(!removed_.contains(prefix));
  if (added_.erase(prefix) == 0) removed_.insert(prefix);
}

void NodeSubscription::Poll(const ShardPoll& poll) {
  polls_[poll.shard] = poll;
  flushes_.erase(poll.shard);
  SendSoon();
}

void NodeSubscription::Flush(ShardId shard) {
  flushes_.insert(shard);
  SendSoon();
}

void NodeSubscription::Advance(ShardId shard, WallMs time_ms) {
  advances_[shard] = time_ms;
  SendSoon();
}

void NodeSubscription::SendSoon() {
  if (!std::exchange(send_posted_, true)) executor_.Post(scope_.Guard([this] { Send(); }));
}

// A second call makes the node answer the first, so a third would only queue behind them.
void NodeSubscription::Send() {
  send_posted_ = false;
  const bool has_news = !polls_.empty() || !flushes_.empty() || !advances_.empty();
  if (calls_ > (has_news ? 1U : 0U)) return;
  SubscribeRequest request{.id = id_,
                           .sequence = sequence_++,
                           .added = {added_.begin(), added_.end()},
                           .removed = {removed_.begin(), removed_.end()},
                           .flushes = {flushes_.begin(), flushes_.end()},
                           .with_times = {true}};
  for (const auto& [shard, time] : std::exchange(advances_, {})) {
    request.advances.push_back({shard, time});
  }
  for (const auto& [shard, poll] : std::exchange(polls_, {})) request.polls.push_back(poll);
  added_.clear();
  removed_.clear();
  flushes_.clear();
  ++calls_;
  courier_.Call(node_,
                MakeCall<Method::kSubscribe>(first_shard_, kSubscriptionTimeout.count(), request),
                scope_.Guard([this](const RpcResponse& response) { OnResponse(response); }));
}

void NodeSubscription::OnResponse(const RpcResponse& response) {
  DECREE_CHECK(calls_ > 0);
  --calls_;
  SendSoon();
  const Callback callback = callback_;  // it may destroy this object
  if (response.code != Errc::kOk) return callback(Error(response.code, response.detail));
  callback(DecodeResponse<Method::kSubscribe>(response));
}

}  // namespace decree
