#include "server/node/context/replica_context.h"

#include "kv/api/split.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::node {

bool ReplicaContext::Hear(ShardId group) {
  if (group == key_.shard) {
    heard_ = Heard::kOwnGroup;
    return true;
  }
  if (heard_ == Heard::kNobody) heard_ = Heard::kParent;
  return group == this->group();
}

ShardId ReplicaContext::group() const {
  const bool follows_parent =
      heard_ == Heard::kParent && !replica_.range().IsAfterSplitOf(key_.shard);
  return follows_parent ? ParentOf(key_.shard) : key_.shard;
}

RpcResponse ReplicaContext::SplitRefusal() const {
  SOMETIMES(request_refused_after_a_split);
  return AsSplitRefusal(AnswerFrame(), replica_.range());
}

std::optional<RpcResponse> ReplicaContext::CheckDepth(Depth assumed) const {
  const ShardRange& range = facts().split.range;
  const bool is_twin = range.depth != 0 && !range.IsAfterSplitOf(key_.shard);
  if (assumed == range.depth && !is_twin) return std::nullopt;
  if (assumed < range.depth && !is_twin) return SplitRefusal();
  if (DECREE_BUG(SHALLOWER_REPLICA_SERVES)) return std::nullopt;
  RpcResponse behind = Refusal();
  behind.code = Errc::kUnavailable;
  behind.detail = "this replica has not yet applied the split of shard " + ToString(key_.shard);
  return behind;
}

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
