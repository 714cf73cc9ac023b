#include "client/src/operation_queue.h"

#include <utility>

#include "kv/base/check.h"

namespace decree::client {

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
  for (Queued& queued : TakeQueued()) {
    const std::uint64_t call = queued.call;
    const bool is_new = started_.try_emplace(call, Started{0, std::move(queued.done)}).second;
    DECREE_CHECK(is_new);
    // Two words fit into a std::function without an allocation.
    const std::uint64_t id =
        router.Start(std::move(queued.operation),
                     [this, call](OperationResult&& result) { Finish(call, std::move(result)); });
    // A Router that is closing has answered already.
    if (const auto found = started_.find(call); found != started_.end()) found->second.id = id;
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
  const auto started = started_.extract(call);
  DECREE_CHECK(!started.empty());
  started.mapped().done(std::move(result));
}

}  // namespace decree::client
