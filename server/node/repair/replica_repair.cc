#include "server/node/repair/replica_repair.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::node {
namespace {

// The first pause lets the leadership and the lease go, and a report name the damage.
constexpr Duration kFirstRepairPause = 1s;
constexpr Duration kLongestRepairPause = 10s;
constexpr Duration kRepairFailsFor = 30s;  // until the replica should be rebuilt elsewhere
constexpr std::uint64_t kRepairPollMs = 1000;
constexpr unsigned kPollsOfPrecedence = 4;
constexpr unsigned kFetchesWhileClosed = 3;

}  // namespace

ReplicaRepair::ReplicaRepair(WorkerEnv& worker, HostTable& hosts, RepairListener& listener,
                             store::Disk& disk, ReplicaKey key, Error damage, bool retires_disk,
                             Task on_whole)
    : worker_(worker),
      hosts_(hosts),
      listener_(listener),
      disk_(disk),
      key_(key),
      damage_(std::move(damage)),
      retires_disk_(retires_disk),
      on_whole_(std::move(on_whole)),
      confirmed_(damage_ != Errc::kIo) {}

void ReplicaRepair::Suspend() {
  scope_.Cancel();
  fetch_.reset();
  partial_ = {};
}

void ReplicaRepair::Resume() {
  PollAfter(std::min(kFirstRepairPause * ((polls_ + 3) / 4), kLongestRepairPause));
}

void ReplicaRepair::PollAfter(Duration pause) {
  DECREE_CHECK(!fetch_);
  Executor& executor = worker_.executor();
  executor.RunAt(executor.Now() + pause, scope_.Guard([this] { PollMembers(); }));
}

// By the map, because the replica's own list of members is among its rows.
void ReplicaRepair::PollMembers() {
  ++polls_;
  poll_ = {};
  const auto map = worker_.router().map();
  const ShardEntry* const shard = map ? map->Find(key_.shard) : nullptr;
  if (shard == nullptr) return OnPolled();
  for (const ReplicaPlace& place : shard->replicas) {
    poll_.voters += place.voter ? 1 : 0;
    if (place.replica == key_.replica) continue;
    ++poll_.awaited;
    const StatusRequest status{{key_.shard, place.replica}};
    worker_.Call(place.node, Channel::kControl,
                 MakeCall<Method::kReplicaStatus>(key_.shard, kRepairPollMs, status),
                 scope_.Guard([this, place](const RpcResponse& response) {
                   OnStatus(place, response);
                   OnPolled();
                 }));
  }
  OnPolled();
}

void ReplicaRepair::OnStatus(const ReplicaPlace& place, const RpcResponse& response) {
  const auto status = DecodeResponse<Method::kReplicaStatus>(response);
  // One that is far behind can neither vote nor serve a snapshot that would be accepted.
  const bool current =
      response.code == Errc::kOk && status && status->has_snapshot && status->chosen >= applied_;
  const bool good = current && status->problem.empty();
  // Of two damaged replicas the lower id goes first, so that they do not close together.
  const bool stays =
      good || (current && (place.replica > key_.replica || polls_ > kPollsOfPrecedence));
  if (place.voter && stays) ++poll_.other_votes;
  if (place.voter && !stays) poll_.all_vote = false;
  if (!good) return;
  shard_bytes_ = std::max(shard_bytes_, status->data_bytes);
  poll_.applied = std::max(poll_.applied, status->applied);
  poll_.good.insert(status->leader ? poll_.good.end() : poll_.good.begin(),
                    {place.replica, place.node});
  if (const auto host = hosts_.FindHost(key_); host && place.voter) host->GiveUpLeadership();
}

void ReplicaRepair::OnPolled() {
  DECREE_CHECK(poll_.awaited > 0);
  if (--poll_.awaited > 0) return;
  if (!poll_.has_quorum()) stuck_on_ = Errc::kOk;
  const auto host = hosts_.FindHost(key_);
  if (host && !host->damage().damaged()) return Task(on_whole_)();
  if (!confirmed_ && polls_ == 1) return Resume();  // a moment later, the error may have passed
  if (!ConfirmDamage(host.get())) return host ? Resume() : listener_.OnRepairPostponed(key_);
  if (retires_disk_) {
    return listener_.OnReplicaFailed(
        disk_, key_,
        {damage_.code(), "a replica was damaged again after each repair: " + damage_.detail()});
  }
  if (host) {
    applied_ = std::max(applied_, host->facts().applied);
    if (polls_ == 1) return Resume();
    if (!MayClose(*host)) {
      host->damage().Verify();
      return Resume();
    }
  }
  if (poll_.good.empty()) return listener_.OnRepairPostponed(key_);
  hosts_.CloseHost(key_);
  ReadLog(poll_.good.at(failed_fetches_ % poll_.good.size()));
}

