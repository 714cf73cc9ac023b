#include "server/node/health/peer_monitor.h"

#include <algorithm>

#include "kv/api/relay.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kPeerProbeInterval = 500ms;
// Both must hold, so that neither a pause of this node nor a quick restart of the peer counts.
constexpr unsigned kMissesUntilUnreachable = 2;
constexpr Duration kFailingUntilUnreachable = 2s;
constexpr unsigned kAnswersUntilReachable = 3;

// Release 0.1.0 refuses the call with one of the last two.
bool IsProbeAnswer(const RpcResponse& response) {
  return response.code == Errc::kOk || response.code == Errc::kInvalidArgument ||
         response.code == Errc::kStaleMap;
}

}  // namespace

void PeerMonitor::SetPeers(const std::vector<NodeId>& peers) {
  std::erase_if(peers_, [&](const auto& peer) { return !std::ranges::count(peers, peer.first); });
  for (const NodeId node : peers) peers_.try_emplace(node, Peer{.answered_at = executor_.Now()});
  const auto outdated = [this](const auto& route) {
    return !peers_.contains(route.first) || !peers_.contains(route.second);
  };
  if (std::erase_if(routes_, outdated) > 0) hooks_.publish(routes_);
}

void PeerMonitor::OnClockSample(NodeId peer, const RpcResponse& response) {
  Peer* const known = Find(peer);
  if (known == nullptr) return;
  if (IsProbeAnswer(response)) {
    known->answered_at = executor_.Now();
  } else if (!std::exchange(known->probing, true)) {
    Probe(peer);
  }
}

std::vector<NodeId> PeerMonitor::Unreachable() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, peer] : peers_) {
    if (peer.unreachable) nodes.push_back(node);
  }
  return nodes;
}

Duration PeerMonitor::SilenceOf(NodeId peer) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.misses == 0) return {};
  return executor_.Now() - found->second.answered_at;
}

PeerMonitor::Peer* PeerMonitor::Find(NodeId node) {
  const auto found = peers_.find(node);
  return found == peers_.end() ? nullptr : &found->second;
}

RpcRequest PeerMonitor::ProbeRequest() const {
  return {
      Method::kReadClock, kPlacementShard, static_cast<std::uint64_t>(probe_timeout_ / 1ms), {}};
}

void PeerMonitor::Probe(NodeId node) {
  if (Find(node) == nullptr) return;
  hooks_.call(
      node, ProbeRequest(), [this, node, sent = executor_.Now()](const RpcResponse& response) {
        // A full queue is load, which a detour would only add to.
        if (response.code != Errc::kBusy) return OnProbeEnded(node, sent, IsProbeAnswer(response));
        executor_.RunAt(executor_.Now() + kPeerProbeInterval, [this, node] { Probe(node); });
      });
}

void PeerMonitor::OnProbeEnded(NodeId node, Instant sent, bool answered) {
  Peer* const peer = Find(node);
  if (peer == nullptr) return;
  const Instant now = executor_.Now();
  peer->answers = answered ? peer->answers + 1 : 0;
  peer->misses = answered ? 0 : peer->misses + 1;
  peer->failing_since = answered ? kNever : std::min(peer->failing_since, sent);
  if (answered) peer->answered_at = now;
  if (peer->answers >= (peer->unreachable ? kAnswersUntilReachable : 1)) {
    peer->probing = peer->unreachable = false;
    return SetRoute(node, {});
  }
  if (peer->misses >= kMissesUntilUnreachable &&
      now - peer->failing_since >= kFailingUntilUnreachable)
    peer->unreachable = true;
  if (peer->unreachable) ProbeThroughRelay(node, *peer);
  executor_.RunAt(std::max(now, sent + kPeerProbeInterval), [this, node] { Probe(node); });
}

// A relay stays for as long as it works. Otherwise the reachable peers are tried in turn.
void PeerMonitor::ProbeThroughRelay(NodeId node, Peer& peer) {
  if (peer.relay_is_asked) return;
  if (!routes_.contains(node)) peer.relay = NextRelay(peer.relay ? peer.relay : node);
  if (!peer.relay) return;
  DECREE_CHECK(peer.relay != node);
  peer.relay_is_asked = true;
  hooks_.call(peer.relay, RelayedTo(node, ProbeRequest()),
              [this, node](const RpcResponse& response) {
                Peer* const asked = Find(node);
                if (asked == nullptr) return;
                asked->relay_is_asked = false;
                const bool works = response.code == Errc::kOk && asked->unreachable;
                if (works) asked->answered_at = executor_.Now();
                SetRoute(node, works ? asked->relay : NodeId());
              });
}

NodeId PeerMonitor::NextRelay(NodeId after) const {
  NodeId first;
  for (const auto& [node, peer] : peers_) {
    if (peer.unreachable) continue;
    if (node > after) return node;
    if (!first) first = node;
  }
  return first;
}

void PeerMonitor::SetRoute(NodeId node, NodeId relay) {
  const bool changed =
      relay ? std::exchange(routes_[node], relay) != relay : routes_.erase(node) > 0;
  if (relay) SOMETIMES(route_around_a_cut_link_found);
  if (changed) hooks_.publish(routes_);
}

}  // namespace decree::node
