// Stops a node that has founded a cluster by mistake: it has lost its data and was started without
// --join, while its former peers still *claim* its address. Control executor only.
//
// A claim counts only while the new cluster has one node, is ten minutes old at most and has not
// restarted. So no stray node can stop an established cluster. With --bootstrap-expect, the
// operator has asked for a new cluster, and no claim counts. The same holds after --init.
#pragma once

#include <functional>
#include <optional>

#include "server/node/control/startup/boot.h"
#include "server/node/control/state/map_cache.h"

namespace decree::node {

// The removed first node whose address the placement leader still claims; null if there is none.
const rebalance::NodeRecord* FindLostFirstNode(const rebalance::PlacementState& state, WallMs now);

class FounderGuard {
 public:
  FounderGuard(ControlContext& node, Catalogs& catalogs, const MapCache& maps)
      : node_(node), catalogs_(catalogs), maps_(maps) {}

  // kWrongCluster: a claim has stopped an earlier run.
  Status Start(const BootResult& boot);
  // If the claim counts, saves it and calls `stop`.
  void OnClaimed(ClusterId by, std::function<void(const Error&)> stop);

 private:
  ControlContext& node_;
  Catalogs& catalogs_;
  const MapCache& maps_;
  std::optional<Instant> claimable_until_;
};

}  // namespace decree::node
