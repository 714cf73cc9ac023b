// This node's one record of each peer: whether calls reach it, and through which other node if they
// do not. Routing, reports and readiness all go by it. A wrong verdict costs only time.
//
// While all is well it sends nothing, and learns from the periodic clock samples. After one without
// an answer, it probes that peer until several in a row are answered. Runs on the control executor.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/base/executor.h"

namespace decree::node {

// For an unreachable peer, a node that has just relayed a call to it. A dead peer has none.
using RelayRoutes = std::map<NodeId, NodeId>;

class PeerMonitor {
 public:
  struct Hooks {
    std::function<void(NodeId, RpcRequest, RpcReply)> call;
    std::function<void(const RelayRoutes&)> publish;
  };

  PeerMonitor(Executor& executor, Duration probe_timeout, Hooks hooks)
      : executor_(executor), probe_timeout_(probe_timeout), hooks_(std::move(hooks)) {}

  void SetPeers(const std::vector<NodeId>& peers);
  void OnClockSample(NodeId peer, const RpcResponse& response);

  std::vector<NodeId> Unreachable() const;  // directly, in order
  // For how long a peer that is being probed has answered on no route. Zero for any other node.
  Duration SilenceOf(NodeId peer) const;

 private:
  struct Peer {
    Instant answered_at;             // on any route
    Instant failing_since = kNever;  // directly
    unsigned misses = 0;             // in a row
    unsigned answers = 0;            // likewise
    bool probing = false;
    bool unreachable = false;
    NodeId relay;  // the last one that was tried
    bool relay_is_asked = false;
  };

  Peer* Find(NodeId node);
  RpcRequest ProbeRequest() const;
  void Probe(NodeId node);
  void OnProbeEnded(NodeId node, Instant sent, bool answered);
  void ProbeThroughRelay(NodeId node, Peer& peer);
  NodeId NextRelay(NodeId after) const;
  void SetRoute(NodeId node, NodeId relay);

  Executor& executor_;
  const Duration probe_timeout_;
  Hooks hooks_;
  std::map<NodeId, Peer> peers_;
  RelayRoutes routes_;
};

}  // namespace decree::node
