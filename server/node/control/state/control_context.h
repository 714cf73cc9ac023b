// The node as the control plane sees it: the state shared with the workers, plus the executor that
// the control plane runs on. Workers see only NodeShared.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "kv/base/executor.h"
#include "server/node/worker/node_shared.h"

namespace decree::node {

class ControlContext : public NodeShared {
 public:
  // `executor` is that of the worker which hosts the placement group.
  explicit ControlContext(Executor& executor) : control_executor_(&executor) {}

  // Any thread. Stays valid while the workers are destroyed, which answers their pending requests.
  Executor& control_executor() const { return *control_executor_; }
  // Any thread. Runs a copy of `step` on each worker.
  template <class Step>
  void PostToWorkers(const Step& step) const {
    for (const auto& worker : workers) {
      worker->executor().Post([worker = worker.get(), step] { step(*worker); });
    }
  }

  std::atomic<bool> departing{false};  // it has asked for its own removal, which is then no fault
  std::atomic<bool> removed{false};

  // ---- on the control executor only ----
  FormatLevel directory_level = kOldestLevel;  // which peers must support; at least format_level
  bool created = false;                        // the disks held no identity before this start
  bool started = false;                        // the start has reported its outcome
  void RunAfter(Duration delay, Task task) const {
    control_executor_->RunAt(control_executor_->Now() + delay, std::move(task));
  }
  Worker& control_worker() { return WorkerOf(kPlacementShard); }
  // The local replica of the placement group, preferring one that leads; null if there is none.
  std::shared_ptr<PlacementShard> FindPlacement() {
    return control_worker().replicas().FindPlacement();
  }
  bool LeadsPlacement() {
    const auto replica = stopping ? nullptr : FindPlacement();
    return replica && replica->host().leading();
  }

 private:
  Executor* control_executor_;
};

inline Error RemovedNodeError(NodeId node) {
  return {Errc::kImpossible, "node " + ToString(node) +
                                 " was removed from its cluster; to join as a new node, start it "
                                 "with an empty data directory"};
}

inline RpcResponse Success(std::string body, NodeId served_by = {}) {
  return {Errc::kOk, {}, {}, served_by, {}, 0, std::move(body)};
}
inline RpcResponse Refusal(Errc code, std::string detail = {}) {
  return {code, std::move(detail), {}, {}, {}, 0, {}};
}
inline RpcResponse Refusal(const Error& error) { return Refusal(error.code(), error.detail()); }
inline RpcResponse Malformed() { return Refusal(Errc::kInvalidArgument, "malformed request body"); }

}  // namespace decree::node
