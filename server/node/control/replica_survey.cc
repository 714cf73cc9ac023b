#include "server/node/control/replica_survey.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace decree::node {

ReplicaSurvey::Changes ReplicaSurvey::Take(Worker& worker) {
  const Instant now = worker.executor().Now();
  const Duration elapsed = now - std::exchange(taken_at_, now);
  std::vector<ReplicaKey> keys = worker.TakeChanged();
  keys.insert(keys.end(), unsettled_.begin(), unsettled_.end());
  unsettled_.clear();
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  Changes changes;
  for (const ReplicaKey& key : keys) {
    const auto host = worker.Find(key);
    if (!host) {
      operations_.erase(key);
      changes.removed.push_back(key);
      continue;
    }
    const ReplicaReport& report = changes.changed.emplace_back(Describe(*host, elapsed));
    const bool alarms = std::ranges::max(report.limits) >= store::kQuotaAlarmPercent;
    if (report.ops_per_s > 0 || report.behind || alarms) unsettled_.push_back(key);
  }
  return changes;
}

ReplicaReport ReplicaSurvey::Describe(const ShardHost& host, Duration elapsed) {
  ReplicaReport report;
  report.key = host.key();
  report.disk = host.disk().incarnation();
  report.leader = host.leading();
  report.voter = host.replica().config().IsVoter(host.key().replica);
  report.behind = host.fetching();
  report.epoch = host.replica().config().epoch;
  report.applied = host.facts().applied;
  report.keys = host.facts().keys;
  report.bytes = host.facts().data_bytes;
  const store::SplitFacts& split = host.facts().split;
  if (split.range.IsAfterSplitOf(host.key().shard)) {
    report.split = {split.range.depth, split.sweep_from.has_value()};
  }
  if (host.facts().hides_foreign_rows())
    report.storage = {host.compacted_depth(), host.answer_bytes()};
  report.limits = host.MeasureLimits();
  report.remembered = {host.facts().sessions, host.facts().session_bytes, host.answer_bytes()};
  const std::uint64_t operations = host.operations();
  const auto known = operations_.try_emplace(host.key(), operations).first;
  // The count starts again when a replica is reopened.
  const std::uint64_t before = std::min(std::exchange(known->second, operations), operations);
  if (elapsed > Duration::zero()) {
    report.ops_per_s =
        static_cast<double>(operations - before) / std::chrono::duration<double>(elapsed).count();
  }
  // Only a busy shard splits for its load, and only then is the sample worth a look.
  constexpr double kMinOpsForHotTag = 100;
  report.split.hot_tag = report.leader && report.ops_per_s >= kMinOpsForHotTag && host.HasHotTag();
  return report;
}

}  // namespace decree::node
