#include "kv/routing/bulk_queue.h"

#include <utility>

#include "kv/base/check.h"

namespace decree {

class BulkQueue::Write final : public CompositeOperation {
 public:
  Write(BulkQueue& queue, Operation&& write)
      : CompositeOperation(queue.runner_, write.timeout),
        queue_(queue),
        position_(++queue.last_position_),
        write_(std::move(write)) {}

  void Start(Instant now) {
    DECREE_CHECK(!started_);
    started_ = write_.bulk = true;
    queue_.pacer_.OnStarted(now, write_.ops.size(), SizeOf(write_));
    StartLastPart([this](OperationCallback done) {
      return runner().Start(std::move(write_), std::move(done));
    });
  }

 private:
  void Begin() override {
    queue_.waiting_.emplace(position_, this);
    queue_.StartDueWrites();
  }
  void OnEnd(OperationResult& result) override {
    queue_.waiting_.erase(position_);
    if (started_) queue_.pacer_.OnEnded(runner().executor().Now(), result.others_active);
    queue_.StartDueWrites();
  }

  BulkQueue& queue_;
  const std::uint64_t position_;
  Operation write_;
  bool started_ = false;
};

std::shared_ptr<CompositeOperation> BulkQueue::MakeWrite(Operation&& write) {
  DECREE_CHECK(write.condition.kind == ConditionKind::kNone);  // the bulk mark replaces it
  return std::make_shared<Write>(*this, std::move(write));
}

void BulkQueue::StartDueWrites() {
  timer_.Cancel();
  while (!closed_ && !waiting_.empty()) {
    const Instant now = runner_.executor().Now();
    const Instant start = pacer_.NextStart();
    if (now < start) return timer_.Set(runner_.executor(), start, [this] { StartDueWrites(); });
    waiting_.extract(waiting_.begin()).mapped()->Start(now);
  }
}

}  // namespace decree
