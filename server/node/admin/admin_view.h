// Makes the resources of the admin API from the replicated state and the leader's volatile
// knowledge. Pure. Times are milliseconds since 1970.
#pragma once

#include <boost/json/fwd.hpp>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/json/admin_cluster.h"
#include "kv/json/admin_moves.h"
#include "rebalance/planner/planner.h"
#include "server/node/common/node_figures.h"
#include "server/node/placement/move_driver.h"
#include "server/node/placement/placement_leader.h"

namespace decree::node {

// What the pages are drawn from. All outlive the view.
struct AdminView {
  const rebalance::PlacementState& state;
  const PlacementLeader& leader;
  const MoveDriver& mover;
  NodeId self;
  WallMs now = 0;  // replicated time
  ReplicaFindings findings = {};
  std::int64_t clock_offset_ms = 0;
  ClockReport clocks = {.cluster = {.from_majority = false}};
  BackupStatus backup = {};

  // Made on first use, because most pages need none.
  const rebalance::ClusterView& cluster() const {
    if (!cached_cluster) cached_cluster = leader.View();
    return *cached_cluster;
  }
  mutable std::optional<rebalance::ClusterView> cached_cluster;
  mutable std::optional<std::map<ShardId, ShardId>> cached_parents;  // see HealthOf
};

// ---- the verdict on the cluster's health, which every interface shows (admin_health.cc) ----
struct ShardHealth {
  NodeId leader;
  bool led = false;        // now, or so recently that the next leader may not have reported yet
  bool available = false;  // its usable voters are a majority
  bool has_voters = false;
  bool has_replicas = false;  // counting those without a vote
};
ShardHealth HealthOf(const AdminView& view, ShardId shard);
std::vector<ShardId> UnavailableShards(const AdminView& view);
ClusterCounts CountCluster(const AdminView& view);
// Risks and unfinished work that need no alarm.
std::vector<std::string> FindWarnings(const AdminView& view, const ClusterCounts& counts);
// The most urgent first.
std::vector<admin::Alarm> FindAlarms(const AdminView& view);

// ---- resources ----
admin::Cluster ClusterOf(const AdminView& view);
admin::Nodes NodesOf(const AdminView& view);
admin::Shards ShardsOf(const AdminView& view);
admin::Shard ShardResource(const AdminView& view, ShardId shard);
// All moves under way, and of those that have ended the last `ended`.
admin::Moves MovesOf(const AdminView& view, std::size_t ended);
admin::Move MoveResource(const AdminView& view, const rebalance::MoveRecord& move);
admin::Decrees DecreesOf(const rebalance::PlacementState& state, std::uint64_t from,
                         std::size_t limit, std::int64_t clock_offset_ms = 0);
admin::Settings SettingsOf(const rebalance::PlacementState& state);
admin::Restore RestoreOf(const rebalance::StoreRecord& store);
// The change that a PATCH body asks for; the reason if a field is unknown or malformed.
Result<rebalance::PlacementChange> ReadSettings(const boost::json::object& patch,
                                                const rebalance::PlacementState& state);
admin::Plan PlanResource(const rebalance::PlacementState& state, std::uint64_t id,
                         const rebalance::Plan& plan);  // any thread
void AddClusterToPlan(const AdminView& view, admin::Plan& plan);

// As AdminProblem(code, detail) of admin_service.h, for what no Errc stands for.
struct Problem {
  std::uint32_t status;
  std::string_view title;
  std::string_view code;
  bool retryable = false;
  bool unknown = false;  // whether anything was done
};
AdminResponse AdminProblem(const Problem& problem, std::string_view detail);

// An offending value for an error detail: its JSON text, truncated if long.
std::string JsonExcerpt(const boost::json::value& value);

}  // namespace decree::node
