// This node's side of the format level: raises its data directories, and tells its workers and its
// transport which level the cluster has reached. Control executor only.
#pragma once

#include <functional>

#include "server/node/common/node_rpc.h"
#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

class FormatKeeper {
 public:
  FormatKeeper(ControlContext& node, Catalogs& catalogs) : node_(node), catalogs_(catalogs) {}

  // The cluster has reached `level`, and the disks have recorded it.
  void Use(FormatLevel level);
  // Answers Method::kRaiseFormat, when the disks have recorded what it asks for.
  void Handle(const RpcRequest& request, RpcReply reply);

 private:
  void Raise(const RaiseFormat& raise, std::function<void(const Status&)> done);

  ControlContext& node_;
  Catalogs& catalogs_;
};

}  // namespace decree::node
