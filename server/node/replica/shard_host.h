// The event loop around a Replica. Events and requests only queue up and mark the host. Drive gives
// them to the replica, and carries out its output in the order that consensus/output.h demands. The
// host persists and sends; all other work belongs to the parts listed at the end of the class.
// Lives on one worker; no locks, no Asio.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "consensus/replica.h"
#include "kv/api/read_many.h"
#include "kv/api/rpc.h"
#include "kv/engine/disk.h"
#include "kv/engine/pending_rows.h"
#include "kv/state/state_machine.h"
#include "rebalance/move/move.h"
#include "server/node/replica/context/host_env.h"
#include "server/node/replica/context/leadership_tracker.h"
#include "server/node/replica/context/replica_context.h"
#include "server/node/replica/membership/membership_changer.h"
#include "server/node/replica/read/lease_gate.h"
#include "server/node/replica/read/read_executor.h"
#include "server/node/replica/read/read_publisher.h"
#include "server/node/replica/read/read_queue.h"
#include "server/node/replica/read/view_pinner.h"
#include "server/node/replica/read/watch_service.h"
#include "server/node/replica/replica_driver.h"
#include "server/node/replica/storage/applier.h"
#include "server/node/replica/storage/compaction_trigger.h"
#include "server/node/replica/storage/damage_detector.h"
#include "server/node/replica/storage/digest_runner.h"
#include "server/node/replica/storage/log_truncator.h"
#include "server/node/replica/storage/recounter.h"
#include "server/node/replica/storage/requested_compaction.h"
#include "server/node/replica/storage/split_compactor.h"
#include "server/node/replica/storage/sweeper.h"
#include "server/node/replica/write/write_pipeline.h"
#include "server/node/snapshot/log_search.h"
#include "server/node/snapshot/snapshot_receiver.h"
#include "server/node/snapshot/snapshot_sender.h"
#include "server/node/txn/lock_queue.h"
#include "server/node/txn/transaction_recovery.h"

