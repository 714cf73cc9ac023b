// The administration interface's JSON: replicated state and the leader's volatile knowledge in, the
// objects of openapi.yaml out. Pure. Times are milliseconds since 1970; absent values are null.
#pragma once

#include <boost/json/fwd.hpp>
#include <string>
#include <string_view>

#include "kv/api/rpc.h"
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
  mutable std::optional<rebalance::ClusterView> cached_cluster = {};
};

// A shard's number, or "placement".
boost::json::value ShardNumber(ShardId shard);
// Moves without progress, and copies that differed from the others, unless their shard has moved
// well since: what a log line alone would say.
boost::json::array AlarmsJson(const AdminView& view);
ClusterCounts CountCluster(const AdminView& view);
boost::json::object ClusterJson(const AdminView& view);
boost::json::object NodesJson(const AdminView& view);
boost::json::object ShardsJson(const AdminView& view);
boost::json::object ShardJson(const AdminView& view, ShardId shard);
// All moves under way, and of those that have ended the last `ended`.
boost::json::object MovesJson(const AdminView& view, std::size_t ended);
boost::json::object MoveJson(const AdminView& view, const rebalance::MoveRecord& move);
boost::json::object DecreesJson(const rebalance::PlacementState& state, std::uint64_t from,
                                std::size_t limit, std::int64_t clock_offset_ms = 0);
boost::json::object SettingsJson(const rebalance::PlacementState& state);
// The change that a PATCH body asks for; the reason if a field is unknown or malformed.
Result<rebalance::PlacementChange> ReadSettings(const boost::json::object& patch,
                                                const rebalance::PlacementState& state);
boost::json::object PlanJson(const rebalance::PlacementState& state, std::uint64_t id,
                             const rebalance::Plan& plan);  // any thread
void AddClusterToPlanJson(const AdminView& view, boost::json::object& plan);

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
