// Probes the peers, and keeps the link of each PeerHealth up to date: whether calls arrive, how
// long they take, and through which other node they get there if they do not.
//
// An idle node sends nothing, and learns from the periodic clock samples. It probes while it has
// requests, and after a late or missing answer until that peer is well. Runs on the control
// executor.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/base/executor.h"
#include "server/node/common/peer_health.h"
#include "server/node/health/round_trips.h"

namespace decree::node {

class PeerMonitor {
 public:
  struct Hooks {
    std::function<void(NodeId, RpcRequest, RpcReply)> call;
    std::function<void(const PeerHealthTable&)> publish;
    Task on_never_called;  // peers answer this node, but none has called it
  };

  PeerMonitor(Executor& executor, Duration probe_timeout, Hooks hooks)
      : executor_(executor), probe_timeout_(probe_timeout), hooks_(std::move(hooks)) {}

  void SetPeers(const std::vector<NodeId>& peers);
  void OnClockSample(NodeId peer, Instant sent, const RpcResponse& response);
  void OnCalled() { was_called_ = true; }
  void OnRequests();  // this node has just served or forwarded some

  std::vector<NodeId> Unreachable() const;  // directly, in order
  // Their answers are often delayed, unlike those of another peer.
  std::vector<NodeId> Late() const;
  std::map<NodeId, Duration> LowestRoundTrips() const;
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
    NodeId relay;               // the last one that was tried
    unsigned relay_misses = 0;  // in a row
    bool relay_is_asked = false;
    RoundTrips round_trips;
    std::shared_ptr<PeerHealth> health = std::make_shared<PeerHealth>();
  };

  Peer* Find(NodeId node);
  RpcRequest ProbeRequest() const;
  void Probe(NodeId node);
  void OnProbeEnded(NodeId node, Instant sent, bool answered);
  void ProbeThroughRelay(NodeId node, Peer& peer);
  NodeId NextRelay(NodeId after) const;
  bool IsLate(const Peer& peer) const;
  void AddSample(Peer& peer, Instant sent, bool answered);

  Executor& executor_;
  const Duration probe_timeout_;
  Hooks hooks_;
  std::map<NodeId, Peer> peers_;
  Instant probe_all_until_;
  Instant first_answer_ = kNever;
  bool was_called_ = false;
};

}  // namespace decree::node
