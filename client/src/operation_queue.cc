#include "client/src/operation_queue.h"

#include <utility>

#include "kv/base/check.h"

namespace decree::client {
namespace {

constexpr char kRestored[] = "the store was restored to a new cluster during the call";

}  // namespace

bool OperationQueue::Push(std::uint64_t call, Operation&& operation, OperationCallback&& done) {
  const std::lock_guard lock(mutex_);
  queued_.push_back({call, std::move(operation), std::move(done)});
  return queued_.size() == 1;
}

std::vector<OperationQueue::Queued> OperationQueue::TakeQueued() {
  const std::lock_guard lock(mutex_);
  return std::exchange(queued_, {});
}

void OperationQueue::StartQueued(Router& router) {
  for (Queued& queued : TakeQueued()) Start(router, std::move(queued));
}

void OperationQueue::Start(Router& router, Queued&& queued) {
  const std::uint64_t call = queued.call;
  Started started{0, std::move(queued.done)};
  if (const auto deadline = keep_until_ ? keep_until_(queued.operation) : std::nullopt) {
    started.kept = std::make_unique<Operation>(queued.operation);
    started.deadline = *deadline;
  }
  const bool is_new = started_.try_emplace(call, std::move(started)).second;
  DECREE_CHECK(is_new);
  // Two words fit into a std::function without an allocation.
  const std::uint64_t id =
      router.Start(std::move(queued.operation),
                   [this, call](OperationResult&& result) { Finish(call, std::move(result)); });
  // A Router that is closing has answered already.
  if (const auto found = started_.find(call); found != started_.end()) found->second.id = id;
}

void OperationQueue::Restart(std::unique_ptr<Router> old, Router& next, Instant now) {
  interrupted_.emplace();
  old.reset();
  const std::vector<std::uint64_t> calls = *std::exchange(interrupted_, std::nullopt);
  for (const std::uint64_t call : calls) {
    Started started = std::move(started_.extract(call).mapped());
    if (!started.kept || started.deadline <= now) {
      started.done({.code = Errc::kUnavailable, .detail = kRestored});
      continue;
    }
    started.kept->timeout = started.deadline - now;
    Start(next, {call, std::move(*started.kept), std::move(started.done)});
  }
}

void OperationQueue::RefuseQueued(const Error& why) {
  for (const Queued& queued : TakeQueued()) {
    queued.done({.code = why.code(), .detail = why.detail()});
  }
}

void OperationQueue::Cancel(Router& router, std::uint64_t call) {
  // The call may be in a batch that another thread has begun but not announced yet.
  StartQueued(router);
  if (const auto found = started_.find(call); found != started_.end()) {
    router.Cancel(found->second.id);
  }
}

void OperationQueue::Finish(std::uint64_t call, OperationResult&& result) {
  if (interrupted_ && result.code == Errc::kCancelled) return interrupted_->push_back(call);
  if (interrupted_ && result.code == Errc::kOutcomeUnknown) {
    result.detail = std::string(kRestored) + "; its backup may hold the write";
  }
  const auto started = started_.extract(call);
  DECREE_CHECK(!started.empty());
  started.mapped().done(std::move(result));
}

}  // namespace decree::client
