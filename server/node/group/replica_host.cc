#include "server/node/group/replica_host.h"

#include <algorithm>
#include <utility>

#include "consensus/split.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// Ticks are rounded up to this, so that the heartbeats of all shards leave in one frame a peer.
constexpr std::int64_t kTickGridNs = 5'000'000;

Instant OnTickGrid(Instant when) {
  if (when != kNever) when.ns += kTickGridNs - 1 - (when.ns + kTickGridNs - 1) % kTickGridNs;
  return when;
}

}  // namespace

ReplicaHost::ReplicaHost(HostEnv& env, ReplicaDriver& driver, ReplicaService& service,
                         RecoveredReplica recovered)
    : driver_(driver),
      service_(service),
      rows_(std::move(recovered.rows)),
      machine_(std::move(recovered.machine)),
      replica_(std::move(recovered.replica)),
      context_(env, *recovered.disk, recovered.key, *replica_, *machine_),
      leadership_(context_, *replica_),
      clock_(context_, *replica_, *machine_),
      damage_(context_, *rows_,
              [this](const Error& error) { driver_.owner().HostDamaged(*this, error); }),
      lease_gate_(context_, *replica_),
      applier_(context_, *this, *this, service, *replica_, *rows_, *machine_),
      membership_(context_, *this, service, *replica_, *machine_),
      digests_(context_, disk(), *rows_),
      sender_(context_, *this, *rows_, damage_),
      log_(context_, *this, *replica_, disk(), *rows_, *machine_, applier_, sender_, damage_),
      compaction_(context_, *rows_),
      receiver_(context_, *this, *replica_, disk()),
      log_search_(context_, *replica_) {
  log_.Open(recovered.disk_trimmed);
  if (recovered.transferred) log_search_.OnTransferInstalled();
  // The stored watermark is a slot behind the last vote of an idle shard. Later votes may never be
  // chosen, and new marks may then take their slots.
  const Slot chosen = replica_->chosen();
  digests_.SkipThrough(std::clamp(recovered.last_vote, chosen, chosen.Next()));
}

// ---- events ----

void ReplicaHost::Start(std::weak_ptr<ReplicaHost> self) {
  DECREE_CHECK(!marked_ && self_.expired() && self.lock().get() == this);
  self_ = std::move(self);
  if (env().config().watch) env().config().watch->Opened(key(), *replica_);
  Request(&Requests::tick);
}

void ReplicaHost::Mark() {
  if (!std::exchange(marked_, true)) driver_.Mark(self_);
}

void ReplicaHost::Request(bool Requests::* request) {
  requests_.*request = true;
  Mark();
}

// An earlier tick stays, and finds nothing to do: a busy shard puts its own off with every message.
void ReplicaHost::WakeAt(Instant when) {
  if (when >= tick_at_ || OnTickGrid(when) >= tick_at_ || closed()) return;
  tick_at_ = OnTickGrid(when);
  timer_.Set(env().executor(), tick_at_, [this] {
    tick_at_ = kNever;
    Request(&Requests::tick);
  });
}

void ReplicaHost::Receive(consensus::Envelope&& envelope) {
  inbox_.push_back(std::move(envelope));
  Mark();
}

// As if a member had answered a Learn.
void ReplicaHost::DeliverSplit(const ChangeMembers& change) {
  const Slot slot = change.split->slot;
  if (replica_->chosen().Next() != slot || replica_->config().voters.empty()) return;
  consensus::Decree split = consensus::MakeSplit(change.move, change.split->range,
                                                 change.next_voters, change.next_learners);
  Receive({key().shard, replica_->config().voters.front(), Self(),
           consensus::Learned{{}, slot, slot, {std::move(split)}}});
}

void ReplicaHost::OnPersisted(LoggedRecord&& record, const Status& status) {
  if (!status && !DECREE_BUG(FAILED_SYNC_IGNORED))
    return Fail(status.error());  // P8: nothing more is sent
  persisted_.push_back(std::move(record));
  Mark();
}

