// The placement leader's side of the format level: finds out what the nodes support, and raises the
// level on request (F3). Control executor only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "server/node/common/node_rpc.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

class FormatUpgrader {
 public:
  using Done = std::function<void(Result<FormatLevel>)>;

  explicit FormatUpgrader(PlacementPort& port) : port_(port) {}

  // A node reported in the form of level `used`. Tells it of a higher level of the cluster.
  void OnReport(NodeId node, FormatLevel used);
  // True if Finalize would raise the level, by what each member was last seen to support.
  bool UpgradeIsDue() const;
  // Raises the cluster to this node's newest level. kConflict: a member supports less, or the
  // members changed. kUnavailable: a member did not respond. Safe to repeat.
  void Finalize(Duration timeout, Done done);

 private:
  struct Support {
    FormatLevel newest = kFirstFormatLevel;
    Instant ask_at;
  };
  struct Attempt;
  using Step = std::function<void(Status)>;

  void Ask(NodeId node, RaiseFormat raise, Duration timeout, Done done);
  void AskAll(const Attempt& attempt, RaiseFormat raise, Step done);
  void Commit(const std::shared_ptr<const Attempt>& attempt);

  PlacementPort& port_;
  std::map<NodeId, Support> support_;
};

}  // namespace decree::node
