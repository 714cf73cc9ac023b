#include "server/node/placement/repeated_copies.h"

#include <string>
#include <utility>

namespace decree::node {

void RepeatedCopies::OnReport(const NodeReport& report, Instant now) {
  std::erase_if(fetches_,
                [now](const auto& item) { return now - item.second.seen_at >= kForgetAfter; });
  for (const ReplicaReport& replica : report.replicas) {
    if (replica.voter && replica.behind) {
      const Fetch first{report.node.id, replica.applied, now};
      Fetch& fetch = fetches_.try_emplace(replica.key, first).first->second;
      // Between two copies it searches for the log, which takes longer than a report interval.
      if (!std::exchange(fetch.running, true) && fetch.applied < replica.applied) ++fetch.copies;
      fetch.applied = replica.applied;
      fetch.seen_at = now;
      continue;
    }
    auto item = fetches_.lower_bound({replica.key.shard, ReplicaId{}});
    while (item != fetches_.end() && item->first.shard == replica.key.shard) {
      auto& [key, fetch] = *item;
      if (replica.leader) fetch.goal = std::exchange(fetch.leader_applied, replica.applied);
      if (key == replica.key) {
        fetch.running = false;
        fetch.seen_at = now;
      }
      const bool caught_up = key == replica.key && fetch.goal && replica.applied >= fetch.goal;
      item = caught_up ? fetches_.erase(item) : std::next(item);
    }
  }
}

void RepeatedCopies::AddAlarms(ReplicaFindings& findings, Instant now) const {
  for (const auto& [key, fetch] : fetches_) {
    if (fetch.copies == 1 || now - fetch.seen_at >= kForgetAfter) continue;
    findings.alarms.push_back(
        {"copy_repeated", fetch.node, key.shard,
         "the replica on node " + ToString(fetch.node) + " needed copy " +
             std::to_string(fetch.copies) +
             " because no replica has retained the log since the previous copy; if "
             "this goes on, move the replica to a faster disk or node"});
  }
}

}  // namespace decree::node
