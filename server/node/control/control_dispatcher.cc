#include "server/node/control/control_dispatcher.h"

#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "server/node/control/control.h"

namespace decree::node {

bool ControlDispatcher::Handles(Method method) const { return Control::Owns(method); }

void ControlDispatcher::OnRequest(NodeId from, RpcRequest request, RpcReply reply) {
  DECREE_CHECK(Handles(request.method));
  node_->control_executor().Post(
      [node = node_, from, request = std::move(request), reply = std::move(reply)]() mutable {
        node->control->Handle(from, std::move(request), std::move(reply));
      });
}

void ControlDispatcher::OnStatusRequest(ReplicaKey key, rebalance::ReplicaStatus status,
                                        RpcReply reply) {
  node_->control_executor().Post(
      [node = node_, key, status = std::move(status), reply = std::move(reply)]() mutable {
        node->control->AnswerStatus(key, std::move(status), reply);
      });
}

// Not posted: the placement leader's work must stop in the same turn as the leadership ends.
void ControlDispatcher::OnPlacementChanged() {
  DECREE_CHECK(node_->control != nullptr);
  node_->control->OnPlacementHost();
}

void ControlDispatcher::OnSnapshotReceived(store::Disk& disk, ReplicaKey key,
                                           std::shared_ptr<store::Staging> snapshot) {
  DECREE_CHECK(snapshot != nullptr);
  node_->control_executor().Post(
      [node = node_, &disk, key, snapshot = std::move(snapshot)]() mutable {
        node->control->ReplaceRows(disk, key, std::move(snapshot));
      });
}

void ControlDispatcher::OnReplicaFailed(store::Disk& disk, ReplicaKey key, const Error& error) {
  node_->control_executor().Post([node = node_, &disk, key, error] {
    if (error == Errc::kBusy) return node->control->OnReplicaBusy(disk, key, error);
    SOMETIMES(replica_failed_with_its_disk);
    node->control->OnDiskFailed(disk, error);
  });
}

}  // namespace decree::node
