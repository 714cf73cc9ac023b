#include "client/src/transport/remote_courier.h"

#include <algorithm>
#include <utility>

#include "kv/api/relay.h"
#include "kv/api/store_query.h"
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
                             std::vector<std::string> endpoints,
                             std::optional<StoreIdentity> successor)
    : loop_(loop), shared_(std::move(shared)), endpoints_(std::move(endpoints)), own_(successor) {
  if (successor) shared_->cluster = successor->cluster;
  shared_->on_link_changed = [this] {
    met_foreign_ = !ForeignLinks().empty();
    check_.OnLinkChanged();
  };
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
  shared_->has_map = map || own_;
  if (!shared_->has_map && endpoints_.size() > 1 && !check_.passed()) {
    return check_.Hold(std::move(request), std::move(reply));
  }
  if (map && !shared_->cluster) shared_->cluster = map->cluster;  // it was founded after the Hello
  if (shared_->has_map && met_foreign_ && IsClusterLost()) {
    AskForeignNodes();
    // Other calls end with their timeout, but a watch would wait for ever.
    if (request.method == Method::kWatch) return held_watches_.push_back(std::move(reply));
  }
  if (map && map->nodes.size() == 1 && endpoints_.size() > 1 && RefusesForLoneNode(reply)) return;
  if (request.method == Method::kGetMap && !node) request.body = kMapWithStore;
  const NodeAddress* address = node && map ? map->Address(node) : nullptr;
  if (address && !address->rpc.empty()) {
    return CallNode(node, address->rpc, std::move(request), std::move(reply));
  }
  Link& link = AnyLink();
  const std::uint64_t call = link.Call(std::move(request), std::move(reply));
  if (Candidates().size() > 1) DialOthersLater(link, call, kEndpointHeadStart);
}

bool RemoteCourier::connected() const {
  return std::ranges::any_of(links_, [](const auto& entry) { return entry.second->open(); });
}

bool RemoteCourier::IsForeign(const Link& link) const {
  return link.cluster() && link.cluster() != shared_->cluster;
}

std::vector<const Link*> RemoteCourier::ForeignLinks() const {
  std::vector<const Link*> foreign;
  for (const auto& [address, link] : links_) {
    if (IsForeign(*link)) foreign.push_back(link.get());
  }
  return foreign;
}

// Whether every known address has failed, and one of them leads to another cluster.
bool RemoteCourier::IsClusterLost() {
  if (connected()) return false;
  bool all_failed = true;
  for (const std::string& address : Candidates()) {
    Link& link = LinkTo(address);
    all_failed = all_failed && link.failed();
    link.Dial();
  }
  return all_failed && !ForeignLinks().empty();
}

// A successor's map may come from a node that has not heard of the end of the restore.
void RemoteCourier::AskForeignNodes() {
  const auto map = map_ ? map_() : nullptr;
  if (map && (!own_ || map->store.admits_clients())) own_ = {shared_->cluster, map->store};
  search_.Ask(ForeignLinks(), own_.value());
}

void RemoteCourier::OnSearched() {
  const std::vector<const Link*> foreign = ForeignLinks();
  const bool lost = IsClusterLost();
  std::optional<StoreIdentity> successor;
  const Link* refused = nullptr;
  bool may_follow = false;
  for (const Link* link : foreign) {
    const auto [relation, identity] = search_.Find(*link);
    if (relation == Relation::kOtherStore || relation == Relation::kNotLater) refused = link;
    may_follow = may_follow || relation == Relation::kUndecided || relation == Relation::kLater;
    // An address from the map may have been given to a test copy since.
    const bool is_endpoint = std::ranges::contains(endpoints_, link->address());
    const bool is_latest = !successor || identity.status.generation > successor->status.generation;
    if (relation == Relation::kLater && is_endpoint && is_latest) successor = identity;
  }
  if (lost && successor && follow_) follow_(*successor);
  RpcResponse response{.code = Errc::kUnavailable, .detail = "no node of the cluster responds"};
  if (lost && refused != nullptr && !may_follow) {
    response.code = Errc::kWrongCluster;
    response.detail = refused->address() + " now belongs to cluster " +
                      ClusterName(refused->cluster()) + ", not to " +
                      ClusterName(shared_->cluster) +
                      ", and holds no later generation of its store; connect again";
  }
  for (const RpcReply& reply : std::exchange(held_watches_, {})) reply(response);
}

// A lone node may be a wiped founder whose former peers have answered too late for the check. That
// is not so if the other endpoints hold the same store, or are about to restore one.
bool RemoteCourier::RefusesForLoneNode(RpcReply& reply) {
  RpcResponse refusal{.code = Errc::kWrongCluster, .detail = check_.DescribeLateConflict()};
  if (refusal.detail.empty()) return false;
  const std::vector<const Link*> foreign = ForeignLinks();
  const auto any = [&](Relation relation) {
    const auto is = [&](const Link* link) { return search_.Find(*link).relation == relation; };
    return std::ranges::any_of(foreign, is);
  };
  const bool other_store = any(Relation::kOtherStore);  // until a backup is restored into it
  if (other_store || any(Relation::kUnknown) || any(Relation::kUndecided)) AskForeignNodes();
  if (!other_store) {
    if (!any(Relation::kUnknown)) return false;
    refusal.code = Errc::kUnavailable;
  }
  loop_.Post([reply = std::move(reply), refusal = std::move(refusal)] { reply(refusal); });
  return true;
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
  search_.Close();
  for (const RpcReply& reply : std::exchange(held_watches_, {})) {
    reply({.code = Errc::kUnavailable, .detail = "the client is closing"});
  }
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
