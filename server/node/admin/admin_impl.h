// Inside of the administration service: one handler a route.
#pragma once

#include <boost/json/object.hpp>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/node/admin/admin_memory.h"
#include "server/node/admin/admin_service.h"
#include "server/node/admin/admin_target.h"
#include "server/node/admin/admin_view.h"
#include "server/node/admin/cluster_compaction.h"
#include "server/node/placement/shard_check.h"
#include "server/node/upgrade/format_upgrader.h"

namespace decree::node {

inline constexpr Duration kReportPoll = 50ms;  // whether a report has come that is waited for

AdminResponse AdminOk(const boost::json::value& body, std::uint32_t status = 200);
Status CheckLevel8(const rebalance::PlacementState& state);
inline Error NoPlacementLeader() {
  return {Errc::kUnavailable, "the placement group has no leader"};
}

// One request on its way to its answer.
struct AdminCall {
  AdminTarget target;
  std::string body;
  Duration patience{};  // an answer that takes time must come within it
  std::function<void(AdminResponse)> done;

  void Fail(const Error& error) const;
  // The same, of what may be asked of the next leader.
  void FailHere(const Error& error) const;
  // A decree was not accepted. If the leadership was lost first, the next leader is asked, unless
  // the outcome is unknown and a second time would not be the same.
  void FailAfter(const CommandResult& result, bool repeatable) const;
  Result<boost::json::object> Json() const;
};

// Of a request that lowers what the cluster survives.
struct RiskOptions {
  bool safe = true;      // refuse to end a quorum, or the tolerance of a zone's loss
  bool dry_run = false;  // only say what would remain
};
Result<RiskOptions> ReadRiskOptions(const AdminCall& call);
// Answers a dry run, or refuses a change whose `warning` is set. False: the change may be made.
bool AnswerInsteadOfChange(const AdminCall& call, RiskOptions options,
                           const admin::Accepted& answer);

struct AdminService::Impl {
  PlacementPort& port;
  PlacementLeader& leader;
  MoveDriver& mover;
  FormatUpgrader& upgrader;
  struct ShownPlan {
    std::uint64_t number = 0;
    std::vector<rebalance::StartMove> moves;
    std::vector<rebalance::PlannedTransfer> transfers;
  };
  AdminMemory memory{port};
  std::deque<ShownPlan> plans;  // the last ones
  ShardChecks checks{port, [&port = port, &leader = leader](const ReplicaPlace& place) {
                       return WhyGone(port, leader, place);
                     }};
  std::deque<std::shared_ptr<ClusterCompaction>> compactions = {};  // the last ones
  std::multiset<NodeId> entering_maintenance = {};  // proposed, and not applied yet

  // One that tells what nodes have reported waits until a new leader has heard them.
  void Run(void (Impl::*handler)(AdminCall&&), bool of_reports, AdminCall&& call);

  void GetCluster(AdminCall&& call);
  void GetNodes(AdminCall&& call);
  void GetShards(AdminCall&& call);
  void GetShard(AdminCall&& call);
  void GetPlacement(AdminCall&& call);
  void GetMoves(AdminCall&& call);
  void GetMove(AdminCall&& call);
  void GetDecrees(AdminCall&& call);
  void GetSettings(AdminCall&& call);
  void PostPlan(AdminCall&& call);
  void ExecutePlan(AdminCall&& call);
  void StopPlan(AdminCall&& call);
  static ShownPlan Remember(const rebalance::Plan& plan);
  void Execute(AdminCall&& call, const ShownPlan& plan);
  using Planned = std::function<void(AdminCall&&, ShownPlan, admin::Plan)>;
  void PlanInBackground(AdminCall&& call, Planned then);
  void OnceHeard(AdminCall&& call, Instant deadline, std::function<void(AdminCall&&)> then);

  void PostMove(AdminCall&& call);
  void CancelMove(AdminCall&& call);
  void PauseMove(AdminCall&& call);
  void PauseAllMoves(AdminCall&& call);
  admin::Move MoveOrItsId(MoveId id) const;
  void AwaitCancel(AdminCall&& call, MoveId move, Instant deadline);
  void ChangeNode(AdminCall&& call);
  void DrainNodes(AdminCall&& call);
  void Drain(AdminCall&& call, const std::set<NodeId>& nodes, admin::Accepted answer);
  Omittable<std::string> WhyDrainsWait() const;
  void Maintain(AdminCall&& call, NodeId node);
  void ProposeMaintenance(AdminCall&& call, NodeId node, std::uint64_t for_ms, RiskOptions options);
  void ChangeDisk(AdminCall&& call);
  void CheckStop(AdminCall&& call);
  void FinalizeUpgrade(AdminCall&& call);
  void PatchSettings(AdminCall&& call);
  void GetStore(AdminCall&& call);
  void ChangeStore(AdminCall&& call);
  void ChangeShutdown(AdminCall&& call);
  // `then` learns whether all live nodes have that version of the map.
  void AwaitMap(std::uint64_t version, Instant deadline, std::function<void(bool)> then);
  void GetTokens(AdminCall&& call);
  void PutToken(AdminCall&& call);
  void DeleteToken(AdminCall&& call);
  struct TokenAnswer {
    boost::json::object body;  // a token, or only its name
    std::uint32_t status = 200;
    std::string note;
  };
  void ChangeTokens(AdminCall&& call, rebalance::PlacementChange change, boost::json::object body,
                    bool repeatable);
  void AwaitNodes(AdminCall&& call, TokenAnswer answer, Instant deadline);
  std::vector<NodeId> WithOtherTokens() const;
  void TransferLeader(AdminCall&& call);
  void TransferBy(AdminCall&& call, Instant deadline);
  void TransferLater(AdminCall&& call, Instant deadline);
  void CheckShard(AdminCall&& call);
  void SplitShard(AdminCall&& call);
  void PostCompaction(AdminCall&& call);
  void GetCompaction(AdminCall&& call);
  ClusterCompaction& RunningCompaction();  // a new one if none runs

  AdminView View() const;
  NodeId LeaderOf(ShardId shard) const;
  // Why the shard could not switch to other members without `source`; empty: it could.
  std::string WhyNotWhole(const ShardEntry& entry, ReplicaId source) const;
  Result<NodeId> FindNode(const std::string& id) const;
  Result<ShardId> FindShard(const AdminTarget& target) const;
  Result<MoveId> FindMove(const AdminTarget& target) const;
  Result<rebalance::StartMove> ReadMove(const boost::json::object& fields) const;
  Result<rebalance::StartMove> Placed(rebalance::StartMove start) const;
  // Proposes the change; `answer` makes the body of a success. `repeatable`: as in FailAfter.
  void Propose(AdminCall&& call, rebalance::PlacementChange change,
               std::function<AdminResponse(const CommandResult&)> answer, bool repeatable = false);
};

}  // namespace decree::node
