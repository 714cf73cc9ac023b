#include "client/src/transport/remote_courier.h"

#include <algorithm>
#include <utility>

#include "kv/api/relay.h"
#include "kv/base/cluster_name.h"

namespace decree::client {
namespace {

constexpr Duration kDirectHeadStart = 200ms;  // before a relay is considered
constexpr Duration kProbePause = 500ms;       // after a failed probe
constexpr std::uint64_t kProbeTimeoutMs = 1000;
constexpr Duration kEndpointHeadStart = 50ms;  // before the other endpoints are dialled
constexpr Duration kGreetingCheckInterval = 5ms;

}  // namespace

RemoteCourier::RemoteCourier(IoLoop& loop, std::shared_ptr<LinkShared> shared,
                             std::vector<std::string> endpoints)
    : loop_(loop), shared_(std::move(shared)), endpoints_(std::move(endpoints)) {
  shared_->on_link_changed = [this] { check_.OnLinkChanged(); };
}

EndpointCheck::Hooks RemoteCourier::CheckHooks() {
  const auto links = [this] {
    std::vector<Link*> all;
    all.reserve(endpoints_.size());
    for (const std::string& endpoint : endpoints_) all.push_back(&LinkTo(endpoint));
    return all;
  };
  const auto send = [this](RpcRequest request, RpcReply reply) {
    AnyLink().Call(std::move(request), std::move(reply));
  };
  const auto reset = [this] {
    shared_->cluster = {};
    for (const auto& [address, link] : std::exchange(links_, {})) link->Close();
  };
  return {links, send, reset};
}

void RemoteCourier::Call(NodeId node, RpcRequest request, RpcReply reply) {
  if (closed_) {
    loop_.Post([reply = std::move(reply)] {
      RpcResponse response;
      response.code = Errc::kUnavailable;
      response.detail = "the client is closing";
      reply(std::move(response));
    });
    return;
  }
  const auto map = map_ ? map_() : nullptr;
  if (!map && endpoints_.size() > 1 && !check_.passed()) {
    return check_.Hold(std::move(request), std::move(reply));
  }
  // A lone node may be a wiped founder whose former peers have answered too late for the check.
  if (map && map->nodes.size() == 1 && endpoints_.size() > 1 && check_.RefusesLate(reply)) return;
  shared_->has_map = map != nullptr;
  // Other calls end with their timeout, but a watch would wait for ever.
  if (const Link* other = request.method == Method::kWatch ? FindReplacement() : nullptr) {
    return loop_.Post(
        [reply = std::move(reply), why = other->address() + " now belongs to cluster " +
                                         ClusterName(other->cluster()) + ", not to " +
                                         ClusterName(shared_->cluster) +
                                         "; connect again"] { reply({Errc::kWrongCluster, why}); });
  }
  const NodeAddress* address = node && map ? map->Address(node) : nullptr;
  if (address && !address->rpc.empty()) {
    return CallNode(node, address->rpc, std::move(request), std::move(reply));
  }
  Link& link = AnyLink();
  const std::uint64_t call = link.Call(std::move(request), std::move(reply));
  if (Candidates().size() > 1) DialOthersLater(link, call, kEndpointHeadStart);
}

// A link that has reached another cluster, if no address leads to this client's cluster any more.
const Link* RemoteCourier::FindReplacement() {
  const auto is_foreign = [this](const Link& link) {
    return link.cluster() && link.cluster() != shared_->cluster;
  };
  const auto link_of = [](const auto& entry) -> const Link& { return *entry.second; };
  if (std::ranges::none_of(links_, is_foreign, link_of)) return nullptr;
  const Link* replacement = nullptr;
  bool all_failed = true;
  for (const std::string& address : Candidates()) {
    Link& link = LinkTo(address);
    if (is_foreign(link)) replacement = &link;
    all_failed = all_failed && link.failed() && !link.open();
    link.Dial();
  }
  return all_failed ? replacement : nullptr;
}

// A frozen node accepts connections and never greets. The call has not been sent yet, so it may go
// to whichever node greets first.
void RemoteCourier::DialOthersLater(Link& link, std::uint64_t call, Duration delay) {
  if (!link.IsWaiting(call)) return;
  loop_.RunAt(loop_.Now() + delay, scope_.Guard([this, &link, call] {
    if (!link.IsWaiting(call)) return;
    for (const std::string& address : Candidates()) {
      Link& other = LinkTo(address);
      other.Dial();
      if (!other.open() || other.silent()) continue;
      auto [request, reply] = link.Withdraw(call);
      other.Call(std::move(request), std::move(reply));
      return;
    }
    DialOthersLater(link, call, kGreetingCheckInterval);
  }));
}

void RemoteCourier::CallNode(NodeId node, const std::string& address, RpcRequest request,
                             RpcReply reply) {
  Link& direct = LinkTo(address);
  Link* link = direct.open() ? &direct : EndpointOf(node);
  if (!link && !IsShardCall(request.method)) link = &direct;
  if (link) {
    link->Call(std::move(request), std::move(reply));
    return;
  }
  Link* const relay = relays_[node].works ? RelayEndpoint() : nullptr;
  if (!relay) {
    direct.Call(std::move(request), std::move(reply));
    return direct.failed() ? Probe(node, address) : ProbeLater(node, address);
  }
  direct.Dial();
  auto relayed = [on_lost = scope_.Guard([this, node] { relays_[node].works = false; }),
                  reply = std::move(reply)](RpcResponse response) mutable {
    const bool lost = response.code == Errc::kUnavailable || response.code == Errc::kOutcomeUnknown;
    if (lost && !response.served_by) on_lost();
    reply(std::move(response));
  };
  relay->Call(std::move(request), std::move(relayed), node);
}

void RemoteCourier::ProbeLater(NodeId node, const std::string& address) {
  if (std::exchange(relays_[node].timer_set, true)) return;
  loop_.RunAt(loop_.Now() + kDirectHeadStart, scope_.Guard([this, node, address] {
    relays_[node].timer_set = false;
    if (!LinkTo(address).open()) Probe(node, address);
  }));
}

void RemoteCourier::Probe(NodeId node, const std::string& address) {
  RelayState& state = relays_[node];
  if (loop_.Now() < state.next_probe) return;
  for (const std::string& endpoint : endpoints_) LinkTo(endpoint).Dial();  // one may be the node
  Link* const relay = RelayEndpoint();
  if (!relay) return;
  state.next_probe = kNever;
  auto probed = scope_.Guard([this, node, address](const RpcResponse& response) {
    OnProbe(node, address, response.code == Errc::kOk);
  });
  relay->Call({Method::kGetMap, {}, kProbeTimeoutMs, {}}, std::move(probed), node);
}

void RemoteCourier::OnProbe(NodeId node, const std::string& address, bool works) {
  RelayState& state = relays_[node];
  state.works = works;
  state.next_probe = works ? Instant{} : loop_.Now() + kProbePause;
  if (!works) return;
  for (auto& [request, reply] : LinkTo(address).TakeWaitingShardCalls()) {
    CallNode(node, address, std::move(request), std::move(reply));
  }
}

Link* RemoteCourier::EndpointOf(NodeId node) {
  for (const std::string& endpoint : endpoints_) {
    Link& link = LinkTo(endpoint);
    if (link.open() && link.node() == node) return &link;
  }
  return nullptr;
}

Link* RemoteCourier::RelayEndpoint() {
  Link* found = nullptr;
  for (const std::string& endpoint : endpoints_) {
    Link& link = LinkTo(endpoint);
    if (!link.open()) continue;
    if (!link.silent()) return &link;
    found = &link;
  }
  return found;
}

void RemoteCourier::Close() {
  closed_ = true;
  scope_.Cancel();
  shared_->on_link_changed = nullptr;
  check_.Close();
  const auto links = links_;  // replies may come back here
  for (const auto& [address, link] : links) link->Close();
}

Link& RemoteCourier::LinkTo(const std::string& address) {
  auto& link = links_[address];
  if (!link) link = std::make_shared<Link>(loop_, shared_, address);
  return *link;
}

std::vector<std::string> RemoteCourier::Candidates() const {
  std::vector<std::string> all = endpoints_;
  const auto map = map_ ? map_() : nullptr;
  if (!map) return all;
  for (const NodeAddress& node : map->nodes) {
    if (!node.rpc.empty() && std::find(all.begin(), all.end(), node.rpc) == all.end()) {
      all.push_back(node.rpc);
    }
  }
  return all;
}

// Stays with a node that answers; otherwise goes round, so that every try meets another one.
Link& RemoteCourier::AnyLink() {
  const std::vector<std::string> candidates = Candidates();
  const auto grade = [this](const std::string& address) {
    const Link& link = LinkTo(address);
    if (link.resting()) return 0;
    if (!link.open()) return 1;
    return link.silent() ? 1 : 2;
  };
  std::size_t best = next_endpoint_ % candidates.size();
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    const std::size_t other = (next_endpoint_ + i) % candidates.size();
    if (grade(candidates[other]) > grade(candidates[best])) best = other;
  }
  if (grade(candidates[best]) < 2) next_endpoint_ = best + 1;
  return LinkTo(candidates[best]);
}

}  // namespace decree::client
