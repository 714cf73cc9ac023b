#include "server/node/replica/write/write_pipeline.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "consensus/slot_log.h"
#include "kv/api/limits.h"
#include "kv/api/payload.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// Expiries within this interval share an empty batch; keys go within 500 ms of their expiry.
constexpr Duration kExpiryPause = 50ms;
// The clocks are read again after this long, however distant the next expiry is.
constexpr Duration kLongestSleep = 60s;

// A burst is not divided into smaller batches than this, whose own cost would begin to count.
constexpr std::size_t kUnsplitBatchCommands = 128;

std::size_t CountExpiringPuts(const CommandView& command) {
  std::size_t puts = command.ttl_ms != 0 ? 1 : 0;
  for (const BatchOpView& op : command.ops) puts += op.ttl_ms != 0 ? 1 : 0;
  return puts;
}

// A touch is a small command that may write a large value. One on disk counts as the average.
std::size_t TouchedBytes(const CommandView& command, const store::KvMachine& machine) {
  std::size_t bytes = 0;
  for (const BatchOpView& op : command.ops) {
    bytes += txn::RangeCost(op);
    if (!RewritesOldValue(op.kind)) continue;
    const Result<RowHead> head = machine.TryHead(op.key);
    const store::MachineFacts& facts = machine.facts();
    bytes += head ? head->value_bytes : facts.data_bytes / std::max<std::uint64_t>(facts.keys, 1);
  }
  return std::min(bytes, kMaxBatchReadBytes);
}

}  // namespace

WritePipeline::WritePipeline(const ReplicaContext& context, HostLoop& loop,
                             consensus::Replica& replica, store::Engine& engine,
                             store::StateMachine& machine, TombstoneTracker& tombstones)
    : context_(context),
      loop_(loop),
      replica_(replica),
      engine_(engine),
      machine_(machine),
      kv_(dynamic_cast<store::KvMachine*>(&machine)),
      purges_(context.env().purge_budget()),
      clock_(context, replica, machine),
      watch_clock_(context, replica, kv_, clock_),
      depth_(machine.facts().split.range.depth) {
  if (!kv_) return;
  ranges_.emplace(context, *kv_, tombstones, [this](PendingWrite&& write) {
    if (RefusesPrepare(write)) return;
    queue_.Push(std::move(write));
    loop_.Mark();
  });
  hints_.emplace(context, engine, *kv_, *ranges_, [&loop] { loop.Mark(); });
}

void WritePipeline::Write(PendingWrite&& write) {
  const bool accepts = replica_.role() == consensus::Role::kLeader || WaitsForElection();
  if (context_.closed() || !accepts) return write.reply.Send(loop_.Redirect());
  if (write.reply.depth && *write.reply.depth < depth_) {
    return write.reply.Send(context_.SplitRefusal());
  }
  if (RefusesPrepare(write)) return;
  if (write.command->kind != CommandKind::kMark) {  // idle shards are compared too
    context_.SampleKeys(++operations_, [&](const auto& visit) {
      VisitKeys(*write.command, [&](const KeyAccess& access) { visit(access.key); });
    });
  }
  if (pause_.holding()) pause_.OnWriteWaits(context_.Now());
  if (DECREE_BUG(CAS_AT_PROPOSE) && kv_) {
    Command command = *Decode<Command>(write.command.bytes());
    const auto now = kv_->Read({command.key, Consistency::kStale});
    if (now && now->version == command.condition.version) command.condition = {};
    write.command = EncodedCommand(command);
  }
  if (engine_.Stalled()) {
    if (!stalled_since_) stalled_since_ = context_.Now();
    loop_.WakeUp();  // for CheckStall
    return write.reply.Send(context_.Busy("the disk of this shard's leader cannot keep up"));
  }
  stalled_since_.reset();
  if (throttle_.IsBacklogged(queue_.waiting_bytes(), write.reply.arrived) &&
      !IsExemptFromAdmission(*write.command) && (*write.command).kind != CommandKind::kWatch) {
    return write.reply.Send(context_.Busy("a move is slowing this shard's writes; retry later"));
  }
  if (kv_) write.touched_bytes = TouchedBytes(*write.command, *kv_);
  queue_.Push(std::move(write));
  loop_.Mark();
}

void WritePipeline::SetHold(WriteHold hold) {
  if (std::exchange(hold_, hold) == WriteHold::kAll) loop_.Mark();
}

// If a Prepare waited, its transaction would keep its intents in other shards, and those would
// never become free. So it gets the answer that a fence gives, and its attempt aborts.
bool WritePipeline::RefusesPrepare(const PendingWrite& write) const {
  if (hold_ == WriteHold::kNone || !txn::PreparesAWrite(*write.command)) return false;
  const Result<txn::Step> step = Decode<txn::Step>(write.command->value);
  if (!step || kv_->transactions().locks().Find(std::get<txn::Prepare>(*step).attempt.id)) {
    return false;
  }
  SOMETIMES(prepare_refused_for_a_snapshot);
  RpcResponse response = context_.AnswerFrame();
  response.body = Encode(FailedResult(Errc::kBusy, "a snapshot is being taken; retry later"));
  write.reply.Send(std::move(response));
  return true;
}

