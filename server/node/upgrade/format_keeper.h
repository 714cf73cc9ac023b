// This node's side of the format level: raises its data directories, and tells its workers and its
// transport which level the cluster has reached. Control executor only.
#pragma once

#include <functional>

#include "server/node/common/node_rpc.h"
#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"
#include "server/node/upgrade/startup_raise.h"

namespace decree::node {

class FormatKeeper {
 public:
  FormatKeeper(ControlContext& node, Catalogs& catalogs) : node_(node), catalogs_(catalogs) {}

  // The disks have recorded these. Neither level falls.
  void Use(NodeLevels levels);
  // Answers Method::kRaiseFormat, when the disks have recorded what it asks for.
  void Handle(const RpcRequest& request, RpcReply reply);

 private:
  void Raise(const RaiseFormat& raise, std::function<void(const Status&)> done);

  ControlContext& node_;
  Catalogs& catalogs_;
};

}  // namespace decree::node
