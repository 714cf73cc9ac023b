#include "server/node/control/placement/placement_link.h"

#include <algorithm>
#include <utility>

#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kLeaderRetryPause = 30ms;  // between two rounds of questions
constexpr Duration kOneTry = 600ms;  // of a call that may be repeated: then somebody else is asked

}  // namespace

struct PlacementLink::Attempt {
  RpcRequest request;
  Repeat repeat;
  RpcReply reply;
  Instant deadline;
  int asked = 0;
  bool unsure = false;  // an earlier try may have been carried out

  void Answer(RpcResponse response) const {
    if (unsure && response.code != Errc::kOk) response.code = Errc::kOutcomeUnknown;
    reply(std::move(response));
  }
};

void PlacementLink::Call(RpcRequest request, Repeat repeat, RpcReply reply, bool unsure) {
  auto attempt = std::make_shared<Attempt>();
  attempt->repeat = repeat;
  attempt->deadline = node_->control_executor().Now() + milliseconds(request.timeout_ms);
  attempt->request = std::move(request);
  attempt->reply = std::move(reply);
  attempt->unsure = unsure;
  Try(attempt);
}

NodeId PlacementLink::NextCandidate() {
  if (leader_) return leader_;
  const auto map = maps_.map();
  if (!map || map->placement.replicas.empty()) return node_->node();
  // After a recovery (last_resort.h) no map names the leader until it has reported to itself.
  const auto own = node_->FindPlacement();
  if (own && own->host().leading() && own->host().replica().config().epoch > map->placement.epoch) {
    return node_->node();
  }
  const auto& replicas = map->placement.replicas;
  return replicas[rotation_++ % replicas.size()].node;
}

void PlacementLink::Try(const std::shared_ptr<Attempt>& attempt) {
  if (node_->stopping) return attempt->Answer(Refusal(Errc::kUnavailable, "this node is stopping"));
  const NodeId candidate = NextCandidate();
  ++attempt->asked;
  Duration patience = attempt->deadline - node_->control_executor().Now();
  if (attempt->repeat == Repeat::kUnanswered) patience = std::min(patience, kOneTry);
  RpcRequest request = attempt->request;
  request.shard = kPlacementShard;
  request.timeout_ms = static_cast<std::uint64_t>(
      std::max<std::int64_t>(1, std::chrono::duration_cast<milliseconds>(patience).count()));
  relay_.Call(candidate, std::move(request), [this, attempt, candidate](RpcResponse response) {
    OnAnswer(attempt, candidate, std::move(response));
  });
}

void PlacementLink::OnAnswer(const std::shared_ptr<Attempt>& attempt, NodeId asked,
                             RpcResponse response) {
  const bool silence = response.code == Errc::kOutcomeUnknown;
  const bool not_done = response.code == Errc::kNotLeader || response.code == Errc::kStaleMap ||
                        response.code == Errc::kUnavailable;
  if (!silence && !not_done) {
    leader_ = asked;
    answered_at_ = node_->control_executor().Now();
    return attempt->reply(std::move(response));
  }
  Executor& executor = node_->control_executor();
  if (silence) SOMETIMES(placement_leader_silent);
  attempt->unsure |= silence && attempt->repeat == Repeat::kBrokenOff;
  const bool hinted = response.leader && response.leader != asked;
  leader_ = hinted ? response.leader : NodeId{};
  if (silence && attempt->repeat == Repeat::kNotDone) return attempt->reply(std::move(response));
  if (executor.Now() + kLeaderRetryPause > attempt->deadline) {
    SOMETIMES(placement_not_found_in_time);
    if (response.code != Errc::kOutcomeUnknown) response.code = Errc::kUnavailable;
    // The node that happened to be asked last is not the cause.
    if (response.detail.empty() || !response.served_by) {
      response.detail = "no response from the placement group leader" +
                        (response.detail.empty() ? "" : " (" + response.detail + ")");
    }
    return attempt->Answer(std::move(response));
  }
  if (hinted && attempt->asked % 4 != 0) return Try(attempt);
  node_->RunAfter(kLeaderRetryPause, [this, attempt] { Try(attempt); });
}

}  // namespace decree::node
