// Finds the leader of the placement group and calls it: follows hints, tries the known replicas in
// turn, waits out elections until the call's time is up. Worker 0 only.
#pragma once

#include <memory>

#include "kv/api/rpc.h"
#include "server/node/control/placement/relay.h"

namespace decree::node {

// When a call is sent again.
enum class Repeat : std::uint8_t {
  kNotDone,     // after an answer that says, or a link that knows, that it was not carried out
  kBrokenOff,   // also when its answer was lost with the link: a second time does no harm...
  kUnanswered,  // ...and after silence: an answer takes no time
};

class PlacementLink {
 public:
  PlacementLink(ControlContext& node, const MapCache& maps, Relay& relay)
      : node_(&node), maps_(maps), relay_(relay) {}

  NodeId leader() const { return leader_; }
  // When the leader last answered one of these calls.
  Instant answered_at() const { return answered_at_; }
  // `unsure`: it was asked for before, and may have been carried out.
  void Call(RpcRequest request, Repeat repeat, RpcReply reply, bool unsure = false);

 private:
  struct Attempt;
  void Try(const std::shared_ptr<Attempt>& attempt);
  void OnAnswer(const std::shared_ptr<Attempt>& attempt, NodeId asked, RpcResponse response);
  NodeId NextCandidate();

  ControlContext* node_;
  const MapCache& maps_;
  Relay& relay_;
  NodeId leader_;
  Instant answered_at_;
  std::size_t rotation_ = 0;
};

}  // namespace decree::node
