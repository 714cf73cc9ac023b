// Tells a slow node from a silent one. A node whose response is overdue is asked for the shard map,
// which needs no disk. Single-threaded.
#pragma once

#include <map>

#include "kv/base/executor.h"
#include "kv/base/scope.h"
#include "kv/routing/courier.h"

namespace decree {

class NodeProbes {
 public:
  NodeProbes(Executor& executor, Courier& courier, Duration timeout)
      : executor_(executor), courier_(courier), timeout_(timeout) {}

  // Does nothing if the node was probed within half of the timeout.
  void Probe(NodeId node);
  void OnResponse(NodeId node);  // to any call

  // Whether it has responded since its latest probe. The sender's own node always has.
  bool Responds(NodeId node) const;
  // Whether a probe has failed or timed out, and the node has not responded since.
  bool IsSilent(NodeId node) const;

 private:
  struct State {
    Instant probed_at;
    Instant silent_from = kNever;  // unless it responds before
  };

  Executor& executor_;
  Courier& courier_;
  const Duration timeout_;
  std::map<NodeId, State> nodes_;
  Scope scope_;
};

}  // namespace decree