// After a cutover they wait for the whole campaign, because this replica usually wins it.
bool WritePipeline::WaitsForElection() const {
  const bool candidate = replica_.role() == consensus::Role::kCandidate;
  return loop_.AwaitsLeader() || (candidate && pause_.holding());
}

// Most stalls pass. A lasting one would block all writes to the shard, because a leader whose
// heartbeats arrive is never replaced by an election.
bool WritePipeline::CheckStall() {
  const bool leads = replica_.role() == consensus::Role::kLeader;
  if (stalled_since_ && (!leads || !engine_.Stalled())) stalled_since_.reset();
  if (!leads || !queue_.HasWaiting()) waits_for_memory_since_.reset();
  const std::optional<Instant> since = stalled_since_ ? stalled_since_ : waits_for_memory_since_;
  if (!since) return false;
  const Duration timeout = StallTimeout(context_.config().consensus);
  if (context_.Now() - *since <= timeout) return false;
  SOMETIMES(leadership_given_up_in_a_stall);
  return true;
}

// A burst is divided among the free slots of the pipeline, so that the followers work on one batch
// while the leader prepares the next. As a single batch, it would keep one node busy at a time.
std::size_t WritePipeline::BatchLimit() const {
  const std::size_t depth = context_.config().max_open_batches;
  const std::size_t free = depth - std::min<std::size_t>(replica_.inflight(), depth - 1);
  return std::clamp((queue_.waiting() + free - 1) / free, kUnsplitBatchCommands,
                    WriteQueue::kMaxBatchCommands);
}

bool WritePipeline::ProposeBatch() {
  if (hold_ == WriteHold::kAll || !replica_.ReadyLeader() || !clock_.Start()) return false;
  const bool with_header = hints_ && (context_.env().format_level() >= kFormatLevel2 ||
                                      DECREE_BUG(HINTS_SENT_AT_LEVEL_1));
  const std::size_t limit = BatchLimit();
  const bool for_writes = queue_.HasWaiting();  // Collect may take them all out
  const std::size_t ready = with_header ? std::min(hints_->Collect(queue_, limit), limit) : limit;
  if (ready == 0 && for_writes) return false;
  if (replica_.inflight() >= context_.config().max_open_batches) return false;
  if (kv_ && !HasMemoryForBatch()) return false;
  const Instant now = context_.Now();
  if (const Instant next = throttle_.NextAt(now); next > now) {
    SOMETIMES(write_throttled_for_a_move);
    throttle_timer_.Set(context_.env().executor(), next, context_.Guard([this] { loop_.Mark(); }));
    return false;
  }
  const WallMs time_ms = clock_.Time();
  const auto [commands, bytes] = queue_.NextBatch(ready);
  std::string encoded =
      BeginPayload(HeaderOf(commands, time_ms, with_header), time_ms, commands, bytes);
  for (std::size_t i = 0; i < commands; ++i) encoded.append(queue_.At(i).bytes());
  consensus::Decree decree;
  decree.kind = consensus::DecreeKind::kCommandBatch;
  decree.payload = std::make_shared<const std::string>(std::move(encoded));
  Blob payload = decree.payload;
  const std::size_t decree_bytes = consensus::SizeOf(decree);
  const consensus::ProposeResult result = replica_.Propose(now, std::move(decree));
  if (result.code != consensus::ProposeCode::kProposed) return false;
  if (with_header) hints_->Pop(commands);
  clock_.OnProposed(time_ms);
  throttle_.OnProposed(decree_bytes, now);
  queue_.Opened(commands, result.slot, std::move(payload), now);
  return true;
}

std::optional<PayloadHeader> WritePipeline::HeaderOf(std::size_t commands, WallMs time_ms,
                                                     bool with_hints) {
  const std::optional<std::int64_t> offset = clock_.NewOffset();
  if (!with_hints && !offset) return std::nullopt;
  PayloadHeader header = with_hints ? hints_->Header(commands, time_ms) : PayloadHeader();
  header.clock_offset_ms = offset;
  header.hashed =
      kv_ && (context_.env().format_level() >= kFormatLevel3 || DECREE_BUG(HASH_BEGUN_AT_LEVEL_2));
  header.watch = watch_clock_.Stamp(time_ms);
  if (header.hashed && context_.env().format_level() >= kFormatLevel4 && !kv_->facts().limits) {
    *header.root_depth = context_.env().root_depth();
  }
  header.level_5 = header.hashed && context_.env().format_level() >= kFormatLevel5;
  header.level_6 = header.level_5 && context_.env().format_level() >= kFormatLevel6;
  if (kv_ && kv_->HasExpiredKeys(time_ms)) {
    std::size_t expiring = 0;
    for (std::size_t i = 0; i < commands; ++i) expiring += CountExpiringPuts(*queue_.At(i));
    header.purge_limit = purges_.LimitFor(expiring, context_.Now());
  }
  return header;
}

