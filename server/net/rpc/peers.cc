#include "server/net/rpc/peers.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <span>
#include <utility>

#include "server/net/rpc/peer.h"
#include "server/net/worker.h"

namespace decree::net {
namespace {

using consensus::Envelope;
using node::Channel;

// One frame for all, as Encode(vector<Envelope>) would be; halves if that is too long for a frame.
void AppendEnvelopes(std::string& out, std::span<const Envelope* const> envelopes,
                     const LogSink& log) {
  const std::size_t begin = BeginFrame(out);
  Writer(out).Varint(envelopes.size());
  for (const Envelope* envelope : envelopes) AppendEncoded(out, *envelope);
  if (out.size() - begin - kFrameHeaderBytes <= kMaxFramePayload) {
    return FinishFrame(out, begin, static_cast<std::uint16_t>(FrameType::kConsensus));
  }
  out.resize(begin);
  if (envelopes.size() == 1) {
    if (log) log(LogLevel::kError, "dropped a consensus message that exceeds the frame size limit");
    return;
  }
  const std::size_t half = envelopes.size() / 2;
  AppendEnvelopes(out, envelopes.first(half), log);
  AppendEnvelopes(out, envelopes.subspan(half), log);
}

}  // namespace

struct Peers::Impl {
  using PeerKey = std::pair<NodeId, Channel>;

  Impl(Runtime& r, LogSink l, const Guard* g, const PeerTuning& t)
      : runtime(r), log(std::move(l)), guard(g), tuning(t) {}

  std::shared_ptr<Peer> Find(NodeId node, Channel channel);
  std::shared_ptr<Peer> FindAddress(const std::string& address);
  std::shared_ptr<Peer> Make(NodeId node, const std::string& address, std::size_t spread,
                             std::function<void()> on_down = {});

  Runtime& runtime;
  const LogSink log;
  const Guard* const guard;
  const PeerTuning tuning;
  const std::shared_ptr<Resolver> resolver = std::make_shared<Resolver>();
  LinkIdentity identity;
  NodeDoor* door = nullptr;