void ReplicaHost::OnClusterClockMoved() {
  if (closed() || !leadership_.leads()) return;
  clock_.OnClusterClockMoved();
  state_changed_ = true;
  Mark();
}

void ReplicaHost::WakeUp() {
  if (replica_->asleep()) Request(&Requests::wake_up);
}

// The leader of a sleeping shard may have died unnoticed. Waking makes sure that the client is
// going to find one.
RpcResponse ReplicaHost::Redirect() {
  if (!closed() && replica_->asleep()) SOMETIMES(sleeper_woken_by_a_request);
  WakeUp();
  return context_.Refusal();
}

// ---- a pass ----

// What has arrived is heard before a timer judges the silence. One batch is proposed per pass, so
// that the followers work on it while the leader prepares the next.
void ReplicaHost::Drive() {
  DECREE_CHECK(marked_);
  Enter(Phase::kReceive);
  ReceiveAll();
  marked_ = false;  // what follows may be too late for a request that it makes itself
  const Requests requests = std::exchange(requests_, {});

  Enter(Phase::kTick);
  Tick(requests);

  Enter(Phase::kApply);
  if (!closed()) service_.BeforeApply();
  while (!closed() && (applier_.ApplyReady() || service_.StartReadRound() || membership_.Step())) {
    CarryOutAll();
  }

  Enter(Phase::kPropose);
  if (!closed()) service_.Propose();

  Enter(Phase::kPublish);
  if (!closed()) {
    lease_gate_.TimeVotes();
    ScheduleDeadlines(requests.tick);
    service_.BeforeSend();
  }
  phase_ = Phase::kIdle;
}

// A pass that began inside another would fail this too.
void ReplicaHost::Enter(Phase phase) {
  DECREE_CHECK(static_cast<int>(phase) == static_cast<int>(phase_) + 1);
  phase_ = phase;
}

void ReplicaHost::ReceiveAll() {
  for (LoggedRecord& record : persisted_) {
    if (closed()) break;
    SendAll(record.after);
    replica_->Persisted(Now(), record.id);
    CarryOutAll();
  }
  persisted_.clear();
  for (consensus::Envelope& envelope : inbox_) Step(envelope);
  inbox_.clear();
  if (auto pages = log_.archive().TakeAnswers(); !closed()) SendAll(pages);
}

void ReplicaHost::Step(consensus::Envelope& envelope) {
  if (closed() || !context_.Hear(envelope.shard)) return;
  log_search_.OnMessage(envelope.message);
  if (sender_.ShouldIsolate() || !log_.Admit(envelope.message)) return;
  const bool asks_for_lease = std::holds_alternative<consensus::ReadLeaseRequest>(envelope.message);
  if (asks_for_lease && !lease_gate_.Admit(envelope.from)) return;
  const auto* heartbeat = std::get_if<consensus::Heartbeat>(&envelope.message);
  const WallMs leader_time = heartbeat ? heartbeat->time_ms : 0;
  replica_->Receive(Now(), envelope.from, std::move(envelope.message));
  if (leader_time != 0 && replica_->leader() == envelope.from) clock_.OnLeaderTime(leader_time);
  CarryOutAll();
}

void ReplicaHost::Tick(const Requests& requests) {
  if (requests.wake_up && !closed()) {
    replica_->Wake(Now());
    CarryOutAll();
  }
  if (requests.tick && !closed()) {
    replica_->Tick(Now());
    CarryOutAll();
    if (!closed()) service_.OnTick();
  }
  // The transfer would wait for caching clients too, but it would hold all writes meanwhile.
  hands_over_ = (hands_over_ || requests.hand_over) && !closed() && context_.is_leader();
  if (hands_over_ && service_.EndClientLeases()) {
    hands_over_ = false;
    HandOver();
  }
}

// No writes are taken during a leadership transfer, so a new one starts only after the previous one
// has ended.
void ReplicaHost::HandOver() {
  if (closed() || !context_.is_leader() || replica_->HandingOver()) return;
  replica_->Wake(Now());  // peers that respond become candidates for the next attempt
  const ReplicaId target = leadership_.PickSuccessor();
  if (target) replica_->TransferLeadership(Now(), target);
  CarryOutAll();
}

