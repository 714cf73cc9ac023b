// Bulk writes wait here, in their order, until the BulkPacer lets them start. Their timeout begins
// only then: yielding to other clients must not make them fail.
#include "kv/base/check.h"
#include "kv/routing/caller_impl.h"

namespace decree {

void Caller::Impl::Pace(CallerOp& op) {
  op.phase = CallerPhase::kPaced;
  paced.insert(paced.end(), op.id);
  StartPaced();
}

void Caller::Impl::StartPaced() {
  while (!closed && !paced.empty()) {
    CallerOp& op = ops.at(*paced.begin());
    DECREE_CHECK(op.phase == CallerPhase::kPaced);
    const Instant now = executor.Now();
    const Instant start = pacer.NextStart();
    if (now < start) return SetAlarm(op, start);
    paced.erase(paced.begin());
    op.phase = CallerPhase::kNeedsMap;
    op.deadline = DeadlineOf(op);
    op.in_round = true;
    pacer.OnStarted(now, op.operation.ops.size(), op.bytes);
    Advance(op);
  }
}

}  // namespace decree
