#include "server/node/control/reporting/replica_survey.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace decree::node {
namespace {

bool HasHotTag(const ReplicaContext& replica) {
  const LocalShard* shard = replica.env().local_shard(replica.key().shard);
  return shard != nullptr && shard->hot_tag().found();
}

}  // namespace

ReplicaSurvey::Changes ReplicaSurvey::Take(Worker& worker, const LocalShards& shards) {
  const Instant now = worker.executor().Now();
  const Duration elapsed = now - std::exchange(taken_at_, now);
  std::vector<ReplicaKey> keys = worker.replicas().TakeChanged();
  keys.insert(keys.end(), unsettled_.begin(), unsettled_.end());
  unsettled_.clear();
  AddReadDirectly(shards.all(), keys);
  AddNextInTurn(keys);
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  Changes changes;
  for (const ReplicaKey& key : keys) {
    const auto replica = worker.replicas().Find(key);
    if (!replica) {
      known_.erase(key);
      changes.removed.push_back(key);
      continue;
    }
    replica->TrimMemory();
    const ReplicaReport& report = changes.changed.emplace_back(Describe(*replica, elapsed));
    const bool alarms = std::ranges::max(report.limits) >= store::kQuotaAlarmPercent;
    const bool used = report.ops_per_s > 0 || report.vitals->writes_per_s > 0;
    if (used || report.behind || report.vitals->unconfirmed || alarms) unsettled_.push_back(key);
  }
  return changes;
}

// Reads on the calling thread reach no worker, so only their counters show them.
void ReplicaSurvey::AddReadDirectly(std::span<const LocalShard> shards,
                                    std::vector<ReplicaKey>& keys) {
  std::uint64_t total = 0;
  for (const LocalShard& shard : shards) total += shard.direct_reads();
  if (std::exchange(direct_reads_, total) == total) return;
  for (const auto& [key, known] : known_) {
    const std::size_t index = key.shard.value;
    if (index < shards.size() && shards[index].direct_reads() != known.direct_reads)
      keys.push_back(key);
  }
}

// Flushes and compactions change the size of a replica without an event.
void ReplicaSurvey::AddNextInTurn(std::vector<ReplicaKey>& keys) {
  constexpr std::size_t kPerReport = 8;
  auto next = known_.upper_bound(last_in_turn_);
  for (std::size_t left = std::min(kPerReport, known_.size()); left > 0; --left, ++next) {
    if (next == known_.end()) next = known_.begin();
    next->second.measured_bytes.reset();
    keys.push_back(last_in_turn_ = next->first);
  }
}

void ReplicaSurvey::MeasureVitals(ReplicaHost& host, Known& known) {
  rebalance::ReplicaVitals& vitals = known.vitals;
  vitals.unconfirmed = vitals.unconfirmed && !host.replica().leader();
  vitals.fetch_error = host.receiver().LastingFailure();
  // Measuring takes the database's mutex, so a busy replica does it only after a notable change.
  const std::uint64_t bytes = host.facts().data_bytes;
  const std::uint64_t before = known.measured_bytes.value_or(0);
  if (host.closed() ||
      (known.measured_bytes && std::max(bytes, before) - std::min(bytes, before) <= before / 16))
    return;
  known.measured_bytes = bytes;
  const std::uint64_t total = host.rows().ApproximateBytes();
  vitals.unflushed_bytes = std::min(total, host.rows().UnflushedBytes());
  vitals.file_bytes = total - vitals.unflushed_bytes;
}

ReplicaReport ReplicaSurvey::Describe(ShardReplica& replica, Duration elapsed) {
  ReplicaHost& host = replica.host();
  const ShardUsage usage = replica.MeasureUsage();
  ReplicaReport report;
  report.key = host.key();
  report.disk = host.disk().incarnation();
  report.leader = host.leading();
  report.voter = host.replica().config().IsVoter(host.key().replica);
  report.behind = host.receiver().NeedsTransfer();
  report.epoch = host.replica().config().epoch;
  report.applied = host.facts().applied;
  report.keys = host.facts().keys;
  report.bytes = host.facts().data_bytes;
  const store::SplitFacts& split = host.facts().split;
  if (split.range.IsAfterSplitOf(host.key().shard)) {
    report.split = {split.range.depth, split.sweep_from.has_value()};
  }
  if (host.facts().hides_foreign_rows())
    report.storage = {usage.compacted_depth, usage.answer_bytes};
  report.limits = usage.limits;
  report.remembered = {host.facts().sessions, host.facts().session_bytes, usage.answer_bytes};
  const std::uint64_t operations = usage.operations;
  const Known first{operations, host.applied_writes(), usage.local_reads, usage.direct_reads};
  Known& known = known_.try_emplace(host.key(), first).first->second;
  MeasureVitals(host, known);
  const auto rate = [elapsed](std::uint64_t& last, std::uint64_t count) {
    // The count starts again when a replica is reopened.
    const auto added = static_cast<double>(count - std::min(std::exchange(last, count), count));
    return elapsed > Duration::zero() ? added / std::chrono::duration<double>(elapsed).count() : 0;
  };
  report.ops_per_s = rate(known.operations, operations);
  known.vitals.writes_per_s = rate(known.writes, host.applied_writes());
  known.vitals.local_reads_per_s =
      std::min(rate(known.local_reads, usage.local_reads), report.ops_per_s);
  known.vitals.direct_reads_per_s =
      std::min(rate(known.direct_reads, usage.direct_reads), report.ops_per_s);
  report.vitals = known.vitals;
  // Only a busy shard splits for its load, and only then is the sample worth a look.
  constexpr double kMinOpsForHotTag = 100;
  // A split cannot be undone, so a replica assumes a hot tag until it could have found one.
  constexpr std::uint64_t kOperationsToDetect = 4096;
  report.split.hot_tag = report.ops_per_s >= kMinOpsForHotTag &&
                         (HasHotTag(host.context()) || operations < kOperationsToDetect);
  return report;
}

}  // namespace decree::node
