#include "server/node/placement/shard_check.h"

#include <algorithm>
#include <utility>

#include "server/node/common/node_rpc.h"

namespace decree::node {
namespace {

constexpr Duration kPause = 20ms;  // doubled from round to round
constexpr Duration kLongestPause = 500ms;
constexpr std::uint64_t kAttemptMs = 600;
// A replica that got the marked slot inside a snapshot, or restarted, never digests it: mark again.
constexpr Duration kMarkPatience = 5s;
constexpr Duration kDigestStallTimeout = 30s;

bool Awaited(const CheckedReplica& replica) {
  return replica.digest.empty() && replica.gone.empty();
}

}  // namespace

bool CheckedReplica::HasDigest() const {
  const std::string busy =
      std::string(rebalance::kUnreadableDigest) + std::string(ErrcName(Errc::kBusy));
  return !digest.empty() && !digest.starts_with(busy);
}

bool CheckedShard::equal() const {
  return std::all_of(replicas.begin(), replicas.end(), [this](const CheckedReplica& replica) {
    return !replica.digest.empty() && !replica.digest.starts_with(rebalance::kUnreadableDigest) &&
           replica.digest == replicas.front().digest;
  });
}

void ShardCheck::Join(NodeId leader, Duration patience, Done done) {
  const Instant deadline = Now() + patience;
  waiters_.push_back({deadline, std::move(done)});
  port_->executor().RunAt(deadline, [self = shared_from_this()] {
    self->Answer([now = self->Now()](const Waiter& waiter) { return waiter.deadline <= now; });
  });
  if (running_) return;
  running_ = true;
  Begin(leader);
}

void ShardCheck::Answer(const std::function<bool(const Waiter&)>& whom) {
  Result<CheckedShard> verdict =
      Error(Errc::kUnavailable, "the shard has no leader" + leaderless_because_);
  if (checked_.slot) verdict = checked_;
  std::vector<Waiter> answered;
  std::vector<Waiter> waiting;
  for (Waiter& waiter : waiters_) {
    (whom(waiter) ? answered : waiting).push_back(std::move(waiter));
  }
  waiters_ = std::move(waiting);
  for (const Waiter& waiter : answered) waiter.done(verdict);
}

void ShardCheck::Cancel() {
  Answer([](const Waiter&) { return true; });
}

// A large shard takes longer than one request may. A caller that asks again at once gets the same
// mark, because a new one would make every replica start over.
bool ShardCheck::MayBeResumed() const {
  const auto began = [](const CheckedReplica& one) { return one.compared_bytes.has_value(); };
  return !MarkIsOld() && std::ranges::any_of(checked_.replicas, began);
}

// Goes on after a pause, as long as somebody waits.
void ShardCheck::After(Duration pause, std::function<void(ShardCheck&)> step) {
  port_->executor().RunAt(Now() + pause, [self = shared_from_this(), step = std::move(step)] {
    if (!self->waiters_.empty()) return step(*self);
    if (self->MayBeResumed()) return self->After(kPause, step);
    self->running_ = false;
  });
}

// Starts from nothing, because digests of different marks must never be compared.
void ShardCheck::Begin(NodeId leader) {
  checked_.slot = {};
  checked_.replicas.clear();
  const rebalance::PlacementState* state = port_->state();
  if (state == nullptr) {
    running_ = false;
    const Error deposed(Errc::kNotLeader, "this node is not the placement leader");
    for (const Waiter& waiter : std::exchange(waiters_, {})) waiter.done(deposed);
    return;
  }
  for (const ReplicaPlace& place : state->Shard(checked_.shard)->entry.replicas) {
    const bool stale = port_->IsStale(checked_.shard, place);
    checked_.replicas.push_back(
        {place, {}, stale ? "its disk was restored from an old snapshot" : gone_(place)});
  }
  Mark(leader ? leader : NextNode());
}

NodeId ShardCheck::NextNode() {
  return checked_.replicas[next_++ % checked_.replicas.size()].place.node;
}

void ShardCheck::Mark(NodeId node) {
  Command command;
  command.kind = CommandKind::kMark;
  RpcRequest request = MakeCall<Method::kWrite>(checked_.shard, kAttemptMs, command);
  *request.depth = port_->state()->ranges().DepthOf(checked_.shard);
  port_->CallNode(node, std::move(request),
                  [self = shared_from_this()](RpcResponse response) { self->OnMarked(response); });
}

// A mark changes nothing, so one whose outcome is unknown may be written again. Each attempt lists
// the members again, because a move may have replaced all of them.
void ShardCheck::OnMarked(const RpcResponse& response) {
  const auto result = DecodeResponse<Method::kWrite>(response);
  if (response.code == Errc::kOk && result && result->code == Errc::kOk) {
    checked_.slot = Slot{result->version};
    marked_at_ = Now();
    pause_ = kPause;
    return Collect();
  }
  // Such as a replica that is closed because it is damaged.
  if (response.code == Errc::kStaleMap && !response.detail.empty())
    leaderless_because_ = " (" + response.detail + ")";
  const NodeId hint = response.code == Errc::kNotLeader ? response.leader : NodeId{};
  After(kPause, [hint](ShardCheck& self) { self.Begin(hint); });
}

void ShardCheck::Collect() {
  asked_ = 1;
  for (std::size_t i = 0; i < checked_.replicas.size(); ++i) {
    if (!Awaited(checked_.replicas[i])) continue;
    ++asked_;
    Ask(i);
  }
  OnRound();
}

void ShardCheck::Ask(std::size_t index) {
  const ReplicaPlace& place = checked_.replicas[index].place;
  RpcRequest request{Method::kReplicaStatus, checked_.shard, kAttemptMs,
                     Encode(KeyCountRequest{{checked_.shard, place.replica}})};
  port_->CallNode(place.node, std::move(request),
                  [self = shared_from_this(), index](const RpcResponse& response) {
                    self->OnStatus(index, response);
                    self->OnRound();
                  });
}

void ShardCheck::OnStatus(std::size_t index, const RpcResponse& response) {
  CheckedReplica& replica = checked_.replicas[index];
  const auto answer = Decode<StatusWithKeyCounts>(response.body);
  if (response.code != Errc::kOk || !answer) return;
  const rebalance::ReplicaStatus& status = answer->status;
  const auto& reading = status.comparing;
  if (std::find(reading.begin(), reading.end(), checked_.slot) != reading.end()) {
    marked_at_ = Now();
    if (std::exchange(replica.compared_bytes, status.compared_bytes) != status.compared_bytes) {
      replica.reading_until = Now() + kDigestStallTimeout;
    }
  }
  for (const rebalance::ReplicaDigest& entry : status.digests) {
    if (entry.slot == checked_.slot) replica.digest = entry.digest;
  }
  for (const KeyCount& count : answer->counts) {
    if (count.slot == checked_.slot) replica.count = count;
  }
}

bool ShardCheck::MarkIsOld() const { return Now() - marked_at_ > kMarkPatience; }

bool ShardCheck::AwaitsFormerMember() const {
  const rebalance::PlacementState* state = port_->state();
  if (state == nullptr) return false;
  const auto& members = state->Shard(checked_.shard)->entry.replicas;
  return std::ranges::any_of(checked_.replicas, [&](const CheckedReplica& replica) {
    return Awaited(replica) &&
           std::ranges::count(members, replica.place.replica, &ReplicaPlace::replica) == 0;
  });
}

void ShardCheck::OnRound() {
  if (--asked_ > 0) return;
  const auto& replicas = checked_.replicas;
  if (std::none_of(replicas.begin(), replicas.end(), Awaited)) {
    running_ = false;
    port_->OnChecked(checked_);
    return Answer([](const Waiter&) { return true; });
  }
  if (!MarkIsOld() && !AwaitsFormerMember()) {
    After(pause_, [](ShardCheck& self) { self.Collect(); });
    pause_ = std::min<Duration>(pause_ * 2, kLongestPause);
    return;
  }
  After(kPause, [](ShardCheck& self) { self.Begin(NodeId{}); });
}

void ShardChecks::Run(ShardId shard, NodeId leader, Duration patience, ShardCheck::Done done) {
  std::shared_ptr<ShardCheck>& check = checks_[shard];
  if (!check || !check->running()) check = std::make_shared<ShardCheck>(*port_, gone_, shard);
  check->Join(leader, patience, std::move(done));
}

void ShardChecks::Cancel(ShardId shard) {
  if (const auto check = checks_.extract(shard)) check.mapped()->Cancel();
}

void ShardChecks::CancelAll() {
  for (const auto& [shard, check] : std::exchange(checks_, {})) check->Cancel();
}

}  // namespace decree::node
