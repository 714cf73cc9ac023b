// Runs a shard's membership changes and leadership transfers, one at a time, and tells the write
// pipeline when a Seal pauses writes.
#pragma once

#include <optional>
#include <string_view>

#include "consensus/replica.h"
#include "server/node/replica/context/replica_context.h"
#include "server/node/replica/membership/cache_warmer.h"
#include "server/node/replica/membership/member_change.h"
#include "server/node/replica/write/write_pipeline.h"

namespace decree::node {

class MembershipChanger {
 public:
  MembershipChanger(const ReplicaContext& context, HostLoop& loop, consensus::Replica& replica,
                    const store::StateMachine& machine, WritePipeline& writes)
      : context_(context),
        loop_(loop),
        replica_(replica),
        kv_(dynamic_cast<const store::KvMachine*>(&machine)),
        writes_(writes),
        warmer_(context, machine) {}

  // A client reads or writes this key.
  void OnRequest(std::string_view key) { warmer_.OnRequest(key); }
  // X5: no new transaction may prepare while a Split waits for the open ones.
  bool Excludes(const CommandView& command) const;

  void Start(ChangeMembers&& change, RpcReply&& reply);
  // Advances the current change, if any. True: the replica may have new output.
  bool Step();
  // When Step must be called even if no event arrives.
  Instant deadline() const { return change_ && !warming_ ? change_->deadline() : kNever; }
  void Close(const RpcResponse& answer);

 private:
  bool HasStuckIntent() const;

  const ReplicaContext& context_;
  HostLoop& loop_;
  consensus::Replica& replica_;
  const store::KvMachine* const kv_;  // null in the placement group
  WritePipeline& writes_;

  CacheWarmer warmer_;
  std::optional<MemberChange> change_;
  MoveId last_split_;
  Duration transaction_wait_{};  // of its latest attempt
  bool warming_ = false;         // change_ is a transfer that waits for warmer_
};

}  // namespace decree::node
