#include "server/node/replica/context/replica_context.h"

#include "kv/base/mark.h"

namespace decree::node {

RpcResponse ReplicaContext::AnswerFrame() const {
  RpcResponse response;
  response.served_by = env_.node();
  response.map_version = env_.map_version();
  response.epoch = replica_.config().epoch;
  return response;
}

RpcResponse ReplicaContext::Refusal() const {
  RpcResponse response = AnswerFrame();
  const bool member = replica_.config().Find(key_.replica) != nullptr;
  response.code = member ? Errc::kNotLeader : Errc::kStaleMap;
  if (!member) SOMETIMES(request_to_a_removed_member);
  const auto leader = replica_.leader();
  if (leader && leader->id != key_.replica) response.leader = leader->node;
  // A removed replica hears no more leaders, but the one that sealed it out usually goes on.
  const consensus::Member* last = replica_.config().Find(replica_.promised().replica);
  if (!member && !leader && last != nullptr) response.leader = last->node;
  return response;
}

RpcResponse ReplicaContext::Busy(const char* detail) const {
  RpcResponse busy = AnswerFrame();
  busy.code = Errc::kBusy;
  busy.detail = detail;
  return busy;
}

}  // namespace decree::node
