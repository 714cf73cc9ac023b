#include "server/node/replica/shard_host.h"

#include <algorithm>
#include <utility>

#include "consensus/split.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/engine/failed_read.h"
#include "kv/state/kv_rows.h"
#include "server/node/replica/context/shard_options.h"
#include "server/node/replica/storage/sole_voter.h"

namespace decree::node {
namespace {

// Ticks are rounded up to this, so that the heartbeats of all shards leave in one frame a peer.
constexpr std::int64_t kTickGridNs = 5'000'000;

Instant OnTickGrid(Instant when) {
  if (when != kNever) when.ns += kTickGridNs - 1 - (when.ns + kTickGridNs - 1) % kTickGridNs;
  return when;
}

// Usually 256 KiB: room for the results that overloaded clients acknowledge late, of which each
// would cost the engine two more writes. A worker with few replicas gives each up to 1 MiB, because
// they have all of its requests in flight.
std::uint64_t PendingTableBytes(HostEnv& env) {
  return env.config().flush_bytes /
         std::clamp<std::uint64_t>(env.flush_scheduler().replicas(), 4, 16);
}

}  // namespace

ShardHost::ShardHost(HostEnv& env, ReplicaDriver& driver, store::Disk& disk, ReplicaKey key,
                     std::unique_ptr<store::PendingRows> engine,
                     std::unique_ptr<store::StateMachine> machine,
                     std::unique_ptr<consensus::Replica> replica)
    : driver_(driver),
      disk_(&disk),
      engine_(std::move(engine)),
      machine_(std::move(machine)),
      kv_(dynamic_cast<store::KvMachine*>(machine_.get())),
      replica_(std::move(replica)),
      context_(env, disk, key, *replica_),
      leadership_(context_, *replica_),
      damage_(context_, *engine_,
              [this](const Error& error) { driver_.owner().HostDamaged(*this, error); }),
      lease_gate_(context_, *replica_),
      tombstones_(context_, *engine_),
      writes_(context_, *this, *replica_, *engine_, *machine_, tombstones_),
      recovery_(context_, *replica_, kv_, writes_),
      locks_(context_, *this, *replica_, kv_, writes_, recovery_),
      applier_(context_, *this, *this, *replica_, *engine_, *machine_, tombstones_),
      executor_(context_, *engine_, kv_, tombstones_),
      publisher_(context_, *replica_, *engine_, kv_, tombstones_, writes_.clock()),
      reads_(context_, *this, *replica_, kv_, locks_, executor_, writes_.clock(),
             publisher_.state()),
      membership_(context_, *this, *replica_, *machine_, writes_),
      digests_(context_, disk, *engine_),
      sender_(context_, *replica_, *engine_, *machine_),
      truncator_(context_, *this, *replica_, disk, *engine_, *machine_, applier_, sender_),
      compactions_(*engine_),
      requested_compaction_(context_, *engine_),
      receiver_(context_, *this, *replica_, disk),
      log_search_(context_, *replica_),
      watches_(context_, *this, kv_, leadership_, writes_, reads_),
      sweeper_(context_, *this, *replica_, *engine_, *machine_, writes_),
      split_compactor_(context_, *this, *replica_, *engine_, kv_),
      recounter_(context_, *this, *replica_, *engine_, *machine_, writes_, split_compactor_),
      pinner_(context_, *this, *replica_, *engine_, kv_, writes_, reads_, split_compactor_) {
  if (!kv_) return;
  kv_->DeferSummaryRows();
  if (env.head_budget()) kv_->UseHeadBudget(env.head_budget());
}

ShardHost::~ShardHost() = default;

Result<ShardHost::Stored> ShardHost::Load(store::Disk& disk, ReplicaKey key,
                                          const consensus::Config& genesis,
                                          const MachineFactory& factory, Rows rows) {
  if (!rows) return rows.error();
  auto buffer = std::make_unique<store::PendingRows>(*std::move(rows), 0);  // Open sets the limit
  auto machine = factory(*buffer, genesis);
  if (!machine) return store::AsFailedRead(machine.error());
  Result<consensus::Recovered> log = disk.log().Recover(key);
  if (!log) return log.error();
  return Stored{std::move(buffer), *std::move(machine), *std::move(log)};
}

Result<std::shared_ptr<ShardHost>> ShardHost::Open(HostEnv& env, ReplicaDriver& driver,
                                                   store::Disk& disk, ReplicaKey key,
                                                   Stored stored) {
  stored.rows->SetLimit(PendingTableBytes(env));
  if (const auto& cache = env.row_cache()) {
    const auto owner = DECREE_BUG(CACHE_SURVIVES_SNAPSHOT) ? FlatHash()(key) : cache->NewOwner();
    stored.rows->UseCache(cache, owner, env.config().verify_heads);
  }
  consensus::Recovered& recovered = stored.log;
  recovered.config = stored.machine->facts().config;
  recovered.applied = stored.machine->facts().applied;
  recovered.shard = key.shard;
  recovered.range = stored.machine->facts().split.range;
  const Slot trimmed = recovered.trimmed;
  const Slot watermark = recovered.watermark;
  recovered.watermark = WatermarkWithSoleVotes(key.replica, recovered);
  Slot last_vote;
  for (const consensus::Vote& vote : recovered.votes) last_vote = std::max(last_vote, vote.slot);
  const consensus::Options options = OptionsOfShard(key.shard, env.config().consensus);
  auto replica =
      std::make_unique<consensus::Replica>(key.replica, std::move(recovered), options,
                                           env.executor().RandomWord(), env.executor().Now());
  std::shared_ptr<ShardHost> host(new ShardHost(env, driver, disk, key, std::move(stored.rows),
                                                std::move(stored.machine), std::move(replica)));
  const Status whole = host->CheckRows(trimmed, watermark);
  if (!whole) return whole.error();
  host->truncator_.Open();
  host->split_compactor_.Advance();
  if (stored.from_snapshot) host->log_search_.OnSnapshotInstalled();
  // The stored watermark is a slot behind the last vote of an idle shard. Later votes may never be
  // chosen, and new marks may then take their slots.
  const Slot chosen = host->replica_->chosen();
  host->digests_.SkipThrough(std::clamp(last_vote, chosen, chosen.Next()));
  if (env.config().watch) env.config().watch->Opened(key, *host->replica_);
  return host;
}

// P9: corrupt is not absent. Rows that end below what the log let go of, or from which the log does
// not lead on to what it knows to be chosen, were lost. The replica must not vote until a snapshot
// has replaced them.
Status ShardHost::CheckRows(Slot trimmed, Slot watermark) const {
  if (facts().applied >= trimmed && replica_->chosen() >= watermark) return {};
  if (DECREE_BUG(LOST_ROWS_ACCEPTED)) return {};
  return Error(Errc::kCorruption,
               disk_->RowsPath(key()) + ": replica data is missing or outdated: it ends at slot " +
                   ToString(facts().applied) + ", but the log holds only slots above " +
                   ToString(trimmed) + " and slot " + ToString(std::max(trimmed, watermark)) +
                   " is known to be chosen");
}

ShardHost::Rows ShardHost::Install(store::Disk& disk, ReplicaKey key, store::Staging& received) {
  return SnapshotReceiver::Install(disk, key, received);
}

void ShardHost::Mark() {
  if (!std::exchange(marked_, true)) driver_.Mark(weak_from_this());
}

void ShardHost::Request(bool Requests::*request) {
  requests_.*request = true;
  Mark();
}

// An earlier tick stays, and finds nothing to do: a busy shard puts its own off with every message.
void ShardHost::WakeAt(Instant when) {
  if (when >= tick_at_ || OnTickGrid(when) >= tick_at_ || closed()) return;
  tick_at_ = OnTickGrid(when);
  timer_.Set(env().executor(), tick_at_, [this] {
    tick_at_ = kNever;
    Request(&Requests::tick);
  });
}

void ShardHost::Receive(consensus::Envelope&& envelope) {
  inbox_.push_back(std::move(envelope));
  Mark();
}

// As if a member had answered a Learn.
void ShardHost::DeliverSplit(const ChangeMembers& change) {
  const Slot slot = change.split->slot;
  if (replica_->chosen().Next() != slot || replica_->config().voters.empty()) return;
  consensus::Decree split = consensus::MakeSplit(change.move, change.split->range,
                                                 change.next_voters, change.next_learners);
  Receive({key().shard, replica_->config().voters.front(), Self(),
           consensus::Learned{{}, slot, slot, {std::move(split)}}});
}

void ShardHost::OnPersisted(LoggedRecord&& record, const Status& status) {
  if (!status && !DECREE_BUG(FAILED_SYNC_IGNORED))
    return Fail(status.error());  // P8: nothing more is sent
  persisted_.push_back(std::move(record));
  Mark();
}

// What has arrived is heard before a timer judges the silence. One batch is proposed per pass, so
// that the followers work on it while the leader prepares the next.
void ShardHost::Drive() {
  DECREE_CHECK(marked_ && !driving_);
  driving_ = true;
  for (LoggedRecord& record : persisted_) {
    if (closed()) break;
    SendAll(record.after);
    replica_->Persisted(Now(), record.id);
    CarryOutAll();
  }
  persisted_.clear();
  for (consensus::Envelope& envelope : inbox_) Step(envelope);
  inbox_.clear();
  if (auto pages = truncator_.archive().TakeAnswers(); !closed()) SendAll(pages);
  marked_ = false;  // what follows may be too late for a request that it makes itself
  const Requests requests = std::exchange(requests_, {});
  if (requests.wake_up && !closed()) {
    replica_->Wake(Now());
    CarryOutAll();
  }
  const bool expiry_due = requests.tick && !closed() && Tick();
  if (requests.hand_over) HandOver();
  if (!closed()) locks_.Pass();
  while (!closed() && (applier_.ApplyReady() || reads_.StartRound() || membership_.Step())) {
    CarryOutAll();
  }
  const bool time_due = !closed() && reads_.ResumeCurrent();
  if (!closed() && (writes_.HasWaiting() || expiry_due || time_due) && writes_.ProposeBatch()) {
    CarryOutAll();
    if (writes_.HasWaiting()) Mark();
  }
  if (!closed() && publisher_.UpdateDemand(applied_writes_, damage_.damaged())) CarryOutAll();
  pinner_.RunIfReady();
  lease_gate_.TimeVotes();
  if (!closed()) ScheduleDeadlines(requests.tick);
  publisher_.Publish();  // the driver sends this pass's messages only afterwards
  driving_ = false;
}

void ShardHost::Step(consensus::Envelope& envelope) {
  if (closed() || !context_.Hear(envelope.shard)) return;
  log_search_.OnMessage(envelope.message);
  if (sender_.ShouldIsolate() || !truncator_.Admit(envelope.message)) return;
  const bool asks_for_lease = std::holds_alternative<consensus::ReadLeaseRequest>(envelope.message);
  if (asks_for_lease && !lease_gate_.Admit(envelope.from)) return;
  const auto* heartbeat = std::get_if<consensus::Heartbeat>(&envelope.message);
  const WallMs leader_time = heartbeat ? heartbeat->time_ms : 0;
  replica_->Receive(Now(), envelope.from, std::move(envelope.message));
  if (leader_time != 0 && replica_->leader() == envelope.from) {
    writes_.clock().OnLeaderTime(leader_time);
  }
  CarryOutAll();
}

// True: a batch is due even if no write waits.
bool ShardHost::Tick() {
  const Instant now = Now();
  replica_->Tick(now);
  CarryOutAll();
  if (closed()) return false;
  recovery_.RunIfDue();
  locks_.RunIfDue();
  compactions_.CompactIfDue(now);
  sweeper_.RunIfDue();
  recounter_.RunIfDue();
  // The worker does not wait for reads, so a leader whose disk hangs would keep leading.
  const bool hangs = context_.awaits_read() && context_.ReadsHang() && now >= next_stall_transfer_;
  if (hangs) next_stall_transfer_ = now + StallTimeout(env().config().consensus);
  if (hangs || writes_.CheckStall()) HandOver();
  watches_.Serve();
  return writes_.IsExpiryDue();
}

Instant ShardHost::FirstDeadline() const {
  return std::min({replica_wake_at_, membership_.deadline(), watches_.deadline(),
                   compactions_.deadline(), leadership_.deadline(), recovery_.deadline(),
                   locks_.deadline(), sweeper_.deadline(), recounter_.deadline()});
}

// All parts are asked only once the timer is used up, or dropped for sleep. Otherwise they call
// WakeAt, except for the deadlines that follow from the applied state.
void ShardHost::ScheduleDeadlines(bool ticked) {
  const bool asleep = replica_->asleep();
  if (asleep) {
    timer_.Cancel();
    tick_at_ = kNever;
    if (kv_) kv_->Rest();
  }
  if (ticked || asleep) WakeAt(FirstDeadline());
  if (std::exchange(state_changed_, false) || ticked || asleep) {
    WakeAt(std::min({compactions_.deadline(), recovery_.deadline(), sweeper_.deadline(),
                     recounter_.deadline(), writes_.ScheduleExpiry()}));
  }
  if (env().config().watch) DECREE_CHECK(requests_.tick || tick_at_ <= OnTickGrid(FirstDeadline()));
}

void ShardHost::CarryOutAll() {
  DECREE_CHECK(driving_);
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
bool ShardHost::CarryOut(consensus::Output&& output) {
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
    const bool elected = replica_->role() == consensus::Role::kLeader && !leadership_.leads();
    elected ? applier_.ApplyWaiting() : applier_.ApplyReadyWithoutYielding();
  }
  if (closed()) return false;
  if (output.leadership_changed || wait_ended) OnLeadershipChange();
  if (wait_ended) reads_.ResubmitHeld();
  if (!output.reads.empty()) reads_.OnRoundsDecided(output.reads);
  if (output.snapshot) OnSnapshotNeeded(*output.snapshot);
  return replica_->applied() != applied || output.leadership_changed || !output.reads.empty() ||
         output.snapshot || wait_ended;
}

void ShardHost::SendAll(std::vector<consensus::Outgoing>& messages) {
  for (consensus::Outgoing& outgoing : messages) {
    auto* heartbeat = std::get_if<consensus::Heartbeat>(&outgoing.message);
    if (heartbeat != nullptr && leadership_.leads()) {
      heartbeat->time_ms = writes_.clock().HeartbeatTime();
    }
    if (std::holds_alternative<consensus::Learn>(outgoing.message) && !truncator_.MayAskForLog())
      continue;
    if (const auto* page = std::get_if<consensus::Learned>(&outgoing.message)) {
      sender_.OnLearn(outgoing.to.id, page->first);
      if (page->decrees.empty() && truncator_.archive().Answer(outgoing.to, *page)) continue;
    }
    driver_.Send({context_.group(), Self(), outgoing.to, std::move(outgoing.message)});
  }
  messages.clear();
}

void ShardHost::OnSnapshotNeeded(const consensus::SnapshotNeed& need) {
  if (auto requests = log_search_.OnLogMissing(facts().data_bytes)) return SendAll(*requests);
  receiver_.OnNeeded(need, facts().data_bytes);
}

void ShardHost::OnRunApplied(const AppliedRun& run, Instant started, Instant ended) {
  publisher_.Publish();
  truncator_.OnApplied(run.decrees);
  if (kv_) compactions_.OnApplied(kv_->removals(), ended);
  for (const store::AppliedSlot& slot : run.results) {
    applied_writes_ += slot.client_writes;
    if (slot.slot <= replica_->delayed_by_holders())
      env().times().writes_delayed_by_holders += slot.client_writes;
    if (slot.client_writes > 0)
      env().OnClientRequest(ended, slot.bulk_writes == slot.client_writes);
  }
  for (PendingWrite& conflict : writes_.OnApplied(run, started, ended)) {
    locks_.Retry(std::move(conflict));
  }
  locks_.OnApplied();
  const consensus::ChosenDecree& last = run.decrees.back();
  if (store::HoldsMark(last.decree))
    digests_.Start(last, machine_->facts(), split_compactor_.PinRows());
}

void ShardHost::OnAppliedSlotAdvanced() {
  state_changed_ = true;
  if (!driving_) Request(&Requests::tick);  // the replica may have output now
  watches_.Serve();
  if (!kv_) driver_.owner().HostChanged(*this);
  engine_->SetLimit(PendingTableBytes(env()));
  truncator_.MaybeFlush();
  split_compactor_.Advance();
}

void ShardHost::OnLeadershipChange() {
  state_changed_ = true;
  const bool leads = replica_->role() == consensus::Role::kLeader;
  if (kv_) kv_->SetLeader(leads);
  if (leads && !leadership_.leads()) {
    ++env().times().elections_won;
    writes_.OnElected();
  }
  if (leads) {
    writes_.EndPauseIfReady();
  } else {
    const bool writes_wait = writes_.OnNotLeader();
    watches_.FailAll(Refusal());
    locks_.FailAll(Refusal());
    pinner_.Resume();
    recovery_.OnNotLeader();
    if (!writes_wait) writes_.AbandonPause();
  }
  leadership_.Update(leads);
  driver_.owner().HostChanged(*this);
}

void ShardHost::OnClusterClockMoved() {
  if (closed() || !leadership_.leads()) return;
  writes_.clock().OnClusterClockMoved();
  state_changed_ = true;
  Mark();
}

bool ShardHost::ReleaseReadLease() {
  if (publisher_.wants_lease()) Mark();
  return publisher_.wants_lease();
}

void ShardHost::WakeUp() {
  if (replica_->asleep()) Request(&Requests::wake_up);
}

// The leader of a sleeping shard may have died unnoticed. Waking makes sure that the client is
// going to find one.
RpcResponse ShardHost::Redirect() {
  if (!closed() && replica_->asleep()) SOMETIMES(sleeper_woken_by_a_request);
  WakeUp();
  return Refusal();
}

// No writes are taken during a transfer, so a new one starts only after the previous one has ended.
void ShardHost::HandOver() {
  if (closed() || replica_->role() != consensus::Role::kLeader || replica_->HandingOver()) return;
  replica_->Wake(Now());  // peers that respond become candidates for the next attempt
  const ReplicaId target = leadership_.PickSuccessor();
  if (target) replica_->TransferLeadership(Now(), target);
  CarryOutAll();
}

// The snapshot must hold every slot that this replica has reported as chosen, because the leader
// keeps its log only from there on.
void ShardHost::OpenSnapshot(ReplicaId reader, SnapshotDone done) {
  ApplyWaiting();
  sender_.Open(reader, std::move(done));
}

std::shared_ptr<store::RowCut> ShardHost::TakeCut(store::CutMemory memory) {
  return engine_->TakeCut({store::DataKey(""),
                           {std::string(store::kFactsKey), std::string(store::kClockOffsetKey)},
                           std::move(memory),
                           split_compactor_.PinRows()});
}

void ShardHost::OpenCut(std::shared_ptr<store::RowCut> cut, SnapshotDone done) {
  if (!engine_->HasCut(*cut)) return done(Error(Errc::kNotFound, "the cut is gone"));
  sender_.Open(ReplicaId{}, std::move(done), std::move(cut));
}

void ShardHost::OnSnapshotReceived(Slot at_least, std::unique_ptr<store::Staging> staged) {
  ApplyWaiting();
  if (closed()) return;
  if (at_least <= replica_->applied()) {
    SOMETIMES(snapshot_older_than_rows);
    return;
  }
  Close();
  driver_.owner().ReplaceRows(*this, std::move(staged));
}

rebalance::ReplicaStatus ShardHost::Describe() const {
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
  const TransferClient* fetch = receiver_.fetch();
  status.snapshot_bytes_total = fetch ? fetch->bytes_total() : facts().data_bytes;
  status.snapshot_bytes_done = fetch ? fetch->bytes_done() : facts().data_bytes;
  status.data_bytes = facts().data_bytes;
  status.switch_pause_ms = writes_.pause().last_ms();
  status.switch_epoch = writes_.pause().last_epoch();
  status.held_epoch = writes_.pause().left_epoch();
  status.held_for_ms = writes_.pause().left_for_ms(Now());
  status.serves_for_ms = leadership_.ServingMs();
  status.compared_bytes = digests_.bytes_read();
  status.comparing = digests_.RunningSlots();
  status.digests = digests_.finished();
  if (receiver_.problem() != Errc::kOk && receiver_.NeedsSnapshot())
    status.problem = receiver_.problem().ToString();
  return status;
}

bool ShardHost::HasHotTag() const {
  const LocalShard* shard = env().local_shard(key().shard);
  return shard != nullptr && shard->hot_tag().found();
}

LimitPercents ShardHost::MeasureLimits() const {
  if (kv_ == nullptr) return {};
  const store::ShardQuotas& quotas = kv_->quotas();
  const store::QuotaUsage used = kv_->Usage();
  const store::Quota intents{quotas.scale * txn::kMaxIntentBytes};
  // A full history is normal, and a danger only if it reaches back less than a minute.
  constexpr WallMs kMinuteMs = 60'000;
  const WallMs first_ms = kv_->history().first_ms;  // watch time, so it may lie ahead
  const WallMs span_ms = std::max(facts().time_ms, first_ms + kMinuteMs) - first_ms;
  // Replicated time stands still in an idle shard.
  const WallMs now = AddMs(context_.env().executor().WallNow(), facts().clock_offset_ms);
  return {
      quotas.answer_bytes.Percent(used.answer_bytes),
      std::max(quotas.sessions.Percent(kv_->sessions().RecentPart(used.sessions, now)),
               quotas.session_bytes.Percent(kv_->sessions().RecentPart(used.session_bytes, now))),
      quotas.history_bytes.Percent(used.history_bytes * kMinuteMs / span_ms),
      quotas.prefixes.Percent(used.prefixes),
      executor_.UsagePercent(),
      locks_.UsagePercent(),
      intents.Percent(kv_->transactions().locks().bytes())};
}

void ShardHost::Fail(const Error& error) {
  if (closed()) return;
  Close();
  driver_.owner().HostFailed(*this, error);
}

void ShardHost::Close() {
  if (closed()) return;
  context_.Close();
  timer_.Cancel();
  publisher_.Withdraw();
  applier_.Close();
  receiver_.Close();
  digests_.Close();
  recounter_.Close();
  truncator_.Close();
  sender_.Close();
  RpcResponse answer;
  answer.code = Errc::kUnavailable;
  answer.detail = "the replica is closing";
  writes_.FailWaiting(answer);
  locks_.FailAll(answer);
  watches_.FailAll(answer);
  reads_.Close(answer);
  pinner_.Refuse(answer);
  executor_.Close(answer);
  answer.code = Errc::kOutcomeUnknown;
  writes_.FailProposed(answer);
  membership_.Close(answer);
}

}  // namespace decree::node
