#include "server/node/repair/repair_service.h"

#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "server/node/group/log_replay.h"

namespace decree::node {
namespace {

// Only finished repairs count. They prove that the data exists elsewhere.
constexpr std::size_t kMaxRecentRepairs = 3;
constexpr Duration kRepairRememberedFor = 60min;
constexpr std::uint64_t kRepairPollMs = 1000;

}  // namespace

// ---- events ----

void RepairService::OnDamage(store::Disk& disk, ReplicaKey key, const Error& error) {
  if (repairs_.contains(key)) return;
  const Instant now = env_.executor().Now();
  std::erase_if(recent_,
                [now](const auto& end) { return now - end.second > kRepairRememberedFor; });
  Log(LogLevel::kError,
      "replica " + ToString(key) +
          (error == Errc::kIo ? " has failed a read, and its files will be read again: "
                              : " is damaged, and needs a snapshot of another one: ") +
          error.ToString());
  const bool retires_disk = recent_.count(key) >= kMaxRecentRepairs;
  Repair& repair = repairs_.try_emplace(key, disk, key, error, retires_disk).first->second;
  CarryOut(repair, repair.controller.OnOpened());
}

bool RepairService::OnOpening(ReplicaKey key, const std::shared_ptr<store::Staging>& received) {
  bool may_install = true;
  std::erase_if(installing_, [](const Installing& entry) { return entry.copy.expired(); });
  for (Installing& entry : installing_) {
    if (entry.key != key) continue;
    if (entry.copy.lock() != received) {
      entry.overtaken = true;
    } else if (received) {
      may_install = !entry.overtaken;
    }
  }
  const auto found = repairs_.find(key);
  if (found == repairs_.end()) return may_install;
  Repair& repair = found->second;
  repair.scope.Cancel();
  repair.transfer.reset();
  repair.partial = {};
  repair.copy.reset();
  repair.controller.OnOpening();
  return may_install;
}

void RepairService::OnOpened(ReplicaKey key, bool replaced) {
  const auto found = repairs_.find(key);
  if (found == repairs_.end()) return;
  if (!replaced) {
    if (const auto host = hosts_.FindHost(key))
      host->damage().MarkDamaged(found->second.controller.damage());
    OnOpening(key, nullptr);  // the damage may have been reported during this opening
    return CarryOut(found->second, found->second.controller.OnOpened());
  }
  SOMETIMES(replica_repaired_in_place);
  repairs_.erase(found);
  recent_.emplace(key, env_.executor().Now());
  ++env_.times().repaired_replicas;
  Log(LogLevel::kInfo, "replica " + ToString(key) + " was repaired");
}

void RepairService::CancelAll(const store::Disk* disk) {
  std::erase_if(repairs_, [disk](const auto& repair) {
    return disk == nullptr || &repair.second.disk == disk;
  });
}

const Error* RepairService::DamageOf(ReplicaKey key) const {
  const auto found = repairs_.find(key);
  return found == repairs_.end() ? nullptr : &found->second.controller.damage();
}

const Error* RepairService::DamageOf(ShardId shard) const {
  const auto first = repairs_.lower_bound({shard, ReplicaId{}});
  return first != repairs_.end() && first->first.shard == shard ? DamageOf(first->first) : nullptr;
}

std::vector<rebalance::DamagedReplica> RepairService::Describe() const {
  std::vector<rebalance::DamagedReplica> damaged;
  damaged.reserve(repairs_.size());
  for (const auto& [key, repair] : repairs_)
    damaged.push_back({key, repair.disk.incarnation(), repair.controller.stuck_on()});
  return damaged;
}

// ---- actions ----

void RepairService::CarryOut(Repair& repair, const RepairController::Actions& actions) {
  for (const RepairAction& action : actions) CarryOut(repair, action);
}

void RepairService::CarryOut(Repair& repair, const RepairAction& action) {
  using enum RepairAction::Kind;
  const ReplicaKey key = repair.key;
  switch (action.kind) {
    case kWarn:
      return Log(LogLevel::kWarn, "the repair of replica " + ToString(key) +
                                      " failed and will be retried: " + action.error.ToString());
    case kHandOver:
      return hosts_.FindHost(key)->GiveUpLeadership();
    case kVerify:
      return hosts_.FindHost(key)->damage().Verify();
    case kClose:
      return hosts_.CloseHost(key);
    case kWait:
      repair.copy.reset();
      env_.executor().RunAt(
          env_.executor().Now() + action.pause,
          repair.scope.Guard([this, &repair] { CarryOut(repair, repair.controller.OnTimer()); }));
      return;
    case kPoll:
      return Poll(repair);
    case kReadLog:
      return ReadLog(repair);
    case kTransfer:
      return Transfer(repair, action.source);
    case kInstall:
      return Install(repair);
    case kReopen:
      return listener_.OnRepairPostponed(key);
    case kFailDisk:
      return listener_.OnReplicaFailed(repair.disk, key, action.error);
    case kEnd:
      Log(LogLevel::kInfo,
          "replica " + ToString(key) + " is readable again, and its checksums are correct");
      return Cancel(key);
  }
}

void RepairService::Install(Repair& repair) {
  DECREE_CHECK(repair.copy && !hosts_.FindHost(repair.key));
  if (env_.config().watch) env_.config().watch->RowsRepaired(repair.key);
  std::shared_ptr<store::Staging> copy = std::move(repair.copy);
  installing_.push_back({repair.key, copy});
  listener_.OnTransferReceived(repair.disk, repair.key, std::move(copy));
}

RepairController::Local RepairService::Observe(const Repair& repair) {
  const std::shared_ptr<ReplicaHost> host = hosts_.FindHost(repair.key);
  if (!host) return std::nullopt;
  RepairController::OpenReplica replica{host->damage().damaged(), host->damage().confirmed(),
                                        host->facts().applied, host->log().disk_trimmed()};
  if (env_.space_ledger(repair.disk)->Available(repair.disk) < host->rows().ApproximateBytes())
    replica.room =
        Error(Errc::kNoSpace, "disk " + repair.disk.path() + " has no room for a second copy");
  return replica;
}

RepairController::Members RepairService::MembersOf(ReplicaKey key) {
  RepairController::Members members;
  const std::shared_ptr<const ShardMap> map = env_.router().map();
  const ShardEntry* const shard = map ? map->Find(key.shard) : nullptr;
  if (shard == nullptr) return members;
  for (const ReplicaPlace& place : shard->replicas) {
    if (place.replica == key.replica) {
      members.self_votes = place.voter;
    } else {
      const bool relayed = static_cast<bool>(env_.RelayFor(place.node));
      members.others.push_back({{place.replica, place.node}, place.voter, relayed});
    }
  }
  return members;
}

void RepairService::Poll(Repair& repair) {
  const auto members = std::make_shared<RepairController::Members>(MembersOf(repair.key));
  const auto awaited = std::make_shared<std::size_t>(members->others.size() + 1);
  const auto on_answer = [this, &repair, members, awaited] {
    if (--*awaited > 0) return;
    CarryOut(repair, repair.controller.OnPolled(*members, Observe(repair), env_.executor().Now()));
  };
  for (RepairController::Peer& peer : members->others) {
    const StatusRequest request{{repair.key.shard, peer.member.id}};
    env_.Call(peer.member.node, Channel::kControl,
              MakeCall<Method::kReplicaStatus>(repair.key.shard, kRepairPollMs, request),
              repair.scope.Guard([&peer, on_answer](const RpcResponse& response) {
                auto status = DecodeResponse<Method::kReplicaStatus>(response);
                if (response.code == Errc::kOk && status) peer.status = *std::move(status);
                on_answer();
              }));
  }
  on_answer();
}

void RepairService::ReadLog(Repair& repair) {
  Executor* const executor = &env_.executor();
  const auto on_read = repair.scope.Guard([this, &repair](const Result<Slot>& lowest) {
    CarryOut(repair, repair.controller.OnLogRead(lowest));
  });
  const Task read =
      repair.scope.Guard([executor, on_read, log = &repair.disk.log(), key = repair.key] {
        const Result<consensus::Recovered> stored = log->Recover(key);
        const Result<Slot> lowest =
            stored ? Result<Slot>(LowestReplayStart(*stored)) : stored.error();
        executor->Post([done = on_read, lowest]() mutable { done(lowest); });
      });
  const auto on_flushed = repair.scope.Guard([this, &repair, read](const Status& status) {
    if (status) return repair.disk.RunInBackground(read);
    CarryOut(repair, repair.controller.OnLogRead(status.error()));
  });
  hosts_.CloseAndFlush(repair.disk, repair.key, on_flushed);
}

void RepairService::Transfer(Repair& repair, const RepairAction::Source& source) {
  DECREE_CHECK(!repair.transfer);
  repair.copy.reset();
  const TransferSource from{.member = source.member,
                            .here = true,
                            .chunks = source.retry,
                            .shard_bytes = source.bytes,
                            .at_least = source.at_least};
  const auto done = [this, &repair](Result<std::unique_ptr<store::Staging>> rows) {
    const Result<Slot> slot = rows ? Result<Slot>(repair.transfer->at_least()) : rows.error();
    repair.partial = std::exchange(repair.transfer, nullptr)->TakePartial();
    if (rows) repair.copy = *std::move(rows);
    CarryOut(repair, repair.controller.OnTransferred(slot, Observe(repair), env_.executor().Now()));
  };
  repair.transfer = std::make_unique<TransferClient>(
      env_, repair.disk, repair.key, from, std::exchange(repair.partial, {}),
      std::make_shared<SpacePromise>(env_.space_ledger(repair.disk)), done);
}

void RepairService::Log(LogLevel level, const std::string& text) const {
  if (env_.config().log) env_.config().log(level, text);
}

}  // namespace decree::node
