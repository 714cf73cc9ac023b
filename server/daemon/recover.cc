#include "server/daemon/recover.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <set>

#include "kv/base/cluster_name.h"
#include "kv/base/shell_word.h"
#include "server/daemon/last_resort.h"
#include "server/daemon/settings.h"
#include "server/net/offline_salvage.h"
#include "server/node/admin/admin_target.h"

namespace decree {
namespace {

constexpr char kWarning[] = R"(
WARNING. Unsafe recovery is only for voters that are permanently lost.
  * First save what survives, with the nodes running: 'decree backup --partial DIR' or
    'decree export --stale FILE'.
  * Acknowledged writes that this node did not receive will be lost.
  * Atomicity may be lost: a recent transaction may be applied in some shards and not in others.
  * The lost nodes must never run again with their old data: they would form a second, diverging
    cluster (split brain). Destroy that data first.
  * If a quorum can still be started, start it instead. That loses no data.
  * If several nodes survive, each recovers the shards for which it has the newest replica. Run this
    command on all of them, with the same flags and --surveys reports, before starting any.
)";

constexpr char kNext[] = R"(
Done. Start this node as usual; it is now the only voter of these shards. 'decree log' lists the
dropped voters. Then start new nodes with --join to restore each shard's replicas.
)";

constexpr char kNextWithoutShards[] =
    "\nDone. Start this node as usual; it then releases the locks.\n";

constexpr char kUnchanged[] =
    "\nNothing was changed. Add --accept-loss to perform the recovery.\n";

RecoverOutcome Fail(int exit_code, const std::string& why) {
  return {exit_code, "decreed: recover: " + why + "\n"};
}

template <class Id>
std::optional<Id> ParseId(const std::string& word) {
  const auto number = node::ParseNumber(word);
  if (!number || *number >= kPlacementShard.value) return std::nullopt;
  return Id{static_cast<std::uint32_t>(*number)};
}

// "all", or numbers and "placement".
Result<std::optional<std::set<ShardId>>> ParseShards(const std::string& text) {
  if (text == "all") return std::optional<std::set<ShardId>>();
  std::set<ShardId> shards;
  for (const std::string& word : SplitList(text)) {
    if (word == "placement") {
      shards.insert(kPlacementShard);
      continue;
    }
    const auto id = ParseId<ShardId>(word);
    if (!id) {
      return Error(
          Errc::kInvalidArgument,
          "'" + word + "' is not a shard: --recover takes 'all', or shard numbers and 'placement'");
    }
    shards.insert(*id);
  }
  return std::optional(std::move(shards));
}

Result<std::set<NodeId>> ParseNodes(const std::string& text, const std::string& which) {
  std::set<NodeId> nodes;
  for (const std::string& word : SplitList(text)) {
    const auto id = ParseId<NodeId>(word);
    if (!id || !*id) {
      return Error(Errc::kInvalidArgument, "'" + word + "' is not a node ID: --" + which +
                                               " takes comma-separated node numbers");
    }
    nodes.insert(*id);
  }
  if (!nodes.empty()) return nodes;
  return Error(Errc::kInvalidArgument, "list all nodes that are " + which + " with --" + which);
}

std::string NameOf(ShardId shard) {
  return shard == kPlacementShard ? "the placement group" : "shard " + ToString(shard);
}

// "shard 5 drops its voters on node 2, node 3; it has slots up to 120"
std::string Describe(const node::LoneReplica& lone, NodeId self) {
  if (lone.source) {
    return "  " + NameOf(lone.key.shard) + " is rebuilt from a replica of " +
           NameOf(lone.source->shard) + " that is older than their split; it has slots up to " +
           ToString(lone.epoch.last) + "\n";
  }
  std::string lost;
  for (const consensus::Member& voter : lone.epoch.former.voters) {
    if (voter.id == lone.key.replica) continue;
    lost += (lost.empty() ? "" : ", ") + ("node " + ToString(voter.node));
    if (voter.node == self) lost += " (another replica on this node)";
  }
  std::string line = "  " + NameOf(lone.key.shard) + " drops its voters on " + lost +
                     "; it has slots up to " + ToString(lone.epoch.last);
  if (lone.epoch.taken > 0) {
    line += ", the last " + std::to_string(lone.epoch.taken) + " of them not known to be committed";
  }
  return line + "\n";
}

