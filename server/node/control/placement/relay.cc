#include "server/node/control/placement/relay.h"

#include <utility>
#include <vector>

#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kStraightAgain = 10s;

}  // namespace

// Anybody on the map, by chance: in turn, calls to several nodes would meet the same ones again and
// again. 0: there is nobody.
NodeId Relay::SomebodyElse(NodeId than) {
  std::vector<NodeId> others;
  if (const auto map = maps_.map()) {
    for (const NodeAddress& address : map->nodes) {
      if (address.node != than && address.node != node_->node()) others.push_back(address.node);
    }
  }
  if (others.empty()) return {};
  return others[node_->control_executor().RandomWord() % others.size()];
}

// Two leaders that have both lost links may have no neighbour in common. Each of them reaches a
// majority, and so a node of the connected part of the cluster. Two relays are therefore enough.
void Relay::Call(NodeId to, RpcRequest request, RpcReply reply) {
  Send(to, std::move(request), /*two_relays=*/true, std::move(reply));
}

void Relay::Forward(const RpcRequest& request, RpcReply reply) {
  Result<RelayedCall> call = DecodeRequest<Method::kRelay>(request);
  const bool routed = call && !call->to && call->request.method == Method::kRelay;
  if (routed) call = DecodeRequest<Method::kRelay>(call->request);
  if (!call || call->request.method == Method::kRelay) return reply(Malformed());
  if (routed) return Send(call->to, std::move(call->request), false, std::move(reply));
  // Files must not delay heartbeats.
  const Method method = call->request.method;
  const bool has_files = method == Method::kSnapshotOpen || method == Method::kSnapshotRead ||
                         method == Method::kBackupRead;
  node_->control_worker().CallDirectly(call->to, has_files ? Channel::kBulk : Channel::kControl,
                                       std::move(call->request), std::move(reply));
}

void Relay::Send(NodeId to, RpcRequest request, bool two_relays, RpcReply reply) {
  const auto way = ways_.find(to);
  NodeId through = way == ways_.end() ? NodeId{} : way->second.through;
  const Instant now = node_->control_executor().Now();
  if (through && now - way->second.since > kStraightAgain) {
    through = {};
    ways_.erase(way);
  }
  if (const NodeId known = node_->control_worker().RelayFor(to)) through = known;
  if (through) {
    SOMETIMES(relay_carries_a_call_on);
    request = RelayedTo(to, std::move(request));
    if (two_relays) request.body = Encode(RelayedCall{{}, request});
  }
  node_->control_worker().CallDirectly(
      through ? through : to, Channel::kControl, std::move(request),
      [this, to, through, reply = std::move(reply)](RpcResponse response) {
        // Nobody can tell who of the two was busy.
        const bool busy = through && response.code == Errc::kBusy;
        if (busy) response.code = Errc::kUnavailable;
        OnAnswer(to, through, response);
        reply(std::move(response));
      });
}

// Whoever says nothing may be dead, or the link to it: the other way will tell.
void Relay::OnAnswer(NodeId to, NodeId through, const RpcResponse& response) {
  const bool silent = response.code == Errc::kOutcomeUnknown || response.code == Errc::kUnavailable;
  if (!silent || to == node_->node()) return;
  const auto way = ways_.find(to);
  const NodeId now = way == ways_.end() ? NodeId{} : way->second.through;
  if (now != through) return;  // changed since that call began
  const NodeId other = SomebodyElse(to);
  if (through || !other) {
    ways_.erase(to);
  } else {
    ways_[to] = {other, node_->control_executor().Now()};
  }
}

}  // namespace decree::node
