// Finds out whether another process runs on a copy of a node's data directory. Two such processes
// would vote as the same replicas. Control executor only.
//
// The process at the node's registered address has precedence. If nothing answers there as that
// node, the address has changed; this needs neither a quorum nor any other node.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "server/node/common/node_rpc.h"
#include "server/node/control/control_context.h"

namespace decree::node {

class DuplicateCheck {
 public:
  // kLocked names the other process.
  using Done = std::function<void(Status)>;

  explicit DuplicateCheck(ControlContext& node) : node_(node) {}

  // Before a restarted node opens its replicas. Also offers the peers' shard maps to Control.
  // `done` is not called if the node stops first.
  void CheckSelf(Done done);
  // At the placement leader, before it accepts a report from a new address. This catches a copy
  // that started while the first process did not respond.
  void CheckReport(const rebalance::NodeRecord& registered, const std::string& claimed, Done done);
  // An address may lead back to this process, under any spelling.
  bool IsOwnProbe(const RpcRequest& request) const {
    return !nonce_.empty() && request.body == nonce_;
  }

 private:
  using Found = std::function<void(const GatherAnswer*)>;  // null: not that node

  std::string RegisteredAddress() const;
  void OnMap(const RpcResponse& response);
  void ProbeRegisteredAddress();
  void Probe(const rebalance::NodeRecord& record, std::string body, Found found);

  ControlContext& node_;
  Done done_;
  std::size_t pending_maps_ = 0;
  std::string nonce_;
};

}  // namespace decree::node
