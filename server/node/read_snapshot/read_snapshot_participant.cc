#include "server/node/read_snapshot/read_snapshot_participant.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>
#include <vector>

#include "kv/api/split.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

using Kind = ReadSnapshotStep::Kind;

constexpr std::uint64_t kRenewalTimeoutMs = 2000;

Duration LimitOf(const ReadSnapshotStep& step) {
  return milliseconds(std::min<std::uint64_t>(step.limit_ms, kMaxSnapshotPause / 1ms));
}

StepAnswer AnswerOf(const RpcResponse& response) {
  StepAnswer answer{response.code, response.detail, response.leader, RangeInRefusal(response)};
  if (response.code == Errc::kOk) answer.stamp = *Decode<store::ShardStamp>(response.body);
  return answer;
}

}  // namespace

// One step at all the replicas that it names. Only RunAt and what it calls run on other workers.
class ReadSnapshotParticipant::Round : public std::enable_shared_from_this<Round> {
 public:
  using Done = std::function<void(ReadSnapshotStepResult)>;

  Round(WorkerEnv& home, const ShardTable<ViewPinner>& pinners, ReadSnapshotStep step, Done done)
      : home_(home),
        pinners_(pinners),
        step_(std::move(step)),
        result_{std::vector(step_.shards.size(), StepAnswer{.detail = "it did not get ready"})},
        missing_(step_.shards.size()),
        done_(std::move(done)) {}

  // The caller must call Finish at the step's limit.
  void Start() {
    std::map<std::size_t, std::vector<std::size_t>> by_worker;
    for (std::size_t i = 0; i < step_.shards.size(); ++i) {
      by_worker[home_.IndexOfWorker(step_.shards[i].shard)].push_back(i);
    }
    for (auto& [index, targets] : by_worker) {
      home_.worker(index).executor().Post(
          [self = shared_from_this(), targets = std::move(targets)] {
            for (const std::size_t target : targets) self->RunAt(target);
          });
    }
  }

  void Finish() {
    if (!ended_.exchange(true)) std::exchange(done_, nullptr)(std::move(result_));
  }

 private:
  void RunAt(std::size_t index) {
    RpcReply reply = [self = shared_from_this(), index](const RpcResponse& response) {
      self->home_.executor().Post(
          [self, index, answer = AnswerOf(response)] { self->OnAnswer(index, answer); });
    };
    const StepTarget& target = step_.shards[index];
    const auto found = pinners_.FindFor({target.shard, target.depth}, reply);
    if (!found) return;
    ViewPinner& pinner = *found;
    ViewPinner::Then then = [self = shared_from_this(), &pinner](RpcReply&& to) {
      self->OnReady(pinner, to);
    };
    switch (step_.kind) {
      case Kind::kPin:
        return pinner.WhenTimeIsCurrent(std::move(then), std::move(reply));
      case Kind::kDrain:
        return pinner.Drain(std::move(then), std::move(reply));
      case Kind::kFreezeAndPin:
        return pinner.Freeze(std::move(then), std::move(reply));
      case Kind::kPinFollower:
        return pinner.WhenApplied(target.slot, std::move(then), std::move(reply));
      default:
        DECREE_CHECK(step_.kind == Kind::kConfirm);
        return pinner.Confirm(std::move(then), std::move(reply));
    }
  }

  void OnReady(const ViewPinner& pinner, const RpcReply& reply) {
    if (step_.kind != Kind::kDrain && step_.kind != Kind::kConfirm && !ended_) {
      auto cut = step_.with_cuts ? pinner.TakeCut() : nullptr;
      home_.resources().read_snapshots.Pin(step_.attempt, pinner.Pin(), std::move(cut),
                                           pinner.context().Now());
    }
    reply({.body = Encode(pinner.Stamp())});
  }

  void OnAnswer(std::size_t index, const StepAnswer& answer) {
    if (ended_) return;
    result_.answers[index] = answer;
    // The attempt has failed, so writes should not wait for the other shards.
    const bool pauses = step_.kind == Kind::kDrain || step_.kind == Kind::kFreezeAndPin;
    if (--missing_ == 0 || (pauses && answer.code != Errc::kOk)) Finish();
  }

  WorkerEnv& home_;
  const ShardTable<ViewPinner>& pinners_;
  const ReadSnapshotStep step_;
  ReadSnapshotStepResult result_;
  std::size_t missing_;
  Done done_;
  std::atomic<bool> ended_{false};
};

void ReadSnapshotParticipant::Handle(const ReadSnapshotStep& step, RpcReply reply) {
  if (worker_.closed()) return reply({Errc::kUnavailable, "this node is stopping"});
  if (step.kind == Kind::kDrain) return Drain(step, std::move(reply));
  if (step.kind == Kind::kKeep) return Keep(step, reply);
  if (step.kind == Kind::kList) return List(step, reply);
  if (step.kind != Kind::kRenew) return StartRound(step, std::move(reply));
  for (const SnapshotLease& lease : step.leases) {
    node_.read_snapshots.Renew(lease.number, worker_.executor().Now());
  }
  reply({.body = Encode(ReadSnapshotStepResult())});
}

