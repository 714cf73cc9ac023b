#include "client/src/transport/endpoint_check.h"

#include <algorithm>
#include <set>

#include "kv/base/check.h"
#include "kv/base/cluster_name.h"

namespace decree::client {
namespace {

// How long silent endpoints are awaited after the first Hello. A founder is always node 1, so any
// other ID proves a cluster of several nodes.
constexpr Duration kWaitBesideFounder = 250ms;
constexpr Duration kWaitBesideMember = 50ms;

// Empty if the endpoints have named one cluster at most.
std::string DescribeClusterConflict(const std::vector<Link*>& links) {
  std::set<ClusterId> clusters;
  std::string list;
  for (const Link* link : links) {
    if (!link->cluster()) continue;
    clusters.insert(link->cluster());
    list += (list.empty() ? "" : ", ") + link->address() + " to " + ClusterName(link->cluster());
  }
  if (clusters.size() < 2) return {};
  return "the endpoints belong to different clusters: " + list +
         ". Remove the wrong endpoint. If its node has lost its data, restart it with an empty "
         "directory and --join";
}

}  // namespace

void EndpointCheck::Hold(RpcRequest request, RpcReply reply) {
  DECREE_CHECK(!passed_);
  const Instant deadline = loop_.Now() + milliseconds(request.timeout_ms);
  const std::uint64_t call = next_call_++;
  held_.emplace(call, HeldCall{std::move(request), std::move(reply), deadline});
  loop_.RunAt(deadline, scope_.Guard([this, call] { Expire(call); }));
  for (Link* link : hooks_.links()) link->Dial();
  OnLinkChanged();
}

std::string EndpointCheck::DescribeLateConflict() {
  const std::vector<Link*> links = hooks_.links();
  for (Link* link : links) {
    if (!link->cluster()) link->Dial();  // its node may have been down so far
  }
  return DescribeClusterConflict(links);
}

// Posted, because the link that reports may be dropped.
void EndpointCheck::OnLinkChanged() {
  if (!held_.empty()) loop_.Post(scope_.Guard([this] { Evaluate(); }));
}

void EndpointCheck::Close() {
  scope_.Cancel();
  RefuseAll(Errc::kUnavailable, "the client is closing");
}

void EndpointCheck::Evaluate() {
  if (held_.empty()) return;
  const std::vector<Link*> links = hooks_.links();
  if (const std::string conflict = DescribeClusterConflict(links); !conflict.empty()) {
    first_hello_ = kNever;
    hooks_.reset();  // the next call succeeds if the wrong node has gone by then
    return RefuseAll(Errc::kWrongCluster, conflict);
  }
  const bool any_open = std::ranges::any_of(links, &Link::open);
  if (std::ranges::any_of(links, &Link::dialling)) {
    if (!any_open) return;
    first_hello_ = std::min(first_hello_, loop_.Now());
    const auto has_joined = [](const Link* link) { return link->node() > NodeId{1}; };
    const bool member = std::ranges::any_of(links, has_joined);
    const Instant until = first_hello_ + (member ? kWaitBesideMember : kWaitBesideFounder);
    if (loop_.Now() < until) {
      loop_.RunAt(until, scope_.Guard([this] { Evaluate(); }));
      return;
    }
  }
  passed_ = any_open;
  SendAll();  // if every link has failed, one of them refuses the calls with its reason
}

void EndpointCheck::Expire(std::uint64_t call) {
  const auto late = held_.extract(call);
  if (late.empty()) return;
  std::string silent;
  for (const Link* link : hooks_.links()) {
    if (!link->open()) silent += (silent.empty() ? " from " : ", ") + link->address();
  }
  late.mapped().reply(
      {.code = Errc::kUnavailable, .detail = "timed out waiting for a response" + silent});
}

void EndpointCheck::SendAll() {
  for (auto& [id, call] : std::exchange(held_, {})) {
    const Duration left = std::max<Duration>(call.deadline - loop_.Now(), 1ms);
    call.request.timeout_ms = static_cast<std::uint64_t>(left / 1ms);
    hooks_.send(std::move(call.request), std::move(call.reply));
  }
}

void EndpointCheck::RefuseAll(Errc code, const std::string& why) {
  for (auto& [id, call] : std::exchange(held_, {})) call.reply({.code = code, .detail = why});
}

}  // namespace decree::client
