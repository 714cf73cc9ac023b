#include "server/daemon/recover.h"

#include <optional>
#include <set>

#include "server/daemon/last_resort.h"
#include "server/daemon/settings.h"
#include "server/net/names.h"
#include "server/node/admin/admin_target.h"

namespace decree {
namespace {

constexpr char kWarning[] = R"(
WARNING. This is the last resort, for voters that are lost for good.
  * Writes that were acknowledged may be missing afterwards: those that this node had not heard of.
  * The lost nodes must never run again with their old data: they would go on without this one,
    and there would be two truths. Destroy that data first.
  * While a majority can still be started, start it instead: nothing is lost then.
  * Of several nodes that are left, each goes on with the shards of which it knows most: do the same
    on all of them, with the same flags and surveys, before any is started.
)";

constexpr char kNext[] = R"(
Done. Start this node as usual; it serves these shards alone. 'decree log' tells what was given up.
Then start new nodes with --join: each shard gets its copies again.
)";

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
      return Error(Errc::kInvalidArgument,
                   "'" + word + "' is no shard: say all, numbers, or placement");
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
      return Error(Errc::kInvalidArgument,
                   "'" + word + "' is no node: --" + which + " takes their numbers");
    }
    nodes.insert(*id);
  }
  if (!nodes.empty()) return nodes;
  return Error(Errc::kInvalidArgument,
               "which nodes are " + which + "? Name all of them with --" + which);
}

std::string NameOf(ShardId shard) {
  return shard == kPlacementShard ? "the placement group" : "shard " + ToString(shard);
}

// "shard 5 gives up node 2, node 3; it has slots up to 120, the last 2 of them uncertain"
std::string Describe(const node::LoneReplica& lone, NodeId self) {
  std::string lost;
  for (const consensus::Member& voter : lone.epoch.former.voters) {
    if (voter.id == lone.key.replica) continue;
    lost += (lost.empty() ? "" : ", ") + ("node " + ToString(voter.node));
    if (voter.node == self) lost += " (another replica here)";
  }
  std::string line = "  " + NameOf(lone.key.shard) + " gives up " + lost + "; it has slots up to " +
                     ToString(lone.epoch.last);
  if (lone.epoch.taken > 0) {
    line += ", the last " + std::to_string(lone.epoch.taken) + " of them uncertain";
  }
  return line + "\n";
}

std::string WhoIsMissing(const std::set<NodeId>& unheard) {
  std::string names;
  for (const NodeId node : unheard) names += (names.empty() ? "node " : ", node ") + ToString(node);
  return "no survey of " + names +
         ", which may have newer copies; nothing was changed.\nStop every node that is left and "
         "run "
         "this on each, with the same --recover, --lost and --left, and with --surveys FOLDER: a "
         "new one, "
         "which you carry from node to node. When it has all surveys, run it on each again.";
}

}  // namespace

RecoverOutcome Recover(const DaemonConfig& config) {
  const auto shards = ParseShards(config.recover);
  if (!shards) return Fail(2, shards.error().detail());
  const auto lost = ParseNodes(config.lost, "lost");
  if (!lost) return Fail(2, lost.error().detail());
  const auto left = ParseNodes(config.left, "left");
  if (!left) return Fail(2, left.error().detail());
  const auto recovery =
      RecoverAlone(config.server.dirs, {*lost, *shards, *left}, config.surveys, config.accept_loss);
  if (!recovery) return Fail(1, recovery.error().ToString());
  if (!recovery->unheard.empty()) return Fail(1, WhoIsMissing(recovery->unheard));
  if (recovery->lone.empty()) {
    return Fail(1,
                "none of these shards needs it here: they have a majority without the lost nodes, "
                "another node that is left goes on with them, or this one has no vote");
  }
  std::string text = "node " + ToString(recovery->node) + " of cluster " +
                     net::ClusterName(recovery->cluster) + ":\n";
  for (const node::LoneReplica& lone : recovery->lone) text += Describe(lone, recovery->node);
  text += kWarning;
  text += config.accept_loss ? kNext : "\nNothing was changed. With --accept-loss it is done.\n";
  return {0, std::move(text)};
}

}  // namespace decree
