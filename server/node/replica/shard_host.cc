#include "server/node/replica/shard_host.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/engine/row_buffer.h"

namespace decree::node {

ShardHost::ShardHost(HostEnv& env, store::Disk& disk, ReplicaKey key)
    : env_(&env),
      disk_(&disk),
      key_(key),
      room_(std::make_shared<SpacePromise>(env.space_ledger(disk))) {}

ShardHost::~ShardHost() = default;

Result<std::shared_ptr<ShardHost>> ShardHost::Open(HostEnv& env, store::Disk& disk, ReplicaKey key,
                                                   const consensus::Config& genesis,
                                                   const MachineFactory& factory, Rows rows) {
  std::shared_ptr<ShardHost> host(new ShardHost(env, disk, key));
  if (!rows) return rows.error();
  // Usually 256 KiB: room for the results that overloaded clients acknowledge late, of which each
  // would cost the engine two more writes.
  const std::uint64_t buffered = env.config().flush_bytes / 16;
  host->engine_ = std::make_unique<store::RowBuffer>(*std::move(rows), buffered);
  const Status opened = host->OpenMachine(factory, genesis);
  if (!opened) return opened.error();
  auto recovered = disk.log().Recover(key);
  if (!recovered) return recovered.error();
  recovered->config = host->facts().config;
  recovered->applied = host->facts().applied;
  host->flushed_ = host->facts().applied;
  const Slot trimmed = recovered->trimmed;
  const Slot watermark = recovered->watermark;
  consensus::Options options = env.config().consensus;
  // The placement group notices lost nodes, and wakes others for them.
  if (key.shard == kPlacementShard) options.sleep_after = {};
  host->replica_ = std::make_unique<consensus::Replica>(key.replica, std::move(*recovered), options,
                                                        env.executor().RandomWord(), host->Now());
  const Status whole = host->CheckRows(trimmed, watermark);
  if (!whole) return whole.error();
  if (env.config().watch) env.config().watch->Opened(key, *host->replica_);
  return host;
}

// P9: corrupt is not absent. Rows that end below what the log let go of, or from which the log does
// not lead on to what it knows to be chosen, were lost: with them votes are, which a quorum may
// count on.
Status ShardHost::CheckRows(Slot trimmed, Slot watermark) const {
  if (facts().applied >= trimmed && replica_->chosen() >= watermark) return {};
  if (DECREE_BUG_LOST_ROWS_ACCEPTED) return {};
  return Error(
      Errc::kCorruption,
      disk_->RowsPath(key_) + ": the rows were lost or are an old copy: they end at slot " +
          ToString(facts().applied) + ", and the disk's log keeps only what is above slot " +
          ToString(trimmed) + " of " + ToString(std::max(trimmed, watermark)) + " chosen");
}

Status ShardHost::OpenMachine(const MachineFactory& factory, const consensus::Config& genesis) {
  auto machine = factory(*engine_, genesis);
  if (!machine) return machine.error();
  machine_ = std::move(*machine);
  kv_ = dynamic_cast<store::KvMachine*>(machine_.get());
  return {};
}

void ShardHost::Start() { Tick(); }

void ShardHost::Tick() {
  if (closed_) return;
  replica_->Tick(Now());
  if (expiry_at_ <= Now()) {
    expiry_at_ = kNever;
    ProposeExpiry();
  }
  StepChange();
  WatchStall();
  ServeWatchers();
  Pump();
}

void ShardHost::Receive(consensus::Envelope&& envelope) {
  if (closed_) return;
  const auto* heartbeat = std::get_if<consensus::Heartbeat>(&envelope.message);
  const WallMs leader_time = heartbeat ? heartbeat->time_ms : 0;
  replica_->Receive(Now(), envelope.from, std::move(envelope.message));
  if (leader_time != 0 && replica_->leader() == envelope.from) clock_.Follow(Now(), leader_time);
  Pump();
}

void ShardHost::Pump() {
  if (closed_ || pumping_) return;
  pumping_ = true;
  if (apply_at_ != kNever && apply_at_ <= Now()) ApplyWaiting();
  Instant wake = kNever;
  for (bool busy = true; busy && !closed_;) {
    consensus::Output output = replica_->TakeOutput();
    if (env_->config().watch) env_->config().watch->Stepped(key_, *replica_, output);
    TendDoor();
    wake = output.wake_at;
    busy = CarryOut(std::move(output));
    if (!closed_) busy |= StepChange();
    if (!closed_ && writes_.HasWaiting() && !proposals_scheduled_) busy |= ProposeOneBatch();
  }
  pumping_ = false;
  if (closed_) return;
  if (kv_ && replica_->asleep()) kv_->Rest();
  if (change_) wake = std::min(wake, change_->deadline());
  wake = std::min({wake, watchers_.NextEnd(), apply_at_});
  env_->Wake(*this, std::min(wake, ExpiryWake()));
}

// Before anything is sent: a lease that was given up is one that others may count on. What earlier
// leaders acknowledged may be chosen here and wait to be applied: then the door opens later.
void ShardHost::TendDoor() {
  ReadDoor* door = kv_ ? env_->read_door(key_.shard) : nullptr;
  if (!door) return;
  const std::optional<Instant> until = replica_->ReadsUntil();
  if (!until) return door->Shut(*kv_);
  const consensus::Ballot& ballot = replica_->promised();
  if (ballot != door_open_in_) door->Shut(*kv_);
  if (ballot != door_open_in_ && facts().applied != replica_->chosen()) return;
  door_open_in_ = ballot;
  door->Open(*kv_, *until);
}

std::uint64_t ShardHost::operations() const {
  const ReadDoor* door = env_->read_door(key_.shard);
  return operations_ + (door ? door->reads() : 0);
}

// The order is demanded by consensus/output.h. True: the replica may have been told something
// meanwhile; writing and sending tell it nothing.
bool ShardHost::CarryOut(consensus::Output&& output) {
  const Slot applied = replica_->applied();
  PersistOutput(output);
  SendAll(output.send);
  if (!output.chosen.empty()) TakeChosen(std::move(output.chosen));
  if (output.leadership_changed) ApplyWaiting();
  if (closed_) return false;
  if (output.leadership_changed) OnLeadershipChange();
  if (!output.reads.empty()) FinishReads(output.reads);
  if (output.snapshot) StartFetch(*output.snapshot);
  return replica_->applied() != applied || output.leadership_changed || !output.reads.empty() ||
         output.snapshot;
}

void ShardHost::PersistOutput(consensus::Output& output) {
  if (!output.persist) {
    // The core holds back what reveals unpersisted state; what comes without a write may leave.
    SendAll(output.send_after_persist);
    return;
  }
  auto then = OnWorker([id = output.persist->id, after = std::move(output.send_after_persist)](
                           ShardHost& host, Status status) mutable {
    host.OnPersisted(id, after, std::move(status));
  });
  disk_->log().Append(key_, std::move(*output.persist), std::move(then));
}

void ShardHost::OnPersisted(consensus::PersistId id, std::vector<consensus::Outgoing>& after,
                            Status status) {
  if (!status && !DECREE_BUG_FAILED_SYNC_IGNORED)
    return Fail(status.error());  // P8: nothing more is sent
  SendAll(after);
  replica_->Persisted(Now(), id);
  Pump();
}

void ShardHost::SendAll(std::vector<consensus::Outgoing>& messages) {
  for (consensus::Outgoing& outgoing : messages) {
    auto* heartbeat = std::get_if<consensus::Heartbeat>(&outgoing.message);
    if (heartbeat != nullptr && led_) heartbeat->time_ms = ReadClock(facts().time_ms);
    env_->Send({key_.shard, Self(), outgoing.to, std::move(outgoing.message)});
  }
  messages.clear();
}

void ShardHost::OnLeadershipChange() {
  const bool leads = replica_->role() == consensus::Role::kLeader;
  if (leads && !led_) {
    ++env_->times().elections_won;
    clock_.Lead(Now(), env_->executor().WallNow(), facts().time_ms);
    proposed_time_ms_ = 0;
  }
  if (!leads) {
    // What was proposed may be chosen by the next leader: the client asks again under its session.
    RpcResponse unknown = Refusal();
    unknown.code = DECREE_BUG_UNKNOWN_SAID_AS_REFUSED ? unknown.code : Errc::kOutcomeUnknown;
    NoteFailed(writes_.FailOpen(unknown));
  }
  // A switch in which this replica will lead the next epoch keeps its writers waiting.
  const bool electing = replica_->role() == consensus::Role::kCandidate && pause_.holding();
  if (electing) SOMETIMES(writers_wait_over_a_switch);
  if (!leads && !electing) NoteFailed(writes_.FailWaiting(Refusal()));
  if (!leads) watchers_.Refuse(Refusal());
  if (leads && replica_->ReadyLeader()) pause_.OnResume(Now(), replica_->config().epoch);
  if (!leads && !electing) pause_.OnLost();
  const bool serves = leads && replica_->ReadyLeader();
  if (serves && !serves_since_) serves_since_ = Now();
  if (!serves) serves_since_.reset();
  led_ = leads;
  env_->HostChanged(*this);
}

void ShardHost::NoteFailed(const WriteSteps& steps) {
  env_->slow_log().NoteFailed(key_.shard, steps, Now());
}

void ShardHost::WakeUp() {
  if (closed_ || !replica_->asleep()) return;
  replica_->Wake(Now());
  Pump();
}

// Only whom this leader hears can take over. While a transfer is open no writes are taken, so one
// is begun only when the one before has ended, and goes to whoever was asked least, then to whoever
// knows most.
void ShardHost::GiveUpLeadership() {
  if (closed_ || replica_->role() != consensus::Role::kLeader || replica_->HandingOver()) return;
  WakeUp();  // whom it hears then is told at the next try
  const Duration patience = env_->config().consensus.election_min;
  std::optional<std::pair<int, Slot>> best;  // fewer times asked, then a higher slot
  ReplicaId target;
  for (const consensus::Member& voter : replica_->config().voters) {
    const auto heard = replica_->HeardAt(voter.id);
    if (voter.id == key_.replica || !heard || Now() - *heard > patience) continue;
    const std::pair<int, Slot> rank{-asked_to_lead_[voter.id],
                                    *replica_->DurableChosenOf(voter.id)};
    if (best && rank <= *best) continue;
    best = rank;
    target = voter.id;
  }
  if (!target) return;
  ++asked_to_lead_[target];
  replica_->TransferLeadership(Now(), target);
  Pump();
}

void ShardHost::Fail(const Error& error) {
  if (closed_) return;
  Close();
  env_->HostFailed(*this, error);
}

void ShardHost::Close() {
  if (closed_) return;
  closed_ = true;
  if (ReadDoor* door = kv_ ? env_->read_door(key_.shard) : nullptr) door->Leave(*kv_);
  unapplied_.clear();  // the log has it
  apply_at_ = kNever;
  fetch_.reset();
  partial_ = {};
  room_->Release();
  DropDigests();
  NoteKept(0);
  RefuseSnapshots(Error(Errc::kUnavailable, "the replica is closing"));
  RpcResponse answer;
  answer.code = Errc::kUnavailable;
  answer.detail = "the replica is closing";
  writes_.FailWaiting(answer);
  watchers_.Refuse(answer);
  for (PendingRead& read : waiting_reads_) read.reply(answer);
  for (auto& [id, reads] : open_reads_) {
    for (PendingRead& read : reads) read.reply(answer);
  }
  waiting_reads_.clear();
  open_reads_.clear();
  answer.code = Errc::kOutcomeUnknown;
  writes_.FailOpen(answer);
  if (change_) change_->Abandon(answer);
  change_.reset();
}

}  // namespace decree::node