WriteSteps WritePipeline::FailWaiting(const RpcResponse& answer) {
  if (hints_) hints_->Clear();
  const WriteSteps steps = queue_.FailWaiting(answer);
  if (ranges_) ranges_->FailAll(answer);
  return steps;
}

// After a refusal, the scheduler marks the host when memory is free.
bool WritePipeline::HasMemoryForBatch() {
  if (context_.env().flush_scheduler().AdmitProposal(context_.key(), queue_.NextBatchBytes())) {
    waits_for_memory_since_.reset();
    return true;
  }
  if (!waits_for_memory_since_) waits_for_memory_since_ = context_.Now();
  return false;
}

std::vector<PendingWrite> WritePipeline::OnApplied(const AppliedRun& run, Instant started,
                                                   Instant ended) {
  std::vector<PendingWrite> conflicts;
  DECREE_CHECK(run.results.size() == run.decrees.size());
  const RpcResponse frame = context_.AnswerFrame();
  for (std::size_t i = 0; i < run.decrees.size(); ++i) {
    const consensus::ChosenDecree& chosen = run.decrees[i];
    NoteSteps(chosen.slot, started, ended);
    std::ranges::move(queue_.Settle(chosen.slot, chosen.decree.payload, run.results[i], frame),
                      std::back_inserter(conflicts));
  }
  // X2. A Split ends its epoch, and a leader proposes only after it has applied all earlier epochs.
  // So a write that passes this check is applied at the depth that it is meant for.
  const Depth depth = machine_.facts().split.range.depth;
  if (std::exchange(depth_, depth) != depth && !DECREE_BUG(HELD_WRITES_OUTLIVE_A_SPLIT)) {
    FailWaiting(context_.SplitRefusal());
  }
  return conflicts;
}

void WritePipeline::NoteSteps(Slot slot, Instant chosen, Instant applied) {
  std::optional<WriteSteps> steps = queue_.StepsOf(slot);
  if (!steps) return;
  steps->chosen = chosen;
  steps->applied = applied;
  context_.env().times().commits.Record(chosen - steps->proposed);
  context_.env().slow_log().Note(context_.key().shard, *steps);
}

void WritePipeline::NoteFailed(const WriteSteps& steps) {
  context_.env().slow_log().NoteFailed(context_.key().shard, steps, context_.Now());
}

// A sole voter has no heartbeat timer to wake it. No timer is needed while a proposal is in flight,
// because its completion leads here again.
Instant WritePipeline::ScheduleExpiry() {
  const bool idle = replica_.ReadyLeader() && replica_.inflight() == 0;
  if (!idle || !clock_.Start()) {
    expiry_at_ = kNever;
    return clock_.start_deadline();
  }
  if (clock_.MustStoreOffset()) {
    return expiry_at_ = std::min(expiry_at_, context_.Now() + kExpiryPause);
  }
  const WallMs due = kv_ ? kv_->NextExpiry() : 0;
  if (due == 0) return expiry_at_ = kNever;
  const WallMs now = clock_.Time();
  const auto longest = static_cast<WallMs>(kLongestSleep / milliseconds(1));
  const WallMs left = now > due ? 0 : std::min(due - now + 1, longest);
  // Keep an earlier deadline, or a steady stream of reads would postpone it forever.
  expiry_at_ =
      std::min(expiry_at_, context_.Now() + std::max<Duration>(milliseconds(left), kExpiryPause));
  return expiry_at_ = std::max(expiry_at_, purges_.next_at());
}

// Keys and sessions expire when an applied batch carries a later time. If there are no writes, the
// leader proposes an empty batch.
bool WritePipeline::IsExpiryDue() {
  if (context_.Now() < expiry_at_) return false;
  expiry_at_ = kNever;
  if (!replica_.ReadyLeader() || replica_.inflight() > 0) return false;
  const WallMs due = kv_ ? kv_->NextExpiry() : 0;
  return clock_.MustStoreOffset() || (due != 0 && clock_.Time() > due);
}

void WritePipeline::OnElected() {
  DECREE_CHECK(replica_.role() == consensus::Role::kLeader);
  clock_.OnElected();
}

bool WritePipeline::OnNotLeader() {
  DECREE_CHECK(replica_.role() != consensus::Role::kLeader);
  // The next leader may still choose what was proposed: the client retries under its session.
  RpcResponse unknown = context_.Refusal();
  unknown.code = DECREE_BUG(UNKNOWN_SAID_AS_REFUSED) ? unknown.code : Errc::kOutcomeUnknown;
  NoteFailed(queue_.FailOpen(unknown));
  if (WaitsForElection()) {
    SOMETIMES(writers_wait_over_a_switch);
    return true;
  }
  NoteFailed(FailWaiting(context_.Refusal()));
  return false;
}

void WritePipeline::BeginPause() {
  pause_.OnHold(replica_.config().epoch);
  if (queue_.HasWaiting()) pause_.OnWriteWaits(context_.Now());
}

void WritePipeline::EndPauseIfReady() {
  if (replica_.ReadyLeader()) pause_.OnResume(context_.Now(), replica_.config().epoch);
}

}  // namespace decree::node