// A replica that the error has stopped is opened again, which repeats the read.
bool ReplicaRepair::ConfirmDamage(ReplicaHost* host) {
  if (confirmed_) return true;
  confirmed_ =
      host != nullptr ? host->damage().confirmed() : std::exchange(reopened_to_confirm_, true);
  if (!confirmed_ && host != nullptr) host->damage().Verify();
  return confirmed_;
}

bool ReplicaRepair::MayClose(const ReplicaHost& host) {
  if (poll_.good.empty()) return false;
  if (worker_.space_ledger(disk_)->Available(disk_) < host.rows().ApproximateBytes()) {
    OnFailure({Errc::kNoSpace, "disk " + disk_.path() + " has no room for a second copy"});
    return false;
  }
  if (stuck_on_ == Errc::kNoSpace) stuck_on_ = Errc::kOk;
  if (poll_.has_quorum() || DECREE_BUG(REPAIR_IGNORES_QUORUM)) return true;
  // A sole voter stops its shard in any case. Its learner can learn nothing more after that.
  return poll_.all_vote && poll_.applied >= host.replica().chosen();
}

void ReplicaRepair::OnFailure(const Error& error) {
  const LogSink& log = worker_.config().log;
  if (std::exchange(logged_failure_, error.code()) != error.code() && log) {
    log(LogLevel::kWarn, "the repair of replica " + ToString(key_) +
                             " failed and will be retried: " + error.ToString());
  }
  const Instant now = worker_.executor().Now();
  failing_since_ = std::min(failing_since_, now);
  const bool lasts = error == Errc::kNoSpace || now - failing_since_ >= kRepairFailsFor;
  stuck_on_ = lasts && poll_.has_quorum() ? error.code() : Errc::kOk;
}

// The snapshot must hold every slot that the replica has known to be chosen. The log has dropped
// some of them, and its votes for others may predate an earlier snapshot.
void ReplicaRepair::ReadLog(const consensus::Member& source) {
  Executor* const executor = &worker_.executor();
  const auto on_read = scope_.Guard([this, source](const Result<Slot>& chosen) {
    if (!chosen && chosen.error() == Errc::kBusy) return Resume();
    if (!chosen) return listener_.OnReplicaFailed(disk_, key_, chosen.error());
    Fetch(source, DECREE_BUG(REPAIR_TAKES_OLD_SNAPSHOT) ? Slot{} : std::max(*chosen, applied_));
  });
  const Task read = scope_.Guard([executor, on_read, log = &disk_.log(), key = key_] {
    const Result<consensus::Recovered> known = log->Recover(key);
    const Result<Slot> chosen =
        known ? Result<Slot>(std::max(known->trimmed, known->watermark)) : known.error();
    executor->Post([done = on_read, chosen]() mutable { done(chosen); });
  });
  const auto on_flushed = scope_.Guard([this, read](const Status& status) {
    status ? disk_.RunInBackground(read) : listener_.OnReplicaFailed(disk_, key_, status.error());
  });
  disk_.log().Append(key_, {}, [executor, on_flushed](const Status& status) {
    executor->Post([done = on_flushed, status]() mutable { done(status); });
  });
}

void ReplicaRepair::Fetch(const consensus::Member& source, Slot at_least) {
  DECREE_CHECK(!fetch_ && !hosts_.FindHost(key_));
  const TransferClient::Source from{.member = source,
                                    .here = true,
                                    .chunks = failed_fetches_ > 0,
                                    .shard_bytes = shard_bytes_,
                                    .at_least = at_least};
  fetch_ = std::make_unique<TransferClient>(
      worker_, disk_, key_, from, std::exchange(partial_, {}),
      std::make_shared<SpacePromise>(worker_.space_ledger(disk_)),
      [this](Result<std::unique_ptr<store::Staging>> rows) { OnFetched(std::move(rows)); });
}

void ReplicaRepair::OnFetched(Result<std::unique_ptr<store::Staging>> rows) {
  partial_ = std::exchange(fetch_, nullptr)->TakePartial();
  if (rows) return listener_.OnTransferReceived(disk_, key_, *std::move(rows));
  OnFailure(rows.error());
  // Below level 6 no report can ask for a replacement, except that of a failed disk.
  if (stuck_on_ != Errc::kOk && worker_.format_level() < kFormatLevel6)
    return listener_.OnReplicaFailed(disk_, key_, damage_);
  // The source may be behind because it has no quorum without this replica.
  const bool reopens =
      ++failed_fetches_ % kFetchesWhileClosed == 0 || rows.error() == Errc::kNoSpace;
  reopens ? listener_.OnRepairPostponed(key_) : PollAfter(kFirstRepairPause);
}

}  // namespace decree::node
