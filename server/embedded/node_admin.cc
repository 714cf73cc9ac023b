#include "server/embedded/node_admin.h"

#include <algorithm>

#include "client/bulk/admin_call.h"
#include "kv/json/admin_moves.h"
#include "server/embedded/poll_until.h"

namespace decree {
namespace {

template <class Resource>
Result<Parsed<Resource>> GetResource(const Client& client, const std::string& resource,
                                     std::chrono::milliseconds timeout = kNodeAdminTimeout) {
  return bulk::CallAdmin<Resource>(client, "GET", resource, nullptr, timeout);
}

std::uint32_t Narrowed(std::uint64_t count) { return static_cast<std::uint32_t>(count); }

ShardInfo ToShardInfo(const admin::Shard& shard) {
  ShardInfo info{.id = shard.id.value, .keys = shard.keys, .bytes = shard.bytes};
  info.leader = shard.leader;
  for (const admin::Replica& replica : shard.replicas) {
    info.replicas.push_back({replica.node, replica.disk.value_or(0), replica.votes()});
  }
  return info;
}

ScheduledBackupInfo ToScheduledBackupInfo(const admin::LastBackup& backup) {
  ScheduledBackupInfo info{backup.location, {}, backup.error.value_or("")};
  if (backup.time) info.time.emplace(std::chrono::milliseconds(*backup.time));
  return info;
}

}  // namespace

Result<AdminReply> Administer(const Client& client, std::string_view method,
                              const std::string& target, const std::string& body,
                              std::chrono::milliseconds timeout) {
  auto reply = client.Admin(method, target, body, timeout);
  if (reply && reply->status >= 400) return bulk::ProblemToError(*reply);
  return reply;
}

Result<ClusterStatus> ReadClusterStatus(const Client& client) {
  const auto cluster = GetResource<admin::Cluster>(client, "cluster");
  if (!cluster) return cluster.error();
  const auto nodes = GetResource<admin::Nodes>(client, "nodes");
  if (!nodes) return nodes.error();
  const auto shards = GetResource<admin::Shards>(client, "shards");
  if (!shards) return shards.error();
  ClusterStatus status{.leader = cluster->leader,
                       .nodes_up = Narrowed(cluster->nodes_up),
                       .shards_healthy = Narrowed(cluster->shards_healthy),
                       .shards_under_replicated = Narrowed(cluster->shards_under_replicated),
                       .shards_leaderless = Narrowed(cluster->shards_leaderless),
                       .moves_active = Narrowed(cluster->moves_active)};
  for (const admin::Node& node : nodes->nodes) {
    status.nodes.push_back({node.id, node.name, node.zone, node.rpc, node.state,
                            Narrowed(node.replicas), Narrowed(node.leaders), node.bytes});
  }
  for (const admin::Shard& shard : shards->shards) status.shards.push_back(ToShardInfo(shard));
  if (cluster->backup) status.backup = ToScheduledBackupInfo(*cluster->backup);
  status.nodes_awaiting_restore = cluster->nodes_awaiting_restore;
  status.shards_unavailable = Narrowed(cluster->shards_unavailable);
  return status;
}

// A linearizable scan needs the leader of every shard. This prefix lets it read at most one row.
Status WaitForLeaders(const Client& client, std::chrono::milliseconds timeout) {
  return PollUntil(timeout, [&](std::chrono::milliseconds left) -> Status {
    const auto page = client.Scan(
        {.prefix = std::string(kMaxKeyBytes, '\xFF'), .read = {left, Consistency::kPerShard}});
    if (page) return {};
    if (!MayPass(page.error())) return page.error();
    return Error(Errc::kUnavailable,
                 "a shard has no leader; check that a majority of the nodes is running: " +
                     page.error().detail());
  });
}

Status WaitForMoveToEnd(const Client& client, std::uint64_t move,
                        std::chrono::milliseconds timeout) {
  const std::string id = std::to_string(move);
  return PollUntil(timeout, [&](std::chrono::milliseconds left) -> Status {
    const auto state = GetResource<admin::Move>(client, "moves/" + id, left);
    if (!state) return state.error();
    if (state->done()) return {};
    if (state->ended()) {
      return Error(Errc::kConflict,
                   "move " + id + " was rolled back: " + state->error.value_or(""));
    }
    return Error(Errc::kDeadlineExceeded, "move " + id + " is still at stage " + state->stage);
  });
}

}  // namespace decree
