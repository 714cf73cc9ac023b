#include "server/node/control/startup/duplicate_check.h"

#include <algorithm>
#include <set>
#include <utility>

#include "kv/base/check.h"
#include "server/node/control/startup/boot.h"

namespace decree::node {
namespace {

constexpr std::uint64_t kDuplicateProbeMs = 1000;

Error AlreadyRunning(const rebalance::NodeRecord& node) {
  return {Errc::kLocked, "node " + ToString(node.id) + " is already running at " + node.rpc +
                             ", and this process uses a copy of its data directory; stop the "
                             "other process first, or join with an empty directory"};
}

}  // namespace

// The saved map may predate a change of this node's address, so newer ones are fetched first.
void DuplicateCheck::CheckSelf(Done done) {
  done_ = std::move(done);
  Executor& executor = node_.control_executor();
  const RpcRequest request{Method::kGetMap, kPlacementShard, kDuplicateProbeMs, {}};
  const RpcReply reply = [this](const RpcResponse& response) { OnMap(response); };
  std::set<std::string> addresses(node_.config.join.begin(), node_.config.join.end());
  const std::string registered = maps_.AddressOf(node_.node());
  if (!registered.empty() && registered != node_.config.advertise_rpc) addresses.insert(registered);
  if (const auto map = maps_.map()) {
    for (const NodeAddress& peer : map->nodes) {
      if (peer.node == node_.node()) continue;
      ++pending_maps_;
      node_.transport->Call(executor, peer.node, Channel::kControl, request, reply);
    }
  }
  pending_maps_ += addresses.size();
  for (const std::string& address : addresses) {
    node_.transport->CallAddress(executor, address, request, reply);
  }
  if (pending_maps_ == 0) ProbeRegisteredAddress();
}

// A copy of a one-node cluster is an independent cluster, and must not adopt the original's map.
void DuplicateCheck::OnMap(const RpcResponse& response) {
  DECREE_CHECK(pending_maps_ > 0);
  if (node_.stopping) return;
  Result<ShardMap> map = DecodeResponse<Method::kGetMap>(response);
  if (response.code == Errc::kOk && map && map->nodes.size() > 1) maps_.Offer(*std::move(map));
  if (--pending_maps_ == 0) ProbeRegisteredAddress();
}

// An unchanged address is probed too: a cloned machine may advertise the address of the original.
void DuplicateCheck::ProbeRegisteredAddress() {
  rebalance::NodeRecord self = DescribeNode(node_, catalogs_, node_.node());
  self.rpc = maps_.AddressOf(node_.node());
  if (self.rpc.empty() || maps_.map()->nodes.size() == 1) return done_({});
  nonce_ = "probe " + std::to_string(node_.control_executor().RandomWord());
  Probe(self, nonce_, [this, self](const GatherAnswer* other) {
    if (!node_.stopping) done_(other != nullptr ? Status(AlreadyRunning(self)) : Status());
  });
}

// The process that reports may itself answer at the registered address, under its new name.
void DuplicateCheck::CheckReport(const rebalance::NodeRecord& registered,
                                 const std::string& claimed, Done done) {
  Probe(registered, {}, [registered, claimed, done = std::move(done)](const GatherAnswer* other) {
    const bool duplicate = other != nullptr && other->address != claimed;
    done(duplicate ? Status(AlreadyRunning(registered)) : Status());
  });
}

// A node answers kGather with its cluster and the incarnation of its first disk. The body must not
// be empty, or release 0.7.0 would answer in a shorter form.
void DuplicateCheck::Probe(const rebalance::NodeRecord& record, std::string body, Found found) {
  node_.transport->CallAddress(
      node_.control_executor(), record.rpc,
      {Method::kGather, kPlacementShard, kDuplicateProbeMs,
       body.empty() ? "probe" : std::move(body)},
      [this, disks = record.disks, found = std::move(found)](const RpcResponse& response) {
        const auto answer = DecodeExtended<GatherResponse>(response);
        const bool same =
            answer && answer->body.cluster == node_.cluster() &&
            std::ranges::count(disks, answer->body.token, &rebalance::DiskRecord::incarnation) > 0;
        found(same ? &answer->body : nullptr);
      });
}

}  // namespace decree::node
