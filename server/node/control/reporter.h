// Tells the placement leader, again and again, how this node and its replicas are; brings back
// newer maps and tokens and the rate of moves, of which it opens the gates as far as foreground
// work allows, here and on the other nodes that a move concerns: rows go from a follower to a
// newcomer, and it is the leader whose requests are slow.
// Worker 0; collects from the other workers by posts.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "server/node/control/control_context.h"
#include "server/node/control/replica_survey.h"
#include "server/node/node_figures.h"
#include "server/node/node_rpc.h"
#include "server/node/placement/report_changes.h"
#include "server/node/snapshot/move_pace.h"

namespace decree::node {

class Reporter {
 public:
  explicit Reporter(ControlContext& node) : node_(&node) {}
  void Start();
  void Stop() { ++generation_; }
  const NodeFigures& figures() const { return figures_; }

 private:
  struct Collection;
  void Tick(std::uint64_t generation);
  void Collect(std::uint64_t generation);
  void Submit(std::uint64_t generation, NodeReport&& report);
  void SendChanges(const ReportChanges& changes);
  void Send(Method method, std::string body, RpcReply reply);
  void OnAnswer(const RpcResponse& response);
  NodeFigures Sum(const NodeReport& report) const;
  void Pace(const HostTimes& times);

  ControlContext* node_;
  std::uint64_t generation_ = 0;
  // Only that worker touches its element.
  std::map<const Worker*, ReplicaSurvey> surveys_;
  std::vector<ReplicaReport> replicas_;  // of all workers, in key order
  std::optional<ReportEncoder> encoder_;
  std::uint64_t move_rate_ = std::uint64_t{64} << 20;  // as the placement leader last said
  std::uint64_t moved_bytes_ = 0;                      // through all gates, so far
  bool moving_ = false;      // elsewhere, rows of a shard that it has a copy of
  double others_share_ = 1;  // what the others bear whom the moves here concern
  ClusterSpace cluster_space_;  // as the workers were last told
  MovePace pace_;
  HostTimes times_;  // of all workers since the start
  NodeFigures figures_;
  bool heard_ = false;  // a placement leader has answered, and knew this node for a member
};

}  // namespace decree::node
