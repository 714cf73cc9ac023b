#include "server/node/control/placement/cluster_search.h"

#include <algorithm>
#include <utility>

#include "kv/base/mark.h"
#include "kv/base/period.h"
#include "rebalance/placement/founding.h"

namespace decree::node {
namespace {

constexpr Duration kEvery = 500ms;
constexpr Duration kPatience = 3s;  // without any answer from the placement group
constexpr std::uint64_t kAnswerMs = 1000;

}  // namespace

void ClusterSearch::Start() {
  started_ = node_->control_executor().Now();
  scope_.Cancel();
  for (const std::string& address : node_->config.join) Ask(address);  // a stranger is logged
  const auto map = maps_.map();
  for (std::size_t i = 0; map && i < map->nodes.size(); ++i) AskNode(map->nodes[i].node);
  Tick();
}

bool ClusterSearch::Lost() const {
  if (!maps_.map() || rebalance::IsProvisional(*maps_.map())) return true;
  const Instant heard = std::max(started_, link_.answered_at());
  return node_->control_executor().Now() - heard > kPatience;
}

void ClusterSearch::Tick() {
  if (node_->stopping) return;
  const bool lost = Lost();
  const bool others = !node_->config.join.empty() || (maps_.map() && maps_.map()->nodes.size() > 1);
  if (lost && !lost_ && others) {
    SOMETIMES(cluster_searched_at_join_addresses);
    const bool forming = maps_.map() && rebalance::IsProvisional(*maps_.map());
    node_->Log(LogLevel::kInfo, forming ? "waiting for a quorum of the cluster's first nodes"
                                        : "cannot reach the placement group; asking all other "
                                          "known nodes for the shard map");
  }
  lost_ = lost;
  for (std::size_t i = 0; lost && i < node_->config.join.size(); ++i) Ask(node_->config.join[i]);
  if (lost) AskNextNode();
  // What answered elsewhere may have been a copy of the node, which was refused since.
  for (const auto& [node, found] : found_) {
    if (!lost && !found.instead_of.empty() && !Reaches(node)) Ask(found.instead_of);
  }
  Executor& executor = node_->control_executor();
  executor.RunAt(NextPeriod(executor.Now(), kEvery), scope_.Guard([this] { Tick(); }));
}

RpcRequest ClusterSearch::Call() const {
  SearchCall call{node_->config.advertise_rpc, std::nullopt};
  if (maps_.map()) call.map = *maps_.map();
  return {Method::kGetMap, kPlacementShard, kAnswerMs, Encode(call)};
}

void ClusterSearch::Ask(const std::string& address) {
  const auto reply = [this, address](const RpcResponse& response) { OnAnswer(address, response); };
  node_->transport->CallAddress(node_->control_executor(), address, Call(), scope_.Guard(reply));
}

void ClusterSearch::AskNextNode() {
  const auto& map = maps_.map();
  if (!map || map->nodes.empty()) return;
  AskNode(map->nodes[next_node_++ % map->nodes.size()].node);
}

void ClusterSearch::AskNode(NodeId node) {
  if (node == node_->node()) return;
  node_->transport->Call(
      node_->control_executor(), node, Channel::kControl, Call(),
      scope_.Guard([this](const RpcResponse& response) { OnAnswer({}, response); }));
}

// `address`: where the answer came from, if it is not known from the map.
void ClusterSearch::OnAnswer(const std::string& address, const RpcResponse& response) {
  if (node_->stopping || response.code != Errc::kOk) return;
  Result<ShardMap> map = DecodeResponse<Method::kGetMap>(response);
  if (!map || map->cluster != node_->cluster()) return;
  const NodeId who = response.served_by;
  maps_.Offer(std::move(*map));
  if (who && who != node_->node()) OnAnswerFrom(who, address);
}

std::string ClusterSearch::WhereWeLook(NodeId node) const {
  const auto found = found_.find(node);
  return found == found_.end() ? maps_.AddressOf(node) : found->second.at;
}

// It answered lately where we look for it; they are asked one after the other.
bool ClusterSearch::Reaches(NodeId node) const {
  const auto& map = maps_.map();
  const auto round = kEvery * static_cast<std::int64_t>(map ? map->nodes.size() : 0);
  const auto last = answered_.find(node);
  return last != answered_.end() &&
         node_->control_executor().Now() - last->second <= kPatience + round;
}

void ClusterSearch::OnAnswerFrom(NodeId node, const std::string& address) {
  const std::string said = maps_.AddressOf(node);
  const bool where_we_look = address.empty() || address == WhereWeLook(node);
  if (!where_we_look && address != said && Reaches(node)) return;
  answered_[node] = node_->control_executor().Now();
  if (where_we_look) return;
  if (address == said) {
    found_.erase(node);
  } else {
    found_[node] = {address, said};
  }
  SetAddresses();
}

void ClusterSearch::OnTold(NodeId node, const std::string& address) {
  if (node == node_->node() || address.empty()) return;
  if (address == WhereWeLook(node)) return;
  if (address == maps_.AddressOf(node) || !Reaches(node)) Ask(address);
}

void ClusterSearch::SetAddresses() {
  const auto map = maps_.map();
  std::map<NodeId, std::string> addresses;
  for (std::size_t i = 0; map && i < map->nodes.size(); ++i) {
    addresses[map->nodes[i].node] = map->nodes[i].rpc;
  }
  std::erase_if(found_, [&](const auto& item) {
    const auto said = addresses.find(item.first);
    return said != addresses.end() && said->second != item.second.instead_of;
  });
  for (const auto& [node, found] : found_) addresses[node] = found.at;
  node_->transport->SetAddresses(std::move(addresses));
}

}  // namespace decree::node
