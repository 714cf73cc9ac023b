// Calls of worker 0 to nodes that a broken link keeps this one from: another node carries them on.
// Where links are broken in part, leaders of the placement group and of shards have their majority
// and may not reach each other; without a way round, reports would be missed and a move could
// neither finish nor roll back until the link is mended.
//
// A call that was given up may still be carried out later, as on a slow connection: what goes
// through here does no harm then (docs/internals/moves.md). Worker 0 only.
#pragma once

#include <map>

#include "kv/api/rpc.h"
#include "server/node/common/node_rpc.h"
#include "server/node/control/state/map_cache.h"

namespace decree::node {

class Relay {
 public:
  Relay(ControlContext& node, const MapCache& maps) : node_(&node), maps_(maps) {}

  // As Worker::Call on the control channel, straight or through another node. After silence the
  // next call to that node takes the other way; a way round that has served for a while is left
  // for a try of the straight one. A route that the PeerMonitor has verified comes first.
  void Call(NodeId to, RpcRequest request, RpcReply reply);
  // Serves a kRelay.
  void Forward(const RpcRequest& request, RpcReply reply);

 private:
  void Send(NodeId to, RpcRequest request, bool two_relays, RpcReply reply);
  struct Way {
    NodeId through;  // 0: straight
    Instant since;
  };
  NodeId SomebodyElse(NodeId than);
  void OnAnswer(NodeId to, NodeId through, const RpcResponse& response);

  ControlContext* node_;
  const MapCache& maps_;
  std::map<NodeId, Way> ways_;  // that are not straight
};

}  // namespace decree::node
