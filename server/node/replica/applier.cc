#include "server/node/replica/applier.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr std::size_t kMaxRun = 256;  // slots in one row batch
// A follower defers applying for at most this long, and for at most this many slots.
constexpr Duration kApplyLater = 40ms;
constexpr std::size_t kAppliedTogether = 32;

}  // namespace

// Membership decrees and marks are never deferred, because a move or a check waits for them. A mark
// ends its run, so that the rows can be digested as of its slot.
void Applier::OnChosen(std::vector<consensus::ChosenDecree>&& chosen) {
  bool later = may_defer_ && replica_.role() == consensus::Role::kFollower;
  for (consensus::ChosenDecree& decree : chosen) {
    const bool mark = store::HoldsMark(decree.decree);
    later = later && decree.decree.kind == consensus::DecreeKind::kCommandBatch;
    unapplied_.push_back(std::move(decree));
    if (mark || unapplied_.size() == kMaxRun) ApplyWaiting();
    if (context_.closed()) return;
  }
  if (!later || unapplied_.size() >= kAppliedTogether) return ApplyWaiting();
  if (apply_at_ == kNever && !unapplied_.empty()) apply_at_ = context_.Now() + kApplyLater;
}

void Applier::ApplyIfDue() {
  if (apply_at_ == kNever) return;
  DECREE_CHECK(!unapplied_.empty());
  if (apply_at_ <= context_.Now()) ApplyWaiting();
}

void Applier::ApplyWaiting() {
  apply_at_ = kNever;
  if (unapplied_.empty()) return;
  const std::vector<consensus::ChosenDecree> run = std::exchange(unapplied_, {});
  unapplied_.reserve(std::min(run.size(), kAppliedTogether));
  if (run.size() > 1) SOMETIMES(slots_applied_together);
  if (!ApplyRun(run)) return;
  replica_.Applied(context_.Now(), run.back().slot);
  listener_.OnAppliedSlotAdvanced();
}

bool Applier::ApplyRun(const std::vector<consensus::ChosenDecree>& run) {
  DECREE_CHECK(!run.empty() && run.size() <= kMaxRun);
  const Instant started = context_.Now();
  const Result<std::vector<store::AppliedSlot>> results = machine_.Apply(run);
  if (!results) {
    loop_.Fail(results.error());
    return false;
  }
  DECREE_CHECK(results->size() == run.size() && machine_.facts().applied == run.back().slot);
  const AppliedRun applied{run, *results, machine_, engine_};
  if (HostWatch* watch = context_.config().watch) watch->Applied(context_.key(), applied);
  const Instant ended = context_.Now();
  context_.env().times().applies.Record(ended - started);
  listener_.OnRunApplied(applied, started, ended);
  return true;
}

void Applier::Close() {
  DECREE_CHECK(context_.closed());
  unapplied_.clear();  // the log still has them
  apply_at_ = kNever;
}

}  // namespace decree::node
