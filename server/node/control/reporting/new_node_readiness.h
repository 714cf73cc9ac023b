// A node that has joined is not ready until the cluster could lose another node as before, so that
// a rollout with empty disks halts. Its disks remember that, because it may restart meanwhile.
// Worker 0.
#pragma once

#include "server/node/control/reporting/strict_readiness.h"
#include "server/node/control/state/catalogs.h"

namespace decree::node {

class NewNodeReadiness {
 public:
  NewNodeReadiness(ControlContext& node, Catalogs& catalogs, const MapCache& maps,
                   PlacementLink& link)
      : node_(node), catalogs_(catalogs), check_(node, maps, link, ReadinessScope::kNewNode) {}

  void Start(bool has_just_joined);
  bool is_new() const { return is_new_; }
  // After its first success, the node is new no longer.
  void Check(StrictReadiness::Done done);

 private:
  void CheckLater(Duration delay);
  void Save();

  ControlContext& node_;
  Catalogs& catalogs_;
  StrictReadiness check_;
  bool is_new_ = false;
};

}  // namespace decree::node
