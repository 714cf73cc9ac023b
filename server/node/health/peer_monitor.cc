#include "server/node/health/peer_monitor.h"

#include <algorithm>
#include <ranges>

#include "kv/api/relay.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kPeerProbeInterval = 200ms;
constexpr Duration kFailedProbeInterval = 500ms;
constexpr Duration kProbeAfterRequestsFor = 2s;
constexpr std::size_t kDelaysUntilLate = 3;
// A peer that is asked for its clock asks back as soon as it knows this node.
constexpr Duration kFirstCallWithin = 5s;
// Both must hold, so that neither a pause of this node nor a quick restart of the peer counts.
constexpr unsigned kMissesUntilUnreachable = 2;
constexpr Duration kFailingUntilUnreachable = 2s;
constexpr unsigned kAnswersUntilReachable = 3;

}  // namespace

void PeerMonitor::SetPeers(const std::vector<NodeId>& peers) {
  if (std::ranges::equal(peers, std::views::keys(peers_))) return;
  std::erase_if(peers_, [&](const auto& peer) { return !std::ranges::count(peers, peer.first); });
  for (const NodeId node : peers) peers_.try_emplace(node, Peer{.answered_at = executor_.Now()});
  PeerHealthTable table;
  for (const auto& [node, peer] : peers_) table[node] = peer.health;
  hooks_.publish(table);
}

void PeerMonitor::OnClockSample(NodeId peer, Instant sent, const RpcResponse& response) {
  Peer* const known = Find(peer);
  if (known == nullptr) return;
  const Instant now = executor_.Now();
  const bool answered = response.code == Errc::kOk;
  if (answered) known->answered_at = now;
  if (response.code == Errc::kOk) {
    first_answer_ = std::min(first_answer_, now);
    if (now - first_answer_ >= kFirstCallWithin && !std::exchange(was_called_, true))
      hooks_.on_never_called();
  }
  if (known->probing) return;
  AddSample(*known, sent, answered);
  known->probing = !answered || known->round_trips.delays() > 0;
  if (known->probing) Probe(peer);
}

void PeerMonitor::OnRequests() {
  probe_all_until_ = executor_.Now() + kProbeAfterRequestsFor;
  for (auto& [node, peer] : peers_) {
    if (!std::exchange(peer.probing, true)) Probe(node);
  }
}

void PeerMonitor::AddSample(Peer& peer, Instant sent, bool answered) {
  peer.round_trips.Add(sent, executor_.Now(), answered);
  if (peer.unreachable) peer.round_trips.ForgetDelays();
  peer.health->link().round_trip = peer.round_trips.Lowest().value_or(Duration());
  peer.health->link().impaired = peer.unreachable || IsLate(peer);
}

// If the answers of all peers are delayed, the cause is this node or the whole network.
bool PeerMonitor::IsLate(const Peer& peer) const {
  const auto is_much_better = [&peer](const Peer& other) {
    return !other.unreachable &&
           2 * other.round_trips.delays() + kDelaysUntilLate <= peer.round_trips.delays();
  };
  return std::ranges::any_of(std::views::values(peers_), is_much_better);
}

std::vector<NodeId> PeerMonitor::Late() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, peer] : peers_) {
    if (IsLate(peer)) nodes.push_back(node);
  }
  return nodes;
}

std::map<NodeId, Duration> PeerMonitor::LowestRoundTrips() const {
  std::map<NodeId, Duration> lowest;
  for (const auto& [node, peer] : peers_) {
    if (const auto round_trip = peer.round_trips.Lowest()) lowest[node] = *round_trip;
  }
  return lowest;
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
        if (response.code != Errc::kBusy)
          return OnProbeEnded(node, sent, response.code == Errc::kOk);
        executor_.RunAt(executor_.Now() + kFailedProbeInterval, [this, node] { Probe(node); });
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
  if (peer->answers >= kAnswersUntilReachable) {
    peer->unreachable = false;
    peer->health->link().relay = NodeId();
  }
  if (peer->misses >= kMissesUntilUnreachable &&
      now - peer->failing_since >= kFailingUntilUnreachable)
    peer->unreachable = true;
  if (peer->unreachable) ProbeThroughRelay(node, *peer);
  AddSample(*peer, sent, answered);
  const bool fails = !answered || peer->unreachable;
  peer->probing = fails || peer->round_trips.delays() > 0 || now < probe_all_until_;
  if (!peer->probing) return;
  const Duration interval = answered ? kPeerProbeInterval : kFailedProbeInterval;
  executor_.RunAt(std::max(now, sent + interval), [this, node] { Probe(node); });
}

// A relay stays for as long as it works. Otherwise the reachable peers are tried in turn.
void PeerMonitor::ProbeThroughRelay(NodeId node, Peer& peer) {
  if (peer.relay_is_asked) return;
  if (!peer.health->link().relay.load()) peer.relay = NextRelay(peer.relay ? peer.relay : node);
  if (!peer.relay) return;
  DECREE_CHECK(peer.relay != node);
  peer.relay_is_asked = true;
  hooks_.call(peer.relay, RelayedTo(node, ProbeRequest()),
              [this, node](const RpcResponse& response) {
                Peer* const asked = Find(node);
                if (asked == nullptr) return;
                asked->relay_is_asked = false;
                if (response.code == Errc::kBusy || !asked->unreachable) return;
                if (response.code != Errc::kOk) {
                  if (++asked->relay_misses >= kMissesUntilUnreachable)
                    asked->health->link().relay = NodeId();
                  return;
                }
                SOMETIMES(route_around_a_cut_link_found);
                asked->answered_at = executor_.Now();
                asked->relay_misses = 0;
                asked->health->link().relay = asked->relay;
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

}  // namespace decree::node
