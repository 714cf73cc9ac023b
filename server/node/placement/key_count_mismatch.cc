#include "server/node/placement/key_count_mismatch.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <vector>

#include "kv/base/check.h"

namespace decree::node {
namespace {

// "node 1" or "nodes 1, 2"
std::string NameNodes(const std::set<NodeId>& nodes) {
  DECREE_CHECK(!nodes.empty());
  std::string list;
  for (const NodeId node : nodes) list += (list.empty() ? "" : ", ") + ToString(node);
  return (nodes.size() == 1 ? "node " : "nodes ") + list;
}

// A match is not enough to trust a replica. After a split, all replicas take their count from the
// leader's rows, so a leader that has lost keys matches while a complete replica has too many rows.
std::string AdviseRecovery(const std::vector<CheckedReplica>& replicas) {
  std::uint64_t most_rows = 0;
  for (const CheckedReplica& replica : replicas) {
    if (!replica.count) {
      return "not every replica was counted, so replace none yet: start and upgrade all nodes, "
             "and run `decree check` again";
    }
    most_rows = std::max(most_rows, replica.count->rows);
  }
  std::set<NodeId> intact;
  std::set<NodeId> others;
  std::set<std::string> intact_digests;
  for (const CheckedReplica& replica : replicas) {
    const bool is_intact =
        replica.count && replica.count->matches() && replica.count->rows == most_rows;
    (is_intact ? intact : others).insert(replica.place.node);
    if (is_intact) intact_digests.insert(replica.digest);
  }
  if (intact_digests.size() != 1) {
    return "no replica is known to be intact: restore a backup into a new cluster, or import the "
           "data into one";
  }
  return "the replica is intact on " + NameNodes(intact) + ", so rebuild it on " +
         NameNodes(others) + ": pause writes, stop " + NameNodes(others) +
         ", move the shard's directory out of rows/ on each, and only then start them";
}

}  // namespace

std::optional<KeyCountMismatch> FindKeyCountMismatch(const CheckedShard& checked) {
  std::string numbers;
  for (const CheckedReplica& replica : checked.replicas) {
    if (!replica.count || replica.count->matches()) continue;
    numbers += (numbers.empty() ? "node " : ", node ") + ToString(replica.place.node) + " stores " +
               std::to_string(replica.count->rows) + " keys but counts " +
               std::to_string(replica.count->keys);
  }
  if (numbers.empty()) return std::nullopt;
  return KeyCountMismatch{
      std::string(kKeyCountMismatch) + numbers,
      AdviseRecovery(checked.replicas) + "; see \"Missing keys\" in OLD-RELEASES.md"};
}

}  // namespace decree::node
