// The tokens of the cluster (rebalance::SetToken) as this node last heard of them: for its doors,
// and on its disks, so that they count when it comes back, whoever else is there. Worker 0 only.
#pragma once

#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

class TokenKeeper {
 public:
  TokenKeeper(ControlContext& node, Catalogs& catalogs) : node_(&node), catalogs_(&catalogs) {}

  // Tells the doors what the disks have, or what this node was told when it joined.
  void Start(rebalance::TokenList told);
  void Offer(rebalance::TokenList told);  // taken if it is newer
  // Advances only after the disks have the list: a revoked token must not return with a restart.
  const rebalance::TokensVersion& version() const { return saved_version_; }
  const rebalance::TokenList& known() const { return known_; }

 private:
  void Save();
  void TellDoors() const;

  ControlContext* node_;
  Catalogs* catalogs_;
  rebalance::TokenList known_;
  rebalance::TokensVersion saved_version_;
  std::size_t unfinished_saves_ = 0;
};

}  // namespace decree::node
