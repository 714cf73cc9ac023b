// Tells the placement leader, again and again, how this node and its replicas are; brings back
// newer maps and tokens and the rate limit of moves.
// Worker 0; collects from the other workers by posts.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "server/node/common/node_figures.h"
#include "server/node/common/node_rpc.h"
#include "server/node/control/control_context.h"
#include "server/node/control/replica_survey.h"
#include "server/node/control/slow_disk_detector.h"
#include "server/node/placement/report_changes.h"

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
  NodeLatencies MeasureLatencies();  // after figures_ were set

  ControlContext* node_;
  std::uint64_t generation_ = 0;
  // Only that worker touches its element.
  std::map<const Worker*, ReplicaSurvey> surveys_;
  std::vector<ReplicaReport> replicas_;  // of all workers, in key order
  std::optional<ReportEncoder> encoder_;
  ClusterSpace cluster_space_;  // as the workers were last told
  HostTimes times_;  // of all workers since the start
  NodeFigures figures_;
  std::map<Incarnation, SlowDiskDetector> slow_disks_;
  std::set<Incarnation> warned_disks_;
  bool heard_ = false;  // a placement leader has answered, and knew this node for a member
};

}  // namespace decree::node