// A line for each key.
std::string DescribeLocks(const std::vector<node::HeldLocks>& locks) {
  if (locks.empty()) return {};
  std::string text =
      "\nUnfinished transactions lock these keys. After the start, each is committed if its home "
      "shard\nstill has the decision, and aborted otherwise. A rebuilt shard may abort in either "
      "case.\nCheck their values.\n";
  for (const node::HeldLocks& held : locks) {
    for (const std::string& key : held.keys) {
      text += "  " + key + " in " + NameOf(held.shard) + "; home: " + NameOf(held.home) +
              (held.orphaned ? ", which has no surviving replica\n" : "\n");
    }
  }
  return text;
}

std::string DescribeMissing(const std::vector<ShardId>& shards) {
  if (shards.empty()) return {};
  std::string names;
  for (const ShardId shard : shards) names += (names.empty() ? "" : ", ") + ToString(shard);
  return "\nThese shards have no surviving replica and cannot be recovered: " + names +
         "\nAn older copy of their keys may exist, which a recovered cluster deletes. Before the "
         "recovery,\nrun 'decree backup --partial DIR' or copy the data directories.\n"
         "With --recover all, a replica from before a split rebuilds both halves.\n";
}

std::string WhoIsMissing(const std::set<NodeId>& unheard) {
  std::string names;
  for (const NodeId node : unheard) names += (names.empty() ? "node " : ", node ") + ToString(node);
  return "missing the replica report (survey) of " + names +
         ", which may have newer replicas; nothing was changed.\n"
         "Stop every surviving node and run this command on each, with the same --recover, --lost "
         "and --left.\n"
         "Pass a new directory as --surveys and copy it from node to node.\n"
         "Once it holds every node's report, run the command on each node again.";
}

RecoverOutcome DescribeOutcome(const node::SalvageOutcome& salvage, bool accept_loss) {
  if (!salvage.found_damage) {
    return {1, "decreed: recover: nothing to recover on this node: no selected shard is damaged\n" +
                   salvage.report};
  }
  return {0, salvage.report + (accept_loss ? "Done. Start this node as usual.\n" : kUnchanged)};
}

}  // namespace

std::string WarnOfOtherOwners(const std::vector<std::string>& dirs) {
  std::string text;
  for (const std::string& dir : dirs) {
    struct stat status = {};
    if (::stat(dir.c_str(), &status) != 0 || status.st_uid == ::geteuid()) continue;
    const std::string owner = std::to_string(status.st_uid) + ":" + std::to_string(status.st_gid);
    text += "decreed: warning: " + dir + " belongs to another user, who may be unable to read " +
            "the files that this command creates. Before starting the node, run: chown -R " +
            owner + " " + ShellPath(dir + "/") + "\n";
  }
  return text;
}

RecoverOutcome Recover(const DaemonConfig& config) {
  const auto shards = ParseShards(config.recover);
  if (!shards) return Fail(2, shards.error().detail());
  const auto lost = ParseNodes(config.lost, "lost");
  if (!lost && !config.lost.empty()) return Fail(2, lost.error().detail());
  const auto left = ParseNodes(config.left, "left");
  if (!left && !config.left.empty()) return Fail(2, left.error().detail());
  const auto salvage = SalvageDirectories(config.server.dirs, {config.accept_loss, *shards});
  if (!salvage) return Fail(1, salvage.error().ToString());
  if (salvage->found_damage || (!salvage->has_peers && !lost)) {
    return DescribeOutcome(*salvage, config.accept_loss);
  }
  if (!lost || !left) return Fail(2, (lost ? left : lost).error().detail());
  const auto recovery =
      RecoverAlone(config.server.dirs, {*lost, *shards, *left}, config.surveys, config.accept_loss);
  if (!recovery) return Fail(1, recovery.error().ToString());
  if (!recovery->unheard.empty()) return Fail(1, WhoIsMissing(recovery->unheard));
  const bool orphans = std::ranges::any_of(recovery->locks, &node::HeldLocks::orphaned);
  const std::string findings = DescribeMissing(recovery->missing) + DescribeLocks(recovery->locks);
  if (recovery->lone.empty() && !orphans) {
    return Fail(1,
                "nothing to recover on this node: each selected shard still has a quorum, is "
                "recovered by another surviving node, or has no replica here" +
                    (findings.empty() ? "" : "\n" + findings));
  }
  std::string text =
      "node " + ToString(recovery->node) + " of cluster " + ClusterName(recovery->cluster) + ":\n";
  for (const node::LoneReplica& lone : recovery->lone) text += Describe(lone, recovery->node);
  text += findings;
  text += kWarning;
  const char* const next = recovery->lone.empty() ? kNextWithoutShards : kNext;
  text += config.accept_loss ? next : kUnchanged;
  return {0, std::move(text)};
}

}  // namespace decree
