// The node as the control plane sees it: the state shared with the workers, plus the executor that
// the control plane runs on and the Control that owns its parts. Workers see only NodeShared.
#pragma once

#include <memory>

#include "kv/base/executor.h"
#include "server/node/worker/node_shared.h"

namespace decree::node {

class Control;

class ControlContext : public NodeShared {
 public:
  // `executor` is that of the worker which hosts the placement group.
  explicit ControlContext(Executor& executor) : control_executor_(&executor) {}

  // Any thread. Stays valid while the workers are destroyed, which answers their pending requests.
  Executor& control_executor() const { return *control_executor_; }

  // ---- on the control executor only ----
  Worker& control_worker() { return WorkerOf(kPlacementShard); }
  // The local replica of the placement group, preferring one that leads; null if there is none.
  std::shared_ptr<ShardHost> FindPlacementHost() {
    return control_worker().FindShard(kPlacementShard);
  }

  Control* control = nullptr;  // owned by NodeCore; null until it is constructed

 private:
  Executor* control_executor_;
};

}  // namespace decree::node
