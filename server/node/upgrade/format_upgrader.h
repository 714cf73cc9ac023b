// The placement leader's side of the format level: finds out what the nodes support, and raises the
// level, on request or by itself (F3, U4). Control executor only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "server/node/common/node_rpc.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

class FormatUpgrader {
 public:
  using Done = std::function<void(Result<FormatLevel>)>;

  explicit FormatUpgrader(PlacementPort& port) : port_(port) {}

  // With the leadership, and before any other proposal. `founded_now`: this run has founded the
  // cluster, so its level was asked for, to let older nodes join.
  void Start(bool founded_now);
  void Stop();

  // A node reported in the form of level `used`. Tells it of a higher level of the cluster.
  void OnReport(NodeId node, FormatLevel used);
  // True if Finalize would raise the level, by what each member was last seen to support.
  bool UpgradeIsDue() const;
  // Raises the cluster to this node's newest level. kConflict: a member supports less, or the
  // members changed. kUnavailable: a member did not respond. Safe to repeat.
  void Finalize(Duration timeout, Done done);

 private:
  struct Support {
    FormatLevel newest = 0;  // unknown
    Instant ask_at;
  };
  struct Attempt;
  using Step = std::function<void(Status)>;

  void RaisePlacement();
  void FinalizeIfDue();
  void FinalizeByItself();
  void Ask(NodeId node, RaiseFormat raise, Duration timeout, Done done);
  void AskAll(const Attempt& attempt, RaiseFormat raise, Step done);
  void Commit(const std::shared_ptr<const Attempt>& attempt);

  PlacementPort& port_;
  std::map<NodeId, Support> support_;
  std::optional<Instant> due_since_;
  bool raising_ = false;     // a proposal of RaisePlacement is under way
  bool finalizing_ = false;  // by itself
};

}  // namespace decree::node
