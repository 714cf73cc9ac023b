#include "server/node/control/control_dispatcher.h"

#include <utility>

#include "kv/api/store_query.h"
#include "kv/base/check.h"
#include "server/node/control/startup/gathering.h"

namespace decree::node {

void ControlDispatcher::OnRequest(NodeId from, RpcRequest request, RpcReply reply) {
  DECREE_CHECK(IsForControlPlane(request.method));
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

void ControlDispatcher::OnTransferReceived(store::Disk& disk, ReplicaKey key,
                                           std::shared_ptr<store::Staging> snapshot) {
  DECREE_CHECK(snapshot != nullptr);
  node_->control_executor().Post([this, &disk, key, snapshot = std::move(snapshot)]() mutable {
    to_.replicas.ReplaceRows(disk, key, std::move(snapshot));
  });
}

void ControlDispatcher::OnRepairPostponed(ReplicaKey key) {
  node_->control_executor().Post([this, key] { to_.replicas.Resume(key); });
}

void ControlDispatcher::OnReplicaFailed(store::Disk& disk, ReplicaKey key, const Error& error) {
  node_->control_executor().Post(
      [this, &disk, key, error] { to_.replicas.OnReplicaFailed(disk, key, error); });
}

template <Method kMethod>
void ControlDispatcher::HandleMethod(NodeId from, RpcRequest&& request, RpcReply&& reply) {
  if constexpr (kMethod == Method::kGather) {
    if (to_.duplicates.RefusesProbe(request)) return reply(Refusal(Errc::kConflict));
    reply(AnswerGatherer(*node_, to_.catalogs, request));
  } else if constexpr (kMethod == Method::kGetMap) {
    HandleMap(from, request, reply);
  } else if constexpr (kMethod == Method::kAdmin) {
    to_.placement.HandleAdmin(from, std::move(request), std::move(reply));
  } else if constexpr (kMethod == Method::kJoin) {
    to_.placement.HandleJoin(from, std::move(request), std::move(reply));
  } else if constexpr (kMethod == Method::kReport || kMethod == Method::kReportChanges) {
    to_.placement.HandleReport(from, request, std::move(reply));
  } else if constexpr (kMethod == Method::kReadClock) {
    if (from) to_.peers.OnCalled();
    reply(to_.clocks.Answer(from));
  } else if constexpr (kMethod == Method::kRaiseFormat) {
    to_.format.Handle(request, [this, reply = std::move(reply)](RpcResponse response) {
      reply(std::move(response));
      to_.clocks.Announce();  // idle shards may be able to store their clock offset now
    });
  } else if constexpr (kMethod == Method::kCreateReplica) {
    const auto create = DecodeRequest<kMethod>(request);
    if (!create) return reply(Malformed());
    to_.replicas.Create(*create, std::move(reply));
  } else if constexpr (kMethod == Method::kDestroyReplica) {
    const auto destroy = DecodeRequest<kMethod>(request);
    if (!destroy) return reply(Malformed());
    to_.replicas.Destroy(*destroy, std::move(reply));
  } else {
    static_assert(kMethod == Method::kRelay, "the method has no handler");
    to_.relay.Forward(request, std::move(reply));
  }
}

void ControlDispatcher::Handle(NodeId from, RpcRequest&& request, RpcReply&& reply) {
  if (node_->stopping) return reply(Refusal(Errc::kUnavailable, "this node is stopping"));
  if (!node_->cluster() && request.method != Method::kGather) {
    return reply(Refusal(Errc::kBusy, "this node does not belong to a cluster yet"));
  }
  VisitMethod(request.method, [&]<Method kMethod> {
    if constexpr (IsForControlPlane(kMethod)) {
      HandleMethod<kMethod>(from, std::move(request), std::move(reply));
    }
  });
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
  ShardMap told = *map;
  if (!from && request.body != kMapWithStore) told.store = {};
  RpcResponse response = Success(Encode(told), node_->node());
  response.map_version = map->version;
  response.info->format_level = node_->format_level.load();
  reply(std::move(response));
}

}  // namespace decree::node