namespace decree::node {

// Opens the state machine of a shard over its rows: KvMachine, or the placement group's own.
using MachineFactory = std::function<Result<std::unique_ptr<store::StateMachine>>(
    store::Engine&, const consensus::Config& genesis)>;

class ShardHost final : public std::enable_shared_from_this<ShardHost>,
                        private HostLoop,
                        private Applier::Listener,
                        private SnapshotReceiver::Listener {
 public:
  using Rows = Result<std::unique_ptr<store::Engine>>;
  struct Stored {
    std::unique_ptr<store::PendingRows> rows;
    std::unique_ptr<store::StateMachine> machine;
    consensus::Recovered log;
    bool from_snapshot = false;  // the rows have just been installed
  };
  // On a background thread of the disk: reads the state machine and the log of a replica whose rows
  // the disk has opened (Disk::OpenRows). No other host can have the rows meanwhile, so none adds
  // to the log. `genesis` is the configuration before slot 1, empty for a learner shell.
  static Result<Stored> Load(store::Disk& disk, ReplicaKey key, const consensus::Config& genesis,
                             const MachineFactory& factory, Rows rows);
  static Result<std::shared_ptr<ShardHost>> Open(HostEnv& env, ReplicaDriver& driver,
                                                 store::Disk& disk, ReplicaKey key, Stored stored);
  // On a background thread of the disk, with no host open: received rows take the place of the
  // replica's own.
  static Rows Install(store::Disk& disk, ReplicaKey key, store::Staging& received);
  ~ShardHost();

  // ---- events ----
  void Start() { Request(&Requests::tick); }
  void Receive(consensus::Envelope&& envelope);
  void DeliverSplit(const ChangeMembers& change);  // to a twin that has every slot before it
  // Of a replica that is asleep: its leader, or a majority, is to show itself.
  void WakeUp() override;
  // Tells the best peer to take over, unless one was told and may still do so; see leading(). Ask
  // again: a peer that does not take over is followed by the next one.
  void GiveUpLeadership() { Request(&Requests::hand_over); }
  // Call it after follower reads were turned off. True: the lease is not released yet.
  bool ReleaseReadLease();
  // Fails all pending requests. Nothing is sent or persisted afterwards.
  void Close();
  // Other threads still read the rows of this closed host, so it must not be destroyed yet.
  bool HasReaders() const { return publisher_.HasReaders() || pinner_.HasViews(); }

  // ---- for the ReplicaDriver ----
  void Drive();
  void OnPersisted(LoggedRecord&& record, const Status& status);
  std::uint64_t& last_report() { return last_report_; }

  // ---- requests ----
  void Write(PendingWrite&& write) {
    if (membership_.Excludes(*write.command)) {
      return write.reply.Send(context_.Busy("the shard is splitting; retry later"));
    }
    membership_.OnRequest(write.command->key);
    locks_.Write(std::move(write));
  }
  // A command of the node's own, which bypasses admission.
  void Write(const Command& command, RpcReply&& reply) {
    Write({EncodedCommand(command), {std::move(reply), Now()}});
  }
  void Read(ReadRequest&& request, RpcReply&& reply, Duration timeout = kDefaultTimeout) {
    membership_.OnRequest(request.key);
    reads_.Read(std::move(request), std::move(reply), timeout);
  }
  std::optional<Result<ReadResult>> TryRead(const ReadRequest& request) {
    membership_.OnRequest(request.key);
    return reads_.TryRead(request);
  }
  void Scan(ScanRequest&& request, RpcReply&& reply) {
    reads_.Scan(std::move(request), std::move(reply));
  }
  void Scan(ShardScan&& scan, RpcReply&& reply) { reads_.Scan(std::move(scan), std::move(reply)); }
  void ReadMany(ReadManyRequest&& request, RpcReply&& reply, Duration timeout = kDefaultTimeout) {
    reads_.ReadMany(std::move(request), std::move(reply), timeout);
  }
  void ReadBatch(txn::ReadBatch&& request, RpcReply&& reply, Duration timeout = kDefaultTimeout) {
    reads_.ReadBatch(std::move(request), std::move(reply), timeout);
  }
  void OnResolved(txn::AttemptId id) { recovery_.OnResolved(id); }
  // Reads an applied slot that covers every write acknowledged before the call.
  void ReadSlot(RpcReply&& reply) { reads_.ReadSlot(std::move(reply)); }
  void Watch(WatchRequest&& request, RpcReply&& reply) {
    watches_.Watch(std::move(request), std::move(reply));
  }
  const std::vector<KeyCount>& key_counts() const { return digests_.key_counts(); }
  ViewPinner& pinner() { return pinner_; }
  WatchService& watches() { return watches_; }
  void Change(ChangeMembers&& change, RpcReply&& reply) {
    membership_.Start(std::move(change), std::move(reply));
  }

  // ---- storage and snapshots; the parts' headers give the contracts ----
  // Applying may wait for the disk. Call this before copying the rows.
  void ApplyWaiting() { applier_.ApplyWaiting(); }
  void Flush() { truncator_.Flush(); }
  void ReleaseLog() { truncator_.ReleaseLog(); }
  Slot flushed() const { return truncator_.flushed(); }
  CompactProgress Compact(std::uint64_t id) { return requested_compaction_.Poll(id); }
  using SnapshotFiles = SnapshotSender::Files;
  using SnapshotDone = SnapshotSender::Done;
  void OpenSnapshot(ReplicaId reader, SnapshotDone done);
  std::shared_ptr<store::RowCut> TakeCut(store::CutMemory memory);  // of what a backup restores
  void OpenCut(std::shared_ptr<store::RowCut> cut, SnapshotDone done);
  std::optional<FitSource> FindSource(ReplicaId reader, ReplicaId avoid) const {
    return sender_.FindSource(reader, avoid);
  }
  SnapshotFiles PinLog(ReplicaId reader, Slot slot) { return sender_.PinLog(reader, slot); }
  void SetFetchPace(FetchPace pace) { receiver_.SetPace(pace); }
  void SetWriteLimit(std::uint64_t bytes_per_s) { writes_.SetLimit(bytes_per_s); }
  void TakeRoom(std::shared_ptr<SpacePromise> room) { receiver_.SetReservation(std::move(room)); }

  // ---- facts ----
  const ReplicaKey& key() const { return context_.key(); }
  store::Disk& disk() const { return *disk_; }
  DiskHealth& disk_health() const { return context_.disk_health(); }
  DamageDetector& damage() { return damage_; }
  const store::PendingRows& engine() const { return *engine_; }
  const consensus::Replica& replica() const { return *replica_; }
  const store::MachineFacts& facts() const { return machine_->facts(); }
  store::StateMachine& machine() { return *machine_; }
  bool fetching() const { return receiver_.fetch() != nullptr; }  // it waits for a snapshot
  const SnapshotReceiver& receiver() const { return receiver_; }
  bool fenced() { return kv_ != nullptr && kv_->transactions().participant.IsFenced(Time()); }
  bool leading() const { return !closed() && replica_->ReadyLeader(); }
  WallMs Time() { return writes_.clock().Time(); }  // replicated; leading only
  void OnClusterClockMoved();
  bool closed() const { return context_.closed(); }
  std::uint64_t operations() const {
    return writes_.operations() + reads_.operations() + direct_reads();
  }
  std::uint64_t applied_writes() const { return applied_writes_; }
  std::uint64_t local_reads() const { return publisher_.local_reads(); }
  std::uint64_t direct_reads() const { return publisher_.direct_reads(); }
  rebalance::ReplicaStatus Describe() const;
  void TrimMemory() {  // regularly, also while it sleeps
    if (kv_) kv_->TrimHeads();
  }
  rebalance::LogStatus DescribeLog() { return truncator_.Describe(); }
  RpcResponse Refusal() const { return context_.Refusal(); }
  RpcResponse SplitRefusal() const { return context_.SplitRefusal(); }
  Depth depth() const { return facts().split.range.depth; }  // as applied
  Depth compacted_depth() const { return kv_ != nullptr ? kv_->compacted_depth() : 0; }
  std::uint64_t answer_bytes() const { return kv_ != nullptr ? kv_->Usage().answer_bytes : 0; }
  bool HasHotTag() const;
  LimitPercents MeasureLimits() const;
  RpcResponse Redirect() override;

 private:
  // For the next Drive.
  struct Requests {
    bool tick = false;
    bool wake_up = false;
    bool hand_over = false;
  };

  ShardHost(HostEnv& env, ReplicaDriver& driver, store::Disk& disk, ReplicaKey key,
            std::unique_ptr<store::PendingRows> engine,
            std::unique_ptr<store::StateMachine> machine,
            std::unique_ptr<consensus::Replica> replica);

  HostEnv& env() const { return context_.env(); }
  Instant Now() const { return context_.Now(); }
  consensus::Member Self() const { return {key().replica, env().node()}; }
  Status CheckRows(Slot trimmed, Slot watermark) const;

  void Mark() override;
  void Request(bool Requests::*request);
  void WakeAt(Instant when) override;
  void Step(consensus::Envelope& envelope);
  bool Tick();
  void HandOver();
  Instant FirstDeadline() const;
  void ScheduleDeadlines(bool ticked);
  void CarryOutAll();
  bool CarryOut(consensus::Output&& output);
  void SendAll(std::vector<consensus::Outgoing>& messages);
  void OnSnapshotNeeded(const consensus::SnapshotNeed& need);
  void OnLeadershipChange();

  bool AwaitsLeader() const override { return leadership_.AwaitsLeader(); }
  void Fail(const Error& error) override;
  void OnRunApplied(const AppliedRun& run, Instant started, Instant ended) override;
  void OnAppliedSlotAdvanced() override;
  void OnSnapshotReceived(Slot at_least, std::unique_ptr<store::Staging> staged) override;

  ReplicaDriver& driver_;
  store::Disk* const disk_;
  const std::unique_ptr<store::PendingRows> engine_;
  const std::unique_ptr<store::StateMachine> machine_;
  store::KvMachine* const kv_;  // machine_, if this is a numbered shard
  const std::unique_ptr<consensus::Replica> replica_;
  ReplicaContext context_;
  bool marked_ = false;
  bool driving_ = false;
  std::uint64_t applied_writes_ = 0;
  bool state_changed_ = false;  // applied slot or leadership, since ScheduleDeadlines
  Requests requests_;
  std::vector<LoggedRecord> persisted_;
  std::vector<consensus::Envelope> inbox_;
  Instant replica_wake_at_ = kNever;
  Instant tick_at_ = kNever;
  Instant next_stall_transfer_;
  std::uint64_t last_report_ = 0;
  Timer timer_;

  // Each part refers only to members declared above it.
  LeadershipTracker leadership_;
  DamageDetector damage_;
  LeaseGate lease_gate_;
  TombstoneTracker tombstones_;
  WritePipeline writes_;
  TransactionRecovery recovery_;
  LockQueue locks_;
  Applier applier_;
  ReadExecutor executor_;
  ReadPublisher publisher_;
  ReadQueue reads_;
  MembershipChanger membership_;
  DigestRunner digests_;
  SnapshotSender sender_;
  LogTruncator truncator_;
  CompactionTrigger compactions_;
  RequestedCompaction requested_compaction_;
  SnapshotReceiver receiver_;
  LogSearch log_search_;
  WatchService watches_;
  Sweeper sweeper_;
  SplitCompactor split_compactor_;
  Recounter recounter_;
  ViewPinner pinner_;
};

}  // namespace decree::node
