#include "kv/routing/composite_operation.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"

namespace decree {

CompositeOperation::CompositeOperation(OperationRunner& runner, Duration timeout)
    : runner_(runner), deadline_(DeadlineAfter(runner.executor().Now(), timeout)) {}

void CompositeOperation::Run(OperationCallback done) {
  DECREE_CHECK(done && !done_);
  done_ = std::move(done);
  if (table().map()) {
    Begin();
    DECREE_CHECK(done_ != nullptr);
    return;
  }
  table().AwaitFirstMap(deadline_, [self = shared_from_this()](const Status& arrived) {
    if (self->done_) arrived ? self->Begin() : self->Cancel(arrived.error());
  });
}

void CompositeOperation::Cancel(const Error& reason) {
  if (!done_) return;
  if (in_last_part_) return runner_.Cancel(parts_.begin()->second, reason);
  Finish(FailedOperation(reason));
}

void CompositeOperation::StartPart(const Starter& start, OperationCallback done) {
  DECREE_CHECK(done_ && !in_last_part_);
  const std::uint64_t part = ++started_parts_;
  parts_[part] =
      start([self = shared_from_this(), part, done = std::move(done)](OperationResult&& result) {
        self->parts_.erase(part);
        if (self->done_) done(std::move(result));
      });
}

void CompositeOperation::StartLastPart(const Starter& start) {
  DECREE_CHECK(parts_.empty());
  StartPart(start, [this](OperationResult&& result) { Finish(std::move(result)); });
  in_last_part_ = true;
}

void CompositeOperation::Finish(OperationResult&& result) {
  DECREE_CHECK(done_ != nullptr);
  const auto self = shared_from_this();
  const OperationCallback done = std::exchange(done_, nullptr);
  OnEnd(result);
  // The last one first, so that none starts in the place of an earlier one.
  while (!parts_.empty()) {
    runner_.Cancel(parts_.extract(std::prev(parts_.end())).mapped(), Errc::kCancelled);
  }
  done(std::move(result));
}

void CompositeOperation::FinishLater(const Error& outcome) {
  runner_.executor().Post([self = shared_from_this(), outcome] { self->Cancel(outcome); });
}

Duration CompositeOperation::TimeLeft() const {
  return std::max<Duration>(deadline_ - runner_.executor().Now(), 1ms);
}

}  // namespace decree
