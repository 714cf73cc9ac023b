#include "server/node/write/proposer.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "consensus/slot_log.h"
#include "kv/api/limits.h"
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

}  // namespace

bool Proposer::CheckLeader(const PendingWrite& write) {
  const bool accepts = context_.is_leader() || host_.membership().WritesAwaitElection();
  if (accepts && !context_.closed()) return true;
  write.reply.Send(host_.Redirect());
  return false;
}

bool Proposer::CheckCapacity(const PendingWrite& write) {
  const CommandView& command = *write.command;
  if (command.kind != CommandKind::kMark) {  // idle shards are compared too
    context_.SampleKeys(++operations_, [&](const auto& visit) {
      VisitKeys(command, [&](const KeyAccess& access) { visit(access.key); });
    });
  }
  host_.membership().OnWriteArrived();
  if (host_.rows().Stalled()) {
    if (!stalled_since_) stalled_since_ = context_.Now();
    host_.WakeUp();  // for CheckStall
    write.reply.Send(context_.Busy("the disk of this shard's leader cannot keep up"));
    return false;
  }
  stalled_since_.reset();
  if (throttle_.IsBacklogged(queue_.waiting_bytes(), write.reply.arrived) &&
      !IsExemptFromAdmission(command) && command.kind != CommandKind::kWatch) {
    write.reply.Send(context_.Busy("a move is slowing this shard's writes; retry later"));
    return false;
  }
  return true;
}

void Proposer::Push(PendingWrite&& write) {
  DECREE_CHECK(!context_.closed());  // or the write would never be answered
  queue_.Push(std::move(write));
  host_.Mark();
}

// A burst is divided among the free slots of the pipeline, so that the followers work on one batch
// while the leader prepares the next. As a single batch, it would keep one node busy at a time.
std::size_t Proposer::BatchLimit() const {
  const std::size_t depth = context_.config().max_open_batches;
  const std::size_t free = depth - std::min<std::size_t>(replica_.inflight(), depth - 1);
  return std::clamp((queue_.waiting() + free - 1) / free, kUnsplitBatchCommands,
                    WriteQueue::kMaxBatchCommands);
}

std::optional<std::size_t> Proposer::Propose(std::size_t limit, WallMs time_ms,
                                             const HeaderOf& header_of) {
  DECREE_CHECK(replica_.ReadyLeader() && HasFreeSlot());
  const Instant now = context_.Now();
  if (const Instant next = throttle_.NextAt(now); next > now) {
    SOMETIMES(write_throttled_for_a_move);
    throttle_timer_.Set(context_.env().executor(), next, context_.Guard([this] { host_.Mark(); }));
    return std::nullopt;
  }
  const auto [commands, bytes] = queue_.NextBatch(limit);
  std::string encoded = BeginPayload(header_of(commands, time_ms), time_ms, commands, bytes);
  for (std::size_t i = 0; i < commands; ++i) encoded.append(queue_.At(i).bytes());
  consensus::Decree decree;
  decree.kind = consensus::DecreeKind::kCommandBatch;
  decree.payload = std::make_shared<const std::string>(std::move(encoded));
  Blob payload = decree.payload;
  const std::size_t decree_bytes = consensus::SizeOf(decree);
  const consensus::ProposeResult result = replica_.Propose(now, std::move(decree));
  if (result.code != consensus::ProposeCode::kProposed) return std::nullopt;
  clock_.OnProposed(time_ms);
  throttle_.OnProposed(decree_bytes, now);
  queue_.Opened(commands, result.slot, std::move(payload), now);
  return commands;
}

std::vector<PendingWrite> Proposer::OnApplied(const AppliedRun& run, Instant started,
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
  return conflicts;
}

bool Proposer::OnNotLeader() {
  DECREE_CHECK(!context_.is_leader());
  // The next leader may still choose what was proposed: the client retries under its session.
  RpcResponse unknown = context_.Refusal();
  unknown.code = DECREE_BUG(UNKNOWN_SAID_AS_REFUSED) ? unknown.code : Errc::kOutcomeUnknown;
  NoteFailed(queue_.FailOpen(unknown));
  if (host_.membership().WritesAwaitElection()) {
    SOMETIMES(writers_wait_over_a_switch);
    return false;
  }
  NoteFailed(queue_.HasWaiting() ? WriteSteps{queue_.waiting(), queue_.WriteAt(0).reply.arrived}
                                 : WriteSteps());
  return true;
}

void Proposer::NoteSteps(Slot slot, Instant chosen, Instant applied) {
  std::optional<WriteSteps> steps = queue_.StepsOf(slot);
  if (!steps) return;
  steps->chosen = chosen;
  steps->applied = applied;
  context_.env().times().commits.Record(chosen - steps->proposed);
  context_.env().slow_log().Note(context_.key().shard, *steps);
}

void Proposer::NoteFailed(const WriteSteps& steps) {
  context_.env().slow_log().NoteFailed(context_.key().shard, steps, context_.Now());
}

// Most stalls pass. A lasting one would block all writes to the shard, because a leader whose
// heartbeats arrive is never replaced by an election.
bool Proposer::CheckStall(std::optional<Instant> blocked_since) {
  if (stalled_since_ && (!context_.is_leader() || !host_.rows().Stalled())) stalled_since_.reset();
  const std::optional<Instant> since = stalled_since_ ? stalled_since_ : blocked_since;
  if (!since || context_.Now() - *since <= StallTimeout(context_.config().consensus)) return false;
  SOMETIMES(leadership_given_up_in_a_stall);
  return true;
}

// A sole voter has no heartbeat timer to wake it. No timer is needed while a proposal is in flight,
// because its completion leads here again.
Instant Proposer::ScheduleTime(WallMs due, Instant not_before) {
  if (!IsIdle() || !clock_.Start()) {
    time_due_at_ = kNever;
    return clock_.start_deadline();
  }
  if (clock_.MustStoreOffset()) {
    return time_due_at_ = std::min(time_due_at_, context_.Now() + kExpiryPause);
  }
  if (due == 0) return time_due_at_ = kNever;
  const WallMs now = clock_.Time();
  const auto longest = static_cast<WallMs>(kLongestSleep / milliseconds(1));
  const WallMs left = now > due ? 0 : std::min(due - now + 1, longest);
  // Keep an earlier deadline, or a steady stream of reads would postpone it forever.
  time_due_at_ =
      std::min(time_due_at_, context_.Now() + std::max<Duration>(milliseconds(left), kExpiryPause));
  return time_due_at_ = std::max(time_due_at_, not_before);
}

bool Proposer::IsTimeDue(WallMs due) {
  if (context_.Now() < time_due_at_) return false;
  time_due_at_ = kNever;
  return IsIdle() && (clock_.MustStoreOffset() || (due != 0 && clock_.Time() > due));
}

}  // namespace decree::node