Instant ReplicaHost::FirstDeadline() const {
  return std::min(
      {replica_wake_at_, membership_.deadline(), leadership_.deadline(), service_.deadline()});
}

// All parts are asked only once the timer is used up, or dropped for sleep. Otherwise they call
// WakeAt, except for the deadlines that follow from the applied state.
void ReplicaHost::ScheduleDeadlines(bool ticked) {
  const bool asleep = replica_->asleep();
  if (asleep) {
    timer_.Cancel();
    tick_at_ = kNever;
    service_.OnAsleep();
  }
  if (ticked || asleep) WakeAt(FirstDeadline());
  if (std::exchange(state_changed_, false) || ticked || asleep) WakeAt(service_.Reschedule());
  if (env().config().watch) DECREE_CHECK(requests_.tick || tick_at_ <= OnTickGrid(FirstDeadline()));
}

// ---- the replica's output ----

void ReplicaHost::CarryOutAll() {
  DECREE_CHECK(phase_ != Phase::kIdle && phase_ != Phase::kPublish);
  for (bool busy = true; busy && !closed();) {
    consensus::Output output = replica_->TakeOutput();
    if (env().config().watch) env().config().watch->Stepped(key(), *replica_, output);
    replica_wake_at_ = output.wake_at;
    busy = CarryOut(std::move(output));
    if (!busy) WakeAt(std::min(replica_wake_at_, leadership_.deadline()));
  }
}

// The order is demanded by consensus/output.h. True: the replica may have been told something
// meanwhile; writing and sending tell it nothing.
bool ReplicaHost::CarryOut(consensus::Output&& output) {
  const Slot applied = replica_->applied();
  const bool wait_ended = leadership_.FollowElection();
  if (output.persist) {
    driver_.Append(*this, *std::move(output.persist), std::move(output.send_after_persist));
  } else {
    // The core holds back what reveals unpersisted state; what comes without a write may leave.
    SendAll(output.send_after_persist);
  }
  SendAll(output.send);
  if (!output.chosen.empty()) applier_.OnChosen(std::move(output.chosen));
  if (output.leadership_changed) {
    // A new leader starts from the applied state. One that steps down must not wait for its disk,
    // which may be the reason why it does, but it answers all the chosen writes that it can.
    const bool elected = context_.is_leader() && !leadership_.leads();
    elected ? applier_.ApplyWaiting() : applier_.ApplyReadyWithoutYielding();
  }
  if (closed()) return false;
  if (output.leadership_changed || wait_ended) OnLeadershipChange();
  if (!output.reads.empty()) service_.OnReadsDecided(output.reads);
  if (output.snapshot) OnTransferNeeded(*output.snapshot);
  return replica_->applied() != applied || output.leadership_changed || !output.reads.empty() ||
         output.snapshot || wait_ended;
}

void ReplicaHost::SendAll(std::vector<consensus::Outgoing>& messages) {
  for (consensus::Outgoing& outgoing : messages) {
    auto* heartbeat = std::get_if<consensus::Heartbeat>(&outgoing.message);
    if (heartbeat != nullptr && leadership_.leads()) heartbeat->time_ms = clock_.HeartbeatTime();
    if (std::holds_alternative<consensus::Learn>(outgoing.message) && !log_.MayAskForLog())
      continue;
    if (const auto* page = std::get_if<consensus::Learned>(&outgoing.message)) {
      sender_.OnLearn(outgoing.to.id, page->first);
      if (page->decrees.empty() && log_.archive().Answer(outgoing.to, *page)) continue;
    }
    driver_.Send({context_.group(), Self(), outgoing.to, std::move(outgoing.message)});
  }
  messages.clear();
}

void ReplicaHost::OnLeadershipChange() {
  state_changed_ = true;
  const bool leads = context_.is_leader();
  if (leads && !leadership_.leads()) {
    ++env().times().elections_won;
    clock_.OnElected();
  }
  service_.OnRoleChanged();
  membership_.OnRoleChanged();
  leadership_.Update(leads);
  NotifyOwner();
}

