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

Level3Report ToLevel3(const ReportChanges& changes, FormatLevel level) {
  Level3Report report{changes, level, changes.report.latencies, changes.report.split};
  for (const ReplicaReport& replica : changes.report.replicas) {
    report.replica_splits.push_back(replica.split);
    if (level >= kFormatLevel4) report.level4->storage.push_back(replica.storage);
    if (level >= kFormatLevel5) report.level4->level5->replicas.push_back(replica.vitals);
  }
  // The placement leader could not tell them from work that a split would spread.
  for (ReplicaReport& replica : report.changes.report.replicas) {
    if (level < kFormatLevel5 && replica.vitals)
      replica.ops_per_s -= replica.vitals->direct_reads_per_s;
  }
  if (level >= kFormatLevel4) report.level4->limits = changes.report.limits;
  if (level >= kFormatLevel5) report.level4->level5->node = changes.report.vitals;
  if (level >= kFormatLevel6)
    *report.level4->level5->level6 = {changes.report.health, {{changes.report.profile}}};
  if (level >= kFormatLevel7) {
    *report.level4->level5->level6->profile->level7 = {changes.report.warnings,
                                                       {changes.report.backup}};
  }
  return report;
}

ReportChanges FromLevel3(Level3Report report) {
  NodeReport& node = report.changes.report;
  node.latencies = std::move(report.latencies);
  node.split = std::move(report.split);
  node.limits = std::move(report.level4->limits);
  report.level4->storage.resize(node.replicas.size());
  Level5Report& level5 = *report.level4->level5;
  node.vitals = std::move(level5.node);
  node.health = std::move(level5.level6->health);
  node.profile = level5.level6->profile->node;
  Level7Report& level7 = *level5.level6->profile->level7;
  node.warnings = std::move(level7.warnings);
  if (!DECREE_BUG(BACKUP_FLAG_DROPPED)) node.backup = *level7.backup;
  level5.replicas.resize(node.replicas.size());
  report.replica_splits.resize(node.replicas.size());
  for (std::size_t i = 0; i < node.replicas.size(); ++i) {
    node.replicas[i].split = report.replica_splits[i];
    node.replicas[i].storage = report.level4->storage[i];
    node.replicas[i].vitals = level5.replicas[i];
  }
  return std::move(report.changes);
}

}  // namespace decree::node
