// Tells the placement leader, again and again, how this node and its replicas are; brings back
// newer maps and tokens and the rate limit of moves.
// Worker 0; collects from the other workers by posts.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kv/base/scope.h"
#include "server/node/common/node_figures.h"
#include "server/node/common/node_rpc.h"
#include "server/node/control/placement/placement_link.h"
#include "server/node/control/recovery/restore_guard.h"
#include "server/node/control/reporting/early_warnings.h"
#include "server/node/control/reporting/replica_survey.h"
#include "server/node/control/reporting/slow_disk_detector.h"
#include "server/node/control/reporting/vitals_meter.h"
#include "server/node/control/state/token_keeper.h"
#include "server/node/health/peer_monitor.h"
#include "server/node/placement/report_changes.h"

namespace decree::node {

class Reporter {
 public:
  // The placement leader found another process that runs as this node.
  using OnDuplicate = std::function<void(const std::string& reason)>;

  Reporter(ControlContext& node, Catalogs& catalogs, MapCache& maps, TokenKeeper& tokens,
           RestoreGuard& restores, PeerMonitor& peers, PlacementLink& link,
           OnDuplicate on_duplicate)
      : node_(&node),
        catalogs_(catalogs),
        maps_(maps),
        tokens_(tokens),
        restores_(restores),
        peers_(peers),
        link_(link),
        on_duplicate_(std::move(on_duplicate)) {}
  void Start();
  void Stop() { scope_.Cancel(); }
  // Tells the placement leader that the silence which follows is no fault.
  void AnnounceStop();
  bool heard() const { return heard_; }
  bool announces() const { return announces_; }
  const NodeFigures& figures() const { return figures_; }

 private:
  struct Collection;
  void Tick(Instant due);
  void Collect(Instant due);
  void Submit(NodeReport&& report);
  void SendChanges(const ReportChanges& changes);
  void OnAnswer(const RpcResponse& response);
  void Publish(const ClusterSpace& space);
  void OnRemoved();
  NodeFigures Sum(const NodeReport& report) const;
  NodeLatencies MeasureLatencies();                                   // after figures_ were set
  rebalance::NodeVitals MeasureVitals(const Collection& collection);  // likewise
  void AddHealth(Collection& collection);                             // after MeasureVitals
  rebalance::NodeProfile Profile();

  ControlContext* node_;
  const Catalogs& catalogs_;
  MapCache& maps_;
  TokenKeeper& tokens_;
  RestoreGuard& restores_;
  PeerMonitor& peers_;
  PlacementLink& link_;
  const OnDuplicate on_duplicate_;
  Scope scope_;
  // Only that worker touches its element.
  std::map<const Worker*, ReplicaSurvey> surveys_;
  std::vector<ReplicaReport> replicas_;  // of all workers, in key order
  std::optional<ReportEncoder> encoder_;
  ClusterSpace cluster_space_;  // as the workers were last told
  HostTimes times_;             // of all workers since the start
  NodeFigures figures_;
  std::map<Incarnation, SlowDiskDetector> slow_disks_;
  VitalsMeter vitals_;
  EarlyWarnings warnings_;
  std::uint64_t reports_ = 0;
  CpuLimit cpu_limit_;
  std::set<Incarnation> warned_disks_;
  unsigned unanswered_ = 0;  // reports in a row
  bool heard_ = false;       // a placement leader has answered, and knew this node for a member
  bool announces_ = false;
};

}  // namespace decree::node