void ReadSnapshotParticipant::StartRound(const ReadSnapshotStep& step, RpcReply reply) {
  Executor& executor = worker_.executor();
  const auto timer = std::make_shared<TimerId>();
  auto done = scope_.Guard([this, kind = step.kind, attempt = step.attempt, timer,
                            reply = std::move(reply)](const ReadSnapshotStepResult& result) {
    worker_.executor().Cancel(*timer);
    if (kind == Kind::kConfirm) EndPause(attempt);
    ScheduleMaintenance();
    reply({.body = Encode(result)});
  });
  const auto round = std::make_shared<Round>(worker_, pinners_, step, std::move(done));
  *timer = executor.RunAt(executor.Now() + LimitOf(step), [round] { round->Finish(); });
  round->Start();
}

void ReadSnapshotParticipant::Drain(const ReadSnapshotStep& step, RpcReply reply) {
  const Instant now = worker_.executor().Now();
  if (pause_ || now < next_pause_at_) {
    const Duration rest = pause_ ? kRestsPerPause * (now - pause_->began) : next_pause_at_ - now;
    const StepAnswer refusal{Errc::kBusy, "its leader has just paused writes for another snapshot"};
    return reply(
        {.body = Encode(ReadSnapshotStepResult{std::vector(step.shards.size(), refusal),
                                               static_cast<std::uint64_t>(rest / 1ms) + 1})});
  }
  pause_ = {step.attempt, now};
  pause_timer_.Set(worker_.executor(), now + LimitOf(step), [this, attempt = step.attempt] {
    SOMETIMES(snapshot_pause_timed_out);
    EndPause(attempt);
  });
  StartRound(step, std::move(reply));
}

void ReadSnapshotParticipant::EndPause(std::uint64_t attempt) {
  if (!pause_ || pause_->attempt != attempt) return;
  const Instant now = worker_.executor().Now();
  const Duration length = now - pause_->began;
  pause_.reset();
  pause_timer_.Cancel();
  // It is longer only if the whole process was suspended.
  next_pause_at_ = now + kRestsPerPause * std::min(length, kMaxSnapshotPause);
  node_.read_snapshots.CountPause(length);
  for (std::size_t index = 0; index < worker_.workers(); ++index) {
    worker_.worker(index).executor().Post(
        [&pinners = pinners_, index] { pinners.ForEach(index, &ViewPinner::Resume); });
  }
}

void ReadSnapshotParticipant::Keep(const ReadSnapshotStep& step, const RpcReply& reply) {
  EndPause(step.attempt);
  ReadSnapshotStepResult result;
  const Instant now = worker_.executor().Now();
  std::vector<SnapshotLease> leases = step.leases;
  for (std::size_t i = 0; i < std::min(leases.size(), step.ids.size()); ++i) {
    leases[i].id = step.ids[i];
  }
  for (const Status& kept : node_.read_snapshots.Keep(step.attempt, leases, now)) {
    result.answers.push_back(kept ? StepAnswer{Errc::kOk}
                                  : StepAnswer{kept.error().code(), kept.error().detail()});
  }
  reply({.body = Encode(result)});
}

void ReadSnapshotParticipant::List(const ReadSnapshotStep& step, const RpcReply& reply) {
  std::optional<ShardId> shard;
  if (!step.shards.empty()) shard = step.shards.front().shard;
  std::vector<HeldSnapshot> held = node_.read_snapshots.List(shard, worker_.executor().Now());
  const auto& name_of = node_.config.snapshot_owner_name;
  for (HeldSnapshot& snapshot : held) {
    if (name_of && snapshot.lease.owner != 0) snapshot.owner_name = name_of(snapshot.lease.owner);
  }
  reply({.body = Encode(held)});
}

void ReadSnapshotParticipant::ScheduleMaintenance() {
  if (worker_.closed() || std::exchange(maintaining_, true)) return;
  Executor& executor = worker_.executor();
  executor.RunAt(executor.Now() + ReadSnapshotTable::kMaintenanceInterval,
                 scope_.Guard([this] { Maintain(); }));
}

void ReadSnapshotParticipant::Maintain() {
  maintaining_ = false;
  std::map<NodeId, std::vector<SnapshotLease>> renewals;
  for (const SnapshotLease& used : node_.read_snapshots.Maintain(worker_.executor().Now())) {
    for (const NodeId holder : used.holders) {
      if (holder != worker_.node()) renewals[holder].push_back({.number = used.number});
    }
  }
  for (auto& [holder, leases] : renewals) {
    const ReadSnapshotStep renew{.kind = Kind::kRenew, .leases = std::move(leases)};
    worker_.courier().Call(holder,
                           MakeCall<Method::kReadSnapshotStep>({}, kRenewalTimeoutMs, renew),
                           [](const RpcResponse&) {});
  }
  if (!node_.read_snapshots.empty()) ScheduleMaintenance();
}

void ReadSnapshotParticipant::Close() {
  scope_.Cancel();
  pause_timer_.Cancel();
}

}  // namespace decree::node
