#include "server/embedded/node_admin.h"

#include <algorithm>
#include <boost/json.hpp>

#include "client/bulk/admin_json.h"
#include "server/embedded/poll_until.h"

namespace decree {
namespace {

namespace json = boost::json;

using bulk::ArrayField;
using bulk::FieldOf;
using bulk::NumberField;
using bulk::TextField;

Result<json::value> GetAdminJson(const Client& client, const std::string& resource,
                                 std::chrono::milliseconds timeout = kNodeAdminTimeout) {
  return bulk::CallAdmin(client, "GET", resource, nullptr, timeout);
}

ShardInfo ToShardInfo(const json::value& shard) {
  ShardInfo info{.id = NumberField(shard, "id"),
                 .keys = NumberField<std::uint64_t>(shard, "keys"),
                 .bytes = NumberField<std::uint64_t>(shard, "bytes")};
  if (const std::uint32_t leader = NumberField(shard, "leader")) info.leader = leader;
  for (const json::value& replica : ArrayField(shard, "replicas")) {
    info.replicas.push_back({NumberField(replica, "node"), NumberField(replica, "disk"),
                             TextField(replica, "role") == "voter"});
  }
  return info;
}

std::optional<ScheduledBackupInfo> ToScheduledBackupInfo(const json::value* backup) {
  if (backup == nullptr || !backup->is_object()) return std::nullopt;
  ScheduledBackupInfo info{TextField(*backup, "location"), {}, TextField(*backup, "error")};
  if (const auto time_ms = NumberField<std::int64_t>(*backup, "time"))
    info.time.emplace(std::chrono::milliseconds(time_ms));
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
  const Result<json::value> cluster = GetAdminJson(client, "cluster");
  if (!cluster) return cluster.error();
  const Result<json::value> nodes = GetAdminJson(client, "nodes");
  if (!nodes) return nodes.error();
  const Result<json::value> shards = GetAdminJson(client, "shards");
  if (!shards) return shards.error();
  ClusterStatus status{.leader = NumberField(*cluster, "leader"),
                       .nodes_up = NumberField(*cluster, "nodes_up"),
                       .shards_healthy = NumberField(*cluster, "shards_healthy"),
                       .shards_under_replicated = NumberField(*cluster, "shards_under_replicated"),
                       .shards_leaderless = NumberField(*cluster, "shards_leaderless"),
                       .moves_active = NumberField(*cluster, "moves_active")};
  for (const json::value& node : ArrayField(*nodes, "nodes")) {
    status.nodes.push_back(
        {NumberField(node, "id"), TextField(node, "name"), TextField(node, "zone"),
         TextField(node, "rpc"), TextField(node, "state"), NumberField(node, "replicas"),
         NumberField(node, "leaders"), NumberField<std::uint64_t>(node, "bytes")});
  }
  for (const json::value& shard : ArrayField(*shards, "shards"))
    status.shards.push_back(ToShardInfo(shard));
  status.backup = ToScheduledBackupInfo(FieldOf(*cluster, "backup"));
  for (const json::value& node : ArrayField(*cluster, "nodes_awaiting_restore")) {
    boost::system::error_code ignored;
    status.nodes_awaiting_restore.push_back(node.to_number<std::uint32_t>(ignored));
  }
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
    const Result<json::value> state = GetAdminJson(client, "moves/" + id, left);
    if (!state) return state.error();
    const std::string stage = TextField(*state, "stage");
    if (stage == "done") return {};
    if (stage == "rolled_back")
      return Error(Errc::kConflict,
                   "move " + id + " was rolled back: " + TextField(*state, "error"));
    return Error(Errc::kDeadlineExceeded, "move " + id + " is still at stage " + stage);
  });
}

}  // namespace decree