void ReplicaHost::OnRunApplied(const AppliedRun& run, Instant started, Instant ended) {
  log_.OnApplied(run.decrees);
  for (const store::AppliedSlot& slot : run.results) {
    applied_writes_ += slot.client_writes;
    if (slot.slot <= replica_->delayed_by_holders())
      env().times().writes_delayed_by_holders += slot.client_writes;
    if (slot.client_writes > 0)
      env().OnClientRequest(ended, slot.bulk_writes == slot.client_writes);
  }
  service_.OnApplied(run, started, ended);
  const consensus::ChosenDecree& last = run.decrees.back();
  if (store::HoldsMark(last.decree)) digests_.Start(last, facts(), service_.PinRows());
}

void ReplicaHost::OnAppliedSlotAdvanced() {
  state_changed_ = true;
  if (phase_ == Phase::kIdle) Request(&Requests::tick);  // the replica may have output now
  service_.OnAppliedSlotAdvanced();
  rows_->SetLimit(PendingTableBytes(env()));
  log_.MaybeFlush();
}

// ---- transfers ----

void ReplicaHost::OnTransferNeeded(const consensus::SnapshotNeed& need) {
  if (auto requests = log_search_.OnLogMissing(facts().data_bytes)) return SendAll(*requests);
  receiver_.OnNeeded(need, facts().data_bytes);
}

void ReplicaHost::OnTransferReceived(Slot at_least, std::unique_ptr<store::Staging> staged) {
  ApplyWaiting();
  if (closed()) return;
  if (at_least <= replica_->applied()) {
    SOMETIMES(snapshot_older_than_rows);
    return;
  }
  Close();
  driver_.owner().ReplaceRows(*this, std::move(staged));
}

// ---- status and closing ----

rebalance::ReplicaStatus ReplicaHost::Describe() const {
  rebalance::ReplicaStatus status;
  status.exists = true;
  status.leader = replica_->ReadyLeader();
  status.leader_hint = replica_->leader();
  status.config = replica_->config();
  *status.range = replica_->range();
  status.chosen = replica_->chosen();
  status.durable_chosen = replica_->durable_chosen();
  status.applied = replica_->applied();
  const Slot start = status.config.start;
  status.epoch_started =
      status.config.epoch && (status.config.epoch == Epoch{1} || status.chosen >= start);
  status.has_snapshot = static_cast<bool>(status.config.epoch);
  const auto* fetch = receiver_.fetch();
  status.snapshot_bytes_total = fetch ? fetch->bytes_total() : facts().data_bytes;
  status.snapshot_bytes_done = fetch ? fetch->bytes_done() : facts().data_bytes;
  status.data_bytes = facts().data_bytes;
  const SwitchPause& pause = membership_.pause();
  status.switch_pause_ms = pause.last_ms();
  status.switch_epoch = pause.last_epoch();
  status.held_epoch = pause.left_epoch();
  status.held_for_ms = pause.left_for_ms(Now());
  status.serves_for_ms = leadership_.ServingMs();
  status.compared_bytes = digests_.bytes_read();
  status.comparing = digests_.RunningSlots();
  status.digests = digests_.finished();
  if (receiver_.problem() != Errc::kOk && receiver_.NeedsTransfer())
    status.problem = receiver_.problem().ToString();
  return status;
}

void ReplicaHost::Fail(const Error& error) {
  if (closed()) return;
  Close();
  driver_.owner().HostFailed(*this, error);
}

std::shared_ptr<store::PendingRows> ReplicaHost::RetireRows() {
  DECREE_CHECK(closed());
  rows_->Retire();
  return rows_;
}

void ReplicaHost::Close() {
  if (closed()) return;
  context_.Close();
  timer_.Cancel();
  service_.Close();
  DECREE_CHECK(!service_.HasWaitingWrites());
  applier_.Close();
  receiver_.Close();
  digests_.Close();
  log_.Close();
  sender_.Close();
  membership_.Close(ClosingAnswer(Errc::kOutcomeUnknown));
}

}  // namespace decree::node
