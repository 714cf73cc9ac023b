#include "server/node/control/control_dispatcher.h"

#include <utility>

#include "kv/base/check.h"
#include "server/node/control/gathering.h"

namespace decree::node {

bool ControlDispatcher::Handles(Method method) const {
  switch (method) {
    case Method::kGetMap:
    case Method::kAdmin:
    case Method::kJoin:
    case Method::kReport:
    case Method::kCreateReplica:
    case Method::kDestroyReplica:
    case Method::kGather:
    case Method::kRelay:
    case Method::kRaiseFormat:
    case Method::kReportChanges:
    case Method::kReadClock:
      return true;
    default:
      return false;
  }
}

void ControlDispatcher::OnRequest(NodeId from, RpcRequest request, RpcReply reply) {
  DECREE_CHECK(Handles(request.method));
  node_->control_executor().Post(
      [this, from, request = std::move(request), reply = std::move(reply)]() mutable {
        Handle(from, std::move(request), std::move(reply));
      });
}

void ControlDispatcher::OnStatusRequest(ReplicaKey key, rebalance::ReplicaStatus status,
                                        RpcReply reply) {
  node_->control_executor().Post(
      [this, key, status = std::move(status), reply = std::move(reply)]() mutable {
        to_.replicas.AnswerStatus(key, std::move(status), reply);
      });
}

// Not posted: the placement leader's work must stop in the same turn as the leadership ends.
void ControlDispatcher::OnPlacementChanged() { to_.placement_changed(); }

void ControlDispatcher::OnSnapshotReceived(store::Disk& disk, ReplicaKey key,
                                           std::shared_ptr<store::Staging> snapshot) {
  DECREE_CHECK(snapshot != nullptr);
  node_->control_executor().Post([this, &disk, key, snapshot = std::move(snapshot)]() mutable {
    to_.replicas.ReplaceRows(disk, key, std::move(snapshot));
  });
}

void ControlDispatcher::OnReplicaFailed(store::Disk& disk, ReplicaKey key, const Error& error) {
  node_->control_executor().Post(
      [this, &disk, key, error] { to_.replicas.OnReplicaFailed(disk, key, error); });
}

void ControlDispatcher::Handle(NodeId from, RpcRequest&& request, RpcReply&& reply) {
  if (node_->stopping) return reply(Refusal(Errc::kUnavailable, "this node is stopping"));
  if (request.method == Method::kGather) {
    if (to_.duplicates.RefusesProbe(request)) return reply(Refusal(Errc::kConflict));
    return reply(AnswerGatherer(*node_, to_.catalogs, request));
  }
  if (!node_->cluster()) {
    return reply(Refusal(Errc::kBusy, "this node does not belong to a cluster yet"));
  }
  switch (request.method) {
    case Method::kGetMap:
      return HandleMap(from, request, reply);
    case Method::kAdmin:
      return to_.placement.HandleAdmin(from, std::move(request), std::move(reply));
    case Method::kJoin:
      return to_.placement.HandleJoin(from, std::move(request), std::move(reply));
    case Method::kReport:
    case Method::kReportChanges:
      return to_.placement.HandleReport(request, std::move(reply));
    case Method::kReadClock:
      return reply(to_.clocks.Answer(from));
    case Method::kRaiseFormat:
      return to_.format.Handle(request, [this, reply = std::move(reply)](RpcResponse response) {
        reply(std::move(response));
        to_.clocks.Announce();  // idle shards may be able to store their clock offset now
      });
    case Method::kCreateReplica: {
      const Result<CreateReplica> create = Decode<CreateReplica>(request.body);
      if (!create) return reply(Malformed());
      return to_.replicas.Create(*create, std::move(reply));
    }
    case Method::kDestroyReplica: {
      const Result<DestroyReplica> destroy = Decode<DestroyReplica>(request.body);
      if (!destroy) return reply(Malformed());
      return to_.replicas.Destroy(*destroy, std::move(reply));
    }
    case Method::kRelay:
      return to_.relay.Forward(request, std::move(reply));
    default:
      reply(Refusal(Errc::kInvalidArgument,
                    "unknown method " + std::to_string(static_cast<unsigned>(request.method))));
  }
}

// A node that finds nobody tells those it asks where it is, and who else there is
// (cluster_search.h).
void ControlDispatcher::HandleMap(NodeId from, const RpcRequest& request, const RpcReply& reply) {
  if (from && !request.body.empty()) {
    if (const auto call = Decode<HistoryCall>(request.body)) {
      return reply(Success(Encode(to_.restores.Exchange(from, call->exchange))));
    }
    Result<SearchCall> told = Decode<SearchCall>(request.body);
    if (!told) return reply(Malformed());
    if (told->map) to_.maps.Offer(*std::move(told->map));
    to_.search.OnTold(from, told->address);
  }
  const auto map = to_.maps.map();
  if (!map) return reply(Refusal(Errc::kBusy, "this node is starting"));
  RpcResponse response = Success(Encode(*map), node_->node());
  response.map_version = map->version;
  response.info->format_level = node_->format_level.load();
  reply(std::move(response));
}

}  // namespace decree::node
