// Finds out whether another process runs on a copy of a node's data directory. Two such processes
// would vote as the same replicas. Control executor only.
//
// The process at the node's registered address has precedence. If nothing answers there as that
// node, the address has changed; this needs neither a quorum nor any other node.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <utility>

#include "server/node/common/node_rpc.h"
#include "server/node/control/state/map_cache.h"

namespace decree::node {

class DuplicateCheck {
 public:
  // kLocked names the other process.
  using Done = std::function<void(Status)>;

  DuplicateCheck(ControlContext& node, const Catalogs& catalogs, MapCache& maps)
      : node_(node), catalogs_(catalogs), maps_(maps) {}

  // Before a restarted node opens its replicas. Also offers the peers' shard maps to the cache.
  // `done` is not called if the node stops first.
  void CheckSelf(Done done);
  // At the placement leader, before it accepts a report from a new address. This catches a copy
  // that started while the first process did not respond.
  void CheckReport(const rebalance::NodeRecord& registered, const std::string& claimed, Done done);
  // The placement leader has refused this process. False: that was known already.
  bool MarkDuplicate() { return !std::exchange(duplicate_, true); }
  // A duplicate must not answer as the node. Nor may a process answer its own probe: an address may
  // lead back to it, under any spelling.
  bool RefusesProbe(const RpcRequest& request) const {
    return duplicate_ || (!nonce_.empty() && request.body == nonce_);
  }

 private:
  using Found = std::function<void(const GatherAnswer*)>;  // null: not that node

  void OnMap(const RpcResponse& response);
  void ProbeRegisteredAddress();
  void Probe(const rebalance::NodeRecord& record, std::string body, Found found);

  ControlContext& node_;
  const Catalogs& catalogs_;
  MapCache& maps_;
  Done done_;
  std::size_t pending_maps_ = 0;
  std::string nonce_;
  bool duplicate_ = false;
};

}  // namespace decree::node
