// Runs a shard's membership changes, one at a time, and tells the write pipeline when a Seal pauses
// writes.
#pragma once

#include <optional>

#include "consensus/replica.h"
#include "server/node/replica/host_loop.h"
#include "server/node/replica/member_change.h"
#include "server/node/replica/replica_context.h"
#include "server/node/replica/write_pipeline.h"

namespace decree::node {

class MembershipChanger {
 public:
  MembershipChanger(const ReplicaContext& context, HostLoop& loop, consensus::Replica& replica,
                    WritePipeline& writes)
      : context_(context), loop_(loop), replica_(replica), writes_(writes) {}

  void Start(ChangeMembers&& change, RpcReply&& reply);
  // Advances the current change, if any. True: the replica may have new output.
  bool Step();
  // When Step must be called even if no event arrives.
  Instant deadline() const { return change_ ? change_->deadline() : kNever; }
  void Close(const RpcResponse& answer);

 private:
  const ReplicaContext& context_;
  HostLoop& loop_;
  consensus::Replica& replica_;
  WritePipeline& writes_;

  std::optional<MemberChange> change_;
};

}  // namespace decree::node
