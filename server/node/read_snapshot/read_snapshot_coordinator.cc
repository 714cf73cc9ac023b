#include "server/node/read_snapshot/read_snapshot_coordinator.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/read_snapshots.h"

namespace decree::node {
namespace {

// A pause gives up after this, plus some times what the attempt before it took.
constexpr Duration kMinPauseLimit = 250ms;
constexpr int kPauseLimitPerAttempt = 4;
constexpr unsigned kQuickRetries = 2;  // each follows the leaders that the last one was told of
constexpr Duration kRetryPause = 50ms;
constexpr Duration kRestPollInterval = 1s;  // the writes may have stopped meanwhile
constexpr Duration kAnswerBeforeTimeout = 100ms;

SnapshotLease LeaseOf(const TakeReadSnapshot& request) {
  return {0, request.prefix, request.owner, request.ttl_ms, request.backup.has_value(), {}};
}

}  // namespace

void ReadSnapshotCoordinator::Take(ReplicaHost& host, ViewPinner& pinner, TakeReadSnapshot request,
                                   Duration timeout, RpcReply reply) {
  const std::shared_ptr<const ShardRanges> ranges = worker_.router().ranges();
  if (!ranges) return reply({Errc::kUnavailable, "this node has no shard map yet"});
  const ShardId shard = host.key().shard;
  const bool has_tag = NamesOneShard(request.prefix);
  Status valid = CheckLimits(request);
  const ShardRange range = RangeOf({shard, host.context().depth()}, ranges->roots());
  if (range.shard != shard || (has_tag ? !Owns(range, request.prefix) : shard != ShardId())) {
    valid = Error(Errc::kInvalidArgument, "the snapshot is not taken by shard " + ToString(shard));
  }
  if (valid) valid = node_.read_snapshots.Admit(LeaseOf(request));
  if (!valid) return reply(ResponseOf(valid.error()));
  if ((has_tag || range.depth == 0) && !request.backup) {
    return TakeOfOneShard(pinner, request, std::move(reply));
  }
  if (host.replica().role() != consensus::Role::kLeader) return reply(host.Redirect());
  const std::uint64_t call = request.call;
  if (!waiters_.contains(call) && waiters_.size() >= kMaxReadSnapshots) {
    return reply(ResponseOf(Error(Errc::kBusy, "too many snapshots are being taken; retry later")));
  }
  Waiter& waiter = waiters_[call];
  waiter.request = std::move(request);
  waiter.replies.push_back(std::move(reply));
  Executor& executor = worker_.executor();
  const Instant deadline =
      DeadlineAfter(executor.Now(), timeout - std::min(timeout / 4, kAnswerBeforeTimeout));
  waiter.deadline.Set(executor, deadline, [this, call] {
    Answer(call, Error(Errc::kUnavailable, "cannot take a snapshot in time: " + reason_));
  });
  if (std::exchange(active_, true)) return;
  reason_ = "a shard has not answered";
  BeginAttemptAt(executor.Now());
}

void ReadSnapshotCoordinator::TakeOfOneShard(ViewPinner& pinner, const TakeReadSnapshot& request,
                                             RpcReply reply) {
  auto pin = [this, &pinner, lease = LeaseOf(request)](RpcReply&& to) mutable {
    ReadSnapshotId id{worker_.executor().RandomWord() | 1,
                      lease.prefix,
                      ShardRanges(worker_.router().ranges()->roots()),
                      {}};
    id.ranges.Learn({pinner.context().key().shard, pinner.context().depth()});
    for (const ShardAtDepth shard : id.ranges.All()) id.SetHolder(shard.id, worker_.node());
    lease.number = id.number;
    lease.id = id.ToText();
    const Instant now = worker_.executor().Now();
    node_.read_snapshots.Pin(id.number, pinner.Pin(), nullptr, now);
    const Status kept = node_.read_snapshots.Keep(id.number, {lease}, now).front();
    on_pinned_();
    to(kept ? ResponseOf(id) : ResponseOf(kept.error()));
  };
  pinner.WhenReadable(request.prefix, std::move(pin), std::move(reply));
}

void ReadSnapshotCoordinator::BeginAttemptAt(Instant when) {
  next_attempt_.Set(worker_.executor(), when, [this] { BeginAttempt(Duration::zero()); });
}

void ReadSnapshotCoordinator::BeginAttempt(Duration pause_limit) {
  DECREE_CHECK(active_);
  std::vector<std::uint64_t> calls;
  std::vector<TakeReadSnapshot> requests;
  bool has_backup = false;  // a cut serves only one
  for (const auto& [call, waiter] : waiters_) {
    if (waiter.request.backup && std::exchange(has_backup, true)) continue;
    calls.push_back(call);
    requests.push_back(waiter.request);
  }
  active_ = !calls.empty();
  if (!active_) return;
  if (calls.size() > 1) SOMETIMES(snapshots_share_an_attempt);
  Executor& executor = worker_.executor();
  attempt_ = std::make_shared<ReadSnapshotAttempt>(executor, worker_.courier(), worker_.router(),
                                                   hints_, std::move(requests), pause_limit);
  attempt_->Start([this, calls, pause_limit,
                   began = executor.Now()](const ReadSnapshotAttempt::Outcome& outcome) {
    OnAttempt(calls, pause_limit != Duration::zero(), worker_.executor().Now() - began, outcome);
  });
}

// A pause directly follows an attempt that has heard from every leader. So none begins while a
// shard has no leader, or waits for a node that is silent.
void ReadSnapshotCoordinator::OnAttempt(const std::vector<std::uint64_t>& calls, bool paused,
                                        Duration took,
                                        const ReadSnapshotAttempt::Outcome& outcome) {
  const Instant now = worker_.executor().Now();
  if (paused) next_pause_at_ = now + std::max(kRestsPerPause * outcome.paused, outcome.rest);
  for (std::size_t i = 0; i < calls.size(); ++i) {
    const auto waiter = waiters_.find(calls[i]);
    if (waiter != waiters_.end()) waiter->second.paused += outcome.paused;
    if (outcome.status) Answer(calls[i], outcome.snapshots[i]);
  }
  if (outcome.status) {
    failures_ = failed_pauses_ = 0;
    return BeginAttemptAt(now);
  }
  reason_ = outcome.status.error().detail();
  if (paused && outcome.paused >= kMinPauseLimit) ++failed_pauses_;
  if (paused || outcome.status.error() != Errc::kConflict) {
    return BeginAttemptAt(++failures_ <= kQuickRetries ? now : now + kRetryPause);
  }
  failures_ = 0;
  if (now < next_pause_at_) {
    reason_ = "writes may be paused for only a twentieth of the time; use a longer timeout";
    return BeginAttemptAt(std::min(next_pause_at_, now + kRestPollInterval));
  }
  const Duration limit = kMinPauseLimit + kPauseLimitPerAttempt * took;
  BeginAttempt(std::min(limit * (1 << std::min(failed_pauses_, 3U)), kMaxSnapshotPause));
}

void ReadSnapshotCoordinator::Answer(std::uint64_t call, const Result<ReadSnapshotId>& snapshot) {
  const auto waiter = waiters_.find(call);
  if (waiter == waiters_.end()) {
    if (!snapshot) return;
    const auto unwanted = std::make_shared<const ReadSnapshotId>(*snapshot);
    worker_.router().Start(ReleaseSnapshotOperation(unwanted), nullptr);
    return;
  }
  const RpcResponse response = ResponseOf(snapshot, waiter->second.paused);
  const std::vector<RpcReply> replies = std::move(waiter->second.replies);
  waiters_.erase(waiter);
  for (const RpcReply& reply : replies) reply(response);
}

RpcResponse ReadSnapshotCoordinator::ResponseOf(const Result<ReadSnapshotId>& snapshot,
                                                Duration paused) const {
  TakenReadSnapshot taken{
      .paused_ms = static_cast<std::uint64_t>(std::chrono::ceil<milliseconds>(paused).count())};
  if (snapshot) {
    taken.id = snapshot->ToText();
  } else {
    taken.code = snapshot.error().code();
    taken.detail = snapshot.error().detail();
  }
  return {.served_by = worker_.node(), .map_version = worker_.map_version(), .body = Encode(taken)};
}

void ReadSnapshotCoordinator::Close() {
  next_attempt_.Cancel();
  if (attempt_) attempt_->Cancel();
  for (const auto& [call, waiter] : std::exchange(waiters_, {})) {
    for (const RpcReply& reply : waiter.replies)
      reply({Errc::kUnavailable, "this node is stopping"});
  }
}

}  // namespace decree::node
