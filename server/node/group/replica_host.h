// Runs one replica of a Paxos group: it persists, sends, applies, truncates the log, transfers
// rows, changes members and computes digests. Everything else is the job of its ReplicaService.
//
// Events only queue up and mark the host. Its driver then calls Drive, which gives them to the
// replica and carries out the output in the order that consensus/output.h demands. Within that
// pass:
//
//   receive -> tick -> apply and confirm reads -> propose -> publish
//
// Its output is carried out only in the first four phases, and the messages leave after the last.
// So local readers know of every slot and lease that a peer can have heard about. Between passes, a
// transfer may apply the slots that are already chosen.
//
// A closed host sends and persists nothing. All calls are made on one worker.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "consensus/replica.h"
#include "kv/api/rpc.h"
#include "rebalance/move/move.h"
#include "server/node/compaction/requested_compaction.h"
#include "server/node/context/damage_detector.h"
#include "server/node/context/replica_context.h"
#include "server/node/group/applier.h"
#include "server/node/group/digest_runner.h"
#include "server/node/group/leader_clock.h"
#include "server/node/group/leadership_tracker.h"
#include "server/node/group/lease_gate.h"
#include "server/node/group/log_truncator.h"
#include "server/node/group/membership_changer.h"
#include "server/node/group/replica_driver.h"
#include "server/node/group/replica_service.h"
#include "server/node/group/stored_replica.h"
#include "server/node/transfer/log_search.h"
#include "server/node/transfer/transfer_receiver.h"
#include "server/node/transfer/transfer_sender.h"

namespace decree::node {

class ReplicaHost final : public HostLoop,
                          private Applier::Listener,
                          private TransferReceiver::Listener {
 public:
  // It does not call `service` before Start, so the service may own the host.
  ReplicaHost(HostEnv& env, ReplicaDriver& driver, ReplicaService& service,
              RecoveredReplica recovered);
  ReplicaHost(const ReplicaHost&) = delete;
  ReplicaHost& operator=(const ReplicaHost&) = delete;

  // ---- events ----
  // The first one. `self` points to this host, and expires with it.
  void Start(std::weak_ptr<ReplicaHost> self);
  void Receive(consensus::Envelope&& envelope);
  void DeliverSplit(const ChangeMembers& change);  // to a twin that has every slot before it
  // Tells the best peer to take over, unless one was told and may still do so. Ask again: a peer
  // that does not take over is followed by the next one.
  void GiveUpLeadership() { Request(&Requests::hand_over); }
  void OnClusterClockMoved();
  void Close();  // answers all pending requests

  // ---- for the ReplicaDriver ----
  void Drive();
  void OnPersisted(LoggedRecord&& record, const Status& status);
  const std::weak_ptr<ReplicaHost>& self() const { return self_; }
  std::uint64_t& last_report() { return last_report_; }

  // ---- for the service ----
  // These two only within a pass, before it publishes.
  void CarryOutAll();
  void HandOver();  // as GiveUpLeadership, but at once
  void OnPrefetched(Slot slot) { applier_.OnPrefetched(slot); }
  void NotifyOwner() { driver_.owner().HostChanged(*this); }

  // ---- HostLoop ----
  void Mark() override;
  void WakeAt(Instant when) override;
  void WakeUp() override;
  RpcResponse Redirect() override;
  bool AwaitsLeader() const override { return leadership_.AwaitsLeader(); }
  void ApplyWaiting() override { applier_.ApplyWaiting(); }
  void Fail(const Error& error) override;

  // ---- state ----
  const ReplicaContext& context() const { return context_; }
  const ReplicaKey& key() const { return context_.key(); }
  store::Disk& disk() const { return context_.disk(); }
  store::PendingRows& rows() const { return *rows_; }
  std::shared_ptr<store::PendingRows> RetireRows();    // after Close, for views that outlive it
  consensus::Replica& replica() { return *replica_; }  // only the service may step it
  const consensus::Replica& replica() const { return *replica_; }
  const store::MachineFacts& facts() const { return machine_->facts(); }
  bool closed() const { return context_.closed(); }
  bool leading() const { return !closed() && replica_->ReadyLeader(); }
  std::uint64_t applied_writes() const { return applied_writes_; }  // of clients
  rebalance::ReplicaStatus Describe() const;

  // ---- parts; their headers give the contracts ----
  const LeadershipTracker& leadership() const { return leadership_; }
  LeaderClock& clock() { return clock_; }
  DamageDetector& damage() { return damage_; }
  MembershipChanger& membership() { return membership_; }
  const DigestRunner& digests() const { return digests_; }
  LogTruncator& log() { return log_; }
  RequestedCompaction& compaction() { return compaction_; }
  TransferSender& sender() { return sender_; }
  TransferReceiver& receiver() { return receiver_; }

 private:
  enum class Phase : std::uint8_t { kIdle, kReceive, kTick, kApply, kPropose, kPublish };
  // For the next pass.
  struct Requests {
    bool tick = false;
    bool wake_up = false;
    bool hand_over = false;
  };

  HostEnv& env() const { return context_.env(); }
  Instant Now() const { return context_.Now(); }
  consensus::Member Self() const { return {key().replica, env().node()}; }

  void Request(bool Requests::* request);
  void Enter(Phase phase);
  void ReceiveAll();
  void Step(consensus::Envelope& envelope);
  void Tick(const Requests& requests);
  Instant FirstDeadline() const;
  void ScheduleDeadlines(bool ticked);
  bool CarryOut(consensus::Output&& output);
  void SendAll(std::vector<consensus::Outgoing>& messages);
  void OnTransferNeeded(const consensus::SnapshotNeed& need);
  void OnLeadershipChange();

  void OnRunApplied(const AppliedRun& run, Instant started, Instant ended) override;
  void OnAppliedSlotAdvanced() override;
  void OnTransferReceived(Slot at_least, std::unique_ptr<store::Staging> staged) override;

  ReplicaDriver& driver_;
  ReplicaService& service_;
  std::weak_ptr<ReplicaHost> self_;
  const std::shared_ptr<store::PendingRows> rows_;
  const std::unique_ptr<store::StateMachine> machine_;
  const std::unique_ptr<consensus::Replica> replica_;
  ReplicaContext context_;
  Phase phase_ = Phase::kIdle;
  bool hands_over_ = false;  // once no client holds a lease
  bool marked_ = false;
  bool state_changed_ = false;  // applied slot or leadership, since ScheduleDeadlines
  Requests requests_;
  std::vector<LoggedRecord> persisted_;
  std::vector<consensus::Envelope> inbox_;
  Instant replica_wake_at_ = kNever;
  Instant tick_at_ = kNever;
  Timer timer_;
  std::uint64_t applied_writes_ = 0;
  std::uint64_t last_report_ = 0;

  // Each part refers only to members declared above it.
  LeadershipTracker leadership_;
  LeaderClock clock_;
  DamageDetector damage_;
  LeaseGate lease_gate_;
  Applier applier_;
  MembershipChanger membership_;
  DigestRunner digests_;
  TransferSender sender_;
  LogTruncator log_;
  RequestedCompaction compaction_;
  TransferReceiver receiver_;
  LogSearch log_search_;
};

}  // namespace decree::node
