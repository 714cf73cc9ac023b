// Runs a shard's membership changes and leadership transfers, one at a time, and measures the
// pause of writes that a Seal causes.
#pragma once

#include <optional>
#include <string_view>

#include "consensus/replica.h"
#include "server/node/context/replica_context.h"
#include "server/node/group/cache_warmer.h"
#include "server/node/group/member_change.h"
#include "server/node/group/replica_service.h"
#include "server/node/group/switch_pause.h"

namespace decree::node {

class MembershipChanger {
 public:
  MembershipChanger(const ReplicaContext& context, HostLoop& loop, ReplicaService& service,
                    consensus::Replica& replica, const store::StateMachine& machine)
      : context_(context),
        loop_(loop),
        service_(service),
        replica_(replica),
        warmer_(context, machine) {}

  // A client reads or writes this key.
  void OnRequest(std::string_view key) { warmer_.OnRequest(key); }
  bool ends_leases() const { return change_ && !warming_ && change_->ends_leases(); }
  bool splitting() const { return change_ && change_->splits(); }

  void Start(ChangeMembers&& change, RpcReply&& reply);
  // Advances the current change, if any. True: the replica may have new output.
  bool Step();
  // When Step must be called even if no event arrives.
  Instant deadline() const { return change_ && !warming_ ? change_->deadline() : kNever; }
  void Close(const RpcResponse& answer);

  // ---- the pause of writes ----
  void OnWriteArrived() {
    if (pause_.holding()) pause_.OnWriteWaits(context_.Now());
  }
  void OnRoleChanged();
  // Whether a replica that does not lead should keep its writes, because it may lead in a moment.
  bool WritesAwaitElection() const;
  const SwitchPause& pause() const { return pause_; }

 private:
  void BeginPause();
  void EndPauseIfReady();

  const ReplicaContext& context_;
  HostLoop& loop_;
  ReplicaService& service_;
  consensus::Replica& replica_;

  CacheWarmer warmer_;
  SwitchPause pause_;
  std::optional<MemberChange> change_;
  MoveId last_split_;
  Duration transaction_wait_{};  // of its latest attempt
  bool warming_ = false;         // change_ is a transfer that waits for warmer_
};

}  // namespace decree::node
