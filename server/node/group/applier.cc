#include "server/node/group/applier.h"

#include <algorithm>
#include <utility>

#include "consensus/slot_log.h"
#include "kv/api/payload.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// The limits of one row batch. Even a small slot can purge hundreds of expired keys.
constexpr std::size_t kMaxRun = 32;
constexpr std::size_t kMaxRunBytes = std::size_t{256} << 10;
constexpr std::size_t kPrefetchSlots = 256;
// No further slot is prefetched while this many reads are pending, so that a replica that catches
// up does not put its whole backlog in front of client reads.
constexpr std::size_t kMaxPrefetchReads = 64;

// The size of such a slot says nothing about the rows that it writes or checks.
bool IsCostly(const consensus::Decree& decree) {
  if (decree.kind != consensus::DecreeKind::kCommandBatch) return false;
  const DecodedPayload payload(decree.payload);
  std::size_t range_cost = 0;
  const auto touches = [&range_cost](const CommandView& command) {
    for (const BatchOpView& op : command.ops) range_cost += txn::RangeCost(op);
    return range_cost > kMaxRunBytes / 4 ||
           std::ranges::any_of(command.ops, RewritesOldValue, &BatchOpView::kind);
  };
  return payload.batch() != nullptr && std::ranges::any_of(payload.batch()->commands, touches);
}

}  // namespace

// A leader does not let membership decrees wait for the disk: its barrier is among them, and it
// relies on having applied all slots of earlier leaders once it is ready.
void Applier::OnChosen(std::vector<consensus::ChosenDecree>&& chosen) {
  bool only_commands = true;
  for (consensus::ChosenDecree& decree : chosen) {
    DECREE_CHECK(unapplied_.empty() || decree.slot == unapplied_.back().chosen.slot.Next());
    only_commands = only_commands && decree.decree.kind == consensus::DecreeKind::kCommandBatch;
    unapplied_bytes_ += consensus::SizeOf(decree.decree);
    const bool ends_run = store::HoldsMark(decree.decree) || IsCostly(decree.decree);
    unapplied_.push_back({std::move(decree), ends_run});
  }
  const bool leads = replica_.role() == consensus::Role::kLeader;
  if (context_.key().shard == kPlacementShard || (leads && !only_commands)) return ApplyWaiting();
  ApplyReady();
}

void Applier::ApplyWaiting() {
  if (unapplied_.empty()) return;
  blocking_through_ = unapplied_.back().chosen.slot;
  ApplyReady();
}

void Applier::ApplyReadyWithoutYielding() {
  if (unapplied_.empty()) return;
  no_yield_through_ = std::max(no_yield_through_, unapplied_.back().chosen.slot);
  ApplyReady();
}

bool Applier::ApplyReady() {
  // A reply may call back into the host. The loop below picks up whatever that adds.
  if (unapplied_.empty() || std::exchange(applying_, true)) return false;
  const Slot first = unapplied_.front().chosen.slot;
  while (!unapplied_.empty()) {
    Prefetch();
    // A disk that cannot keep up must slow the replica down, or the backlog would fill the memory.
    const Slot next = unapplied_.front().chosen.slot;
    if ((!IsReady(0) || yielding_) && unapplied_bytes_ > 2 * context_.config().flush_bytes) {
      SOMETIMES(apply_backlog_blocks);
      blocking_through_ = std::max(blocking_through_, next);
    }
    if (!IsReady(0) || (yielding_ && next > std::max(blocking_through_, no_yield_through_))) break;
    const std::size_t bytes_before = unapplied_bytes_;
    const std::vector<consensus::ChosenDecree> run = TakeRun();
    const bool full = run.size() == kMaxRun || bytes_before - unapplied_bytes_ >= kMaxRunBytes ||
                      (IsReady(0) && IsCostly(run.back().decree));
    ApplyRun(run);
    if (full && IsReady(0) && run.back().slot >= no_yield_through_) Yield();
  }
  applying_ = false;
  return machine_.facts().applied >= first;
}

void Applier::Yield() {
  if (std::exchange(yielding_, true)) return;
  SOMETIMES(apply_yields);
  context_.InNextTurn([this] {
    yielding_ = false;
    loop_.Mark();
  });
}

void Applier::Prefetch() {
  const std::size_t window = std::min(unapplied_.size(), kPrefetchSlots);
  while (prefetched_ < window && pending_reads_ < kMaxPrefetchReads) {
    Waiting& waiting = unapplied_[prefetched_++];
    if (waiting.chosen.slot <= blocking_through_) continue;
    waiting.pending_reads = service_.Prefetch(waiting.chosen);
    pending_reads_ += waiting.pending_reads;
  }
}

void Applier::OnPrefetched(Slot slot) {
  DECREE_CHECK(pending_reads_ > 0);
  --pending_reads_;
  if (!unapplied_.empty() && slot >= unapplied_.front().chosen.slot) {
    Waiting& waiting = unapplied_.at(slot.value - unapplied_.front().chosen.slot.value);
    DECREE_CHECK(waiting.pending_reads > 0);
    --waiting.pending_reads;
  }
  Prefetch();
  if (IsReady(0)) loop_.Mark();
}

bool Applier::IsReady(std::size_t index) const {
  if (index >= unapplied_.size()) return false;
  const Waiting& waiting = unapplied_[index];
  if (waiting.chosen.slot <= blocking_through_) return true;
  return index < prefetched_ && waiting.pending_reads == 0;
}

// A mark ends its run, so that the rows can be digested as of its slot.
std::vector<consensus::ChosenDecree> Applier::TakeRun() {
  std::vector<consensus::ChosenDecree> run;
  run.reserve(std::min(unapplied_.size(), kMaxRun));
  const std::size_t bytes_before = unapplied_bytes_;
  for (bool ended = false; !ended && run.size() < kMaxRun && IsReady(0);) {
    if (bytes_before - unapplied_bytes_ >= kMaxRunBytes) break;
    ended = unapplied_.front().ends_run;
    run.push_back(std::move(unapplied_.front().chosen));
    unapplied_.pop_front();
    unapplied_bytes_ -= consensus::SizeOf(run.back().decree);
    if (prefetched_ > 0) --prefetched_;
  }
  if (run.size() > 1) SOMETIMES(slots_applied_together);
  return run;
}

void Applier::ApplyRun(const std::vector<consensus::ChosenDecree>& run) {
  DECREE_CHECK(!run.empty() && run.size() <= kMaxRun);
  const Instant started = context_.Now();
  const Result<std::vector<store::AppliedSlot>> results = machine_.Apply(run);
  if (!results) return loop_.Fail(results.error());
  DECREE_CHECK(results->size() == run.size() && machine_.facts().applied == run.back().slot);
  const AppliedRun applied{run, *results, machine_, engine_};
  if (HostWatch* watch = context_.config().watch) watch->Applied(context_.key(), applied);
  const Instant ended = context_.Now();
  context_.env().times().applies.Record(ended - started);
  listener_.OnRunApplied(applied, started, ended);
  replica_.Applied(context_.Now(), run.back().slot);
  listener_.OnAppliedSlotAdvanced();
}

void Applier::Close() {
  DECREE_CHECK(context_.closed());
  unapplied_.clear();  // the log still has them
  unapplied_bytes_ = 0;
  prefetched_ = 0;
}

}  // namespace decree::node