  std::mutex mutex;
  std::map<NodeId, std::string> addresses;
  std::map<PeerKey, std::shared_ptr<Peer>> peers;
  std::map<std::string, std::shared_ptr<Peer>> by_address;  // while joining
  std::map<std::string, std::shared_ptr<Peer>> claimed;
  std::vector<std::shared_ptr<Peer>> all;
  bool shut = false;
};

// Under the lock.
std::shared_ptr<Peer> Peers::Impl::Make(NodeId node, const std::string& address, std::size_t spread,
                                        std::function<void()> on_down) {
  const std::size_t index = spread % runtime.size();
  auto peer = std::make_shared<Peer>(runtime.worker(index), identity, tuning, log, guard, resolver,
                                     node, address, std::move(on_down));
  all.push_back(peer);
  return peer;
}

std::shared_ptr<Peer> Peers::Impl::Find(NodeId node, Channel channel) {
  std::lock_guard lock(mutex);
  const auto known = peers.find({node, channel});
  if (known != peers.end()) return known->second;
  const auto address = addresses.find(node);
  if (shut || address == addresses.end() || address->second.empty()) return nullptr;
  if (channel == Channel::kBulk) {
    return peers[{node, channel}] = Make(node, address->second, node.value + 1);
  }
  return peers[{node, channel}] = Make(node, address->second, node.value, [this, node] {
           if (door != nullptr) door->OnLinkDown(node);
         });
}

std::shared_ptr<Peer> Peers::Impl::FindAddress(const std::string& address) {
  std::lock_guard lock(mutex);
  const auto known = by_address.find(address);
  if (known != by_address.end()) return known->second;
  if (shut) return nullptr;
  return by_address[address] = Make(NodeId{}, address, by_address.size());
}

Peers::Peers(Runtime& runtime, LogSink log, const Guard* guard, const PeerTuning& tuning)
    : impl_(std::make_shared<Impl>(runtime, std::move(log), guard, tuning)) {}

Peers::~Peers() {
  std::lock_guard lock(impl_->mutex);
  for (auto& peer : impl_->all) peer->Sever();
}

void Peers::SetDoor(NodeDoor* door) { impl_->door = door; }

const LinkIdentity& Peers::identity() const { return impl_->identity; }

void Peers::OnConnectedFrom(NodeId node) {
  const std::lock_guard lock(impl_->mutex);
  for (const Channel channel : {Channel::kControl, Channel::kBulk}) {
    const auto known = impl_->peers.find({node, channel});
    if (known != impl_->peers.end()) known->second->EndBackoff();
  }
}

void Peers::Shutdown() {
  std::lock_guard lock(impl_->mutex);
  impl_->shut = true;
  for (auto& peer : impl_->all) peer->Shutdown();
}

void Peers::Send(std::vector<Envelope> envelopes) {
  std::vector<const Envelope*> all;
  all.reserve(envelopes.size());
  for (const Envelope& envelope : envelopes) all.push_back(&envelope);
  // By node, and then by address, which keeps the order.
  std::ranges::sort(all, {}, [](const Envelope* each) { return std::pair(each->to.node, each); });
  for (auto first = all.begin(); first != all.end();) {
    const NodeId node = (*first)->to.node;
    const auto end =
        std::find_if(first, all.end(), [node](const auto* each) { return each->to.node != node; });
    if (const auto peer = impl_->Find(node, Channel::kControl)) {
      peer->Send([&](std::string& out) { AppendEnvelopes(out, {first, end}, impl_->log); });
    }
    first = end;
  }
}

void Peers::Call(Executor& on, NodeId to, Channel channel, RpcRequest request, RpcReply reply) {
  if (const auto peer = impl_->Find(to, channel)) {
    return peer->Call(on, request, std::move(reply));
  }
  on.Post([to, reply = std::move(reply)] {
    RpcResponse answer;
    answer.code = Errc::kUnavailable;
    answer.detail = "no address of node " + ToString(to) + " is known";
    reply(std::move(answer));
  });
}

void Peers::CallAddress(Executor& on, const std::string& rpc_address, RpcRequest request,
                        RpcReply reply) {
  if (const auto peer = impl_->FindAddress(rpc_address)) {
    return peer->Call(on, request, std::move(reply));
  }
  on.Post([reply = std::move(reply)] {
    RpcResponse answer;
    answer.code = Errc::kUnavailable;
    answer.detail = "this node is stopping";
    reply(std::move(answer));
  });
}

std::optional<Hello> Peers::LastHelloFrom(const std::string& rpc_address) {
  const auto peer = impl_->FindAddress(rpc_address);
  return peer ? peer->last_hello() : std::nullopt;
}

void Peers::ClaimAddress(NodeId node, const std::string& rpc_address) {
  const std::lock_guard lock(impl_->mutex);
  if (impl_->shut) return;
  std::shared_ptr<Peer>& peer = impl_->claimed[rpc_address];
  if (!peer) peer = impl_->Make(node, rpc_address, node.value);
  peer->Claim();
}

void Peers::SetAddresses(std::map<NodeId, std::string> rpc_addresses) {
  std::lock_guard lock(impl_->mutex);
  impl_->addresses = std::move(rpc_addresses);
  for (auto& [key, peer] : impl_->peers) {
    const auto found = impl_->addresses.find(key.first);
    if (found != impl_->addresses.end()) peer->SetAddress(found->second);
  }
}

std::vector<node::PeerFigures> Peers::Figures() {
  std::vector<node::PeerFigures> all;
  std::lock_guard lock(impl_->mutex);
  for (const auto& [key, peer] : impl_->peers) {          // in the order of nodes
    if (!impl_->addresses.contains(key.first)) continue;  // it was removed
    if (all.empty() || all.back().node != key.first) all.push_back({key.first});
    peer->Count(all.back(), key.second == Channel::kControl);
  }
  return all;
}

void Peers::SetIdentity(ClusterId cluster, NodeId node) {
  impl_->identity.cluster = cluster.value;
  impl_->identity.node = node.value;
  std::lock_guard lock(impl_->mutex);
  for (auto& peer : impl_->all) peer->IdentityChanged();
}

// Existing links stay: every member has a release that supports the level.
void Peers::RequireFormatLevel(FormatLevel level) {
  static_assert(kNewestProtocol == kNewestFormatLevel, "level N came with protocol N");
  impl_->identity.oldest_peer_protocol = level;
}

}  // namespace decree::net
