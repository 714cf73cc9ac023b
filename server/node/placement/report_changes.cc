#include "server/node/placement/report_changes.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {

void MergeReplicas(std::vector<ReplicaReport>& list, const std::vector<ReplicaReport>& changed,
                   const std::vector<ReplicaKey>& removed) {
  const auto replace = [&list](const ReplicaReport& replica) {
    const auto known = std::ranges::lower_bound(list, replica.key, {}, &ReplicaReport::key);
    if (known == list.end() || known->key != replica.key) return false;
    *known = replica;
    return true;
  };
  // Replicas rarely come or go, and only then is the whole list copied.
  if (removed.empty() && std::ranges::all_of(changed, replace)) return;
  std::vector<ReplicaReport> merged;
  merged.reserve(list.size() + changed.size());
  // Of two equal keys, set_union takes the one from its first range.
  std::ranges::set_union(changed, list, std::back_inserter(merged), {}, &ReplicaReport::key,
                         &ReplicaReport::key);
  std::erase_if(merged, [&](const ReplicaReport& replica) {
    return std::ranges::binary_search(removed, replica.key);
  });
  list = std::move(merged);
}

ReportChanges ReportEncoder::Next(NodeReport report) {
  DECREE_CHECK(std::ranges::is_sorted(report.replicas, {}, &ReplicaReport::key));
  std::vector<ReplicaReport> replicas = std::exchange(report.replicas, {});
  ReportChanges changes{id_, std::exchange(started_, true) ? id_ : 0, report, {}};
  auto old = last_.replicas.begin();
  const auto end = last_.replicas.end();
  for (const ReplicaReport& replica : replicas) {
    for (; old != end && old->key < replica.key; ++old) changes.removed.push_back(old->key);
    const bool known = old != end && old->key == replica.key;
    if (!known || *old != replica) changes.report.replicas.push_back(replica);
    if (known) ++old;
  }
  for (; old != end; ++old) changes.removed.push_back(old->key);
  // An unchanged list keeps its id, so that losing such a report does no harm.
  if (!changes.removed.empty() || !changes.report.replicas.empty()) id_ += 2;
  changes.id = id_;
  last_ = std::move(report);
  last_.replicas = std::move(replicas);
  return changes;
}

Result<NodeReport> ReportDecoder::Expand(ReportChanges changes) {
  NodeReport& report = changes.report;
  if (!std::ranges::is_sorted(report.replicas, {}, &ReplicaReport::key) ||
      !std::ranges::is_sorted(changes.removed)) {
    return Error(Errc::kInvalidArgument, "the replicas of a report are out of order");
  }
  List& list = lists_[report.node.id];
  if (changes.base == 0) list = {};
  if (changes.base == list.id) {
    MergeReplicas(list.replicas, report.replicas, changes.removed);
    list.id = changes.id;
  }
  if (changes.id != list.id) {
    SOMETIMES(report_changes_missed);
    return Error(Errc::kConflict, "an earlier report is missing");
  }
  report.replicas = list.replicas;
  return std::move(report);
}

WireReport ToWire(const ReportChanges& changes, FormatLevel level) {
  WireReport report{changes, level, changes.report.latencies, changes.report.split};
  VitalsSection& vitals = *report.next->next;
  for (const ReplicaReport& replica : changes.report.replicas) {
    report.replica_splits.push_back(replica.split);
    report.next->storage.push_back(replica.storage);
    vitals.replicas.push_back(replica.vitals);
  }
  report.next->limits = changes.report.limits;
  vitals.node = changes.report.vitals;
  *vitals.next = {changes.report.health, {{changes.report.profile}}};
  const bool ephemeral = changes.report.ephemeral && level >= kFormatLevel8;
  *vitals.next->next->next = {changes.report.warnings, {{changes.report.backup, {ephemeral}}}};
  return report;
}

ReportChanges FromWire(WireReport report) {
  NodeReport& node = report.changes.report;
  node.latencies = std::move(report.latencies);
  node.split = std::move(report.split);
  node.limits = std::move(report.next->limits);
  report.next->storage.resize(node.replicas.size());
  VitalsSection& vitals = *report.next->next;
  node.vitals = std::move(vitals.node);
  node.health = std::move(vitals.next->health);
  node.profile = vitals.next->next->node;
  WarningSection& last = *vitals.next->next->next;
  node.warnings = std::move(last.warnings);
  if (!DECREE_BUG(BACKUP_FLAG_DROPPED)) node.backup = last.next->backup;
  node.ephemeral = *last.next->ephemeral;
  vitals.replicas.resize(node.replicas.size());
  report.replica_splits.resize(node.replicas.size());
  for (std::size_t i = 0; i < node.replicas.size(); ++i) {
    node.replicas[i].split = report.replica_splits[i];
    node.replicas[i].storage = report.next->storage[i];
    node.replicas[i].vitals = vitals.replicas[i];
  }
  return std::move(report.changes);
}

}  // namespace decree::node
