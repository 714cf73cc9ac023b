#include "client/src/watch_run.h"

#include <algorithm>
#include <future>

#include "kv/base/host_process.h"

namespace decree {
namespace detail {
namespace {

using std::chrono::steady_clock;

WatchEvent ToEvent(WatchItem item) {
  WatchEvent event;
  if (item.kind == WatchItemKind::kDelete) event.kind = WatchEvent::Kind::kDelete;
  if (item.kind == WatchItemKind::kReset) event.kind = WatchEvent::Kind::kReset;
  if (item.kind == WatchItemKind::kSynced) event.kind = WatchEvent::Kind::kSynced;
  event.key = std::move(item.key);
  event.value = std::move(item.value);
  event.version = Version{item.version};
  event.cursor = item.cursor;
  if (const WallMs expiry = item.expiry.expires_at_ms; expiry != 0) {
    event.expires_at = std::chrono::system_clock::time_point(milliseconds(expiry));
  }
  event.expired = item.expiry.expired;
  return event;
}

}  // namespace

WatchRun::WatchRun(std::shared_ptr<ClientBackend> backend, WatchScope scope,
                   std::optional<WallMs> cursor, std::chrono::milliseconds timeout,
                   Done<WatchRunPtr> done)
    : backend_(std::move(backend)),
      scope_(std::move(scope)),
      first_cursor_(cursor),
      deadline_(steady_clock::now() + timeout),
      started_(std::move(done)) {}

void WatchRun::Start() {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - steady_clock::now());
  backend_->CountShards(left, [self = shared_from_this()](Result<std::uint32_t> count) {
    if (!count) return self->End(count.error());
    {
      const std::lock_guard lock(self->mutex_);
      self->watch_.emplace(self->scope_, self->first_cursor_, *count);
    }
    if (self->scope_.kind == WatchScope::Kind::kKey) return self->CheckAccessToKey();
    self->GoOn();
  });
}

// A node takes the key of a poll for a prefix, and narrows it to that of the token instead of
// refusing it. The watch would then report nothing.
void WatchRun::CheckAccessToKey() {
  const Duration left = std::max<Duration>(deadline_ - steady_clock::now(), 1ms);
  Operation get{.key = scope_.text, .consistency = Consistency::kStale, .timeout = left};
  const std::uint64_t call = backend_->NewCall();
  {
    const std::lock_guard lock(mutex_);
    calls_.insert(call);
  }
  backend_->Start(call, std::move(get), [self = shared_from_this(), call](OperationResult result) {
    {
      const std::lock_guard lock(self->mutex_);
      self->calls_.erase(call);
    }
    if (result.code == Errc::kUnauthorized) return self->End(Error(result.code, result.detail));
    self->GoOn();
  });
}

void WatchRun::Cancel() {
  backend_->Post([self = shared_from_this()] {
    {
      const std::lock_guard lock(self->mutex_);
      if (!self->started_) return;
    }
    self->End(Error(Errc::kCancelled, "the watch was cancelled"));
  });
}

std::optional<Result<WatchEvent>> WatchRun::TakeLocked() {
  if (watch_) {
    if (auto item = watch_->TakeItem()) return ToEvent(std::move(*item));
  }
  if (end_) return Result<WatchEvent>(*end_);
  return std::nullopt;
}

WatchRun::Polls WatchRun::NextLocked() {
  Polls polls;
  while (watch_ && !end_) {
    auto poll = watch_->Next();
    if (!poll) break;
    const Duration limit = started_ ? deadline_ - steady_clock::now() : kWatchPollTimeout;
    polls.push_back({backend_->NewCall(), poll->shard, ToOperation(std::move(*poll), limit)});
    calls_.insert(polls.back().call);
  }
  return polls;
}

void WatchRun::GoOn() {
  Polls polls;
  std::vector<std::pair<Done<WatchEvent>, Result<WatchEvent>>> answers;
  Done<WatchRunPtr> started;
  {
    const std::lock_guard lock(mutex_);
    while (!waits_.empty()) {
      auto event = TakeLocked();
      if (!event) break;
      answers.emplace_back(std::move(waits_.front().done), std::move(*event));
      waits_.pop_front();
    }
    polls = NextLocked();
    if (watch_ && watch_->started()) started = std::exchange(started_, nullptr);
  }
  Ask(std::move(polls));
  for (auto& [done, event] : answers) done(std::move(event));
  if (started) started(shared_from_this());
}

void WatchRun::Ask(Polls polls) {
  for (Poll& poll : polls) {
    auto done = [self = shared_from_this(), call = poll.call,
                 shard = poll.shard](OperationResult result) {
      self->OnAnswer(call, shard, std::move(result));
    };
    backend_->Start(poll.call, std::move(poll.operation), std::move(done));
  }
}

void WatchRun::OnAnswer(std::uint64_t call, ShardId shard, OperationResult result) {
  std::optional<Error> error;
  {
    const std::lock_guard lock(mutex_);
    calls_.erase(call);
    if (end_) return;
    if (result.ranges) {
      watch_->Follow(shard, *result.ranges);
    } else if (result.code == Errc::kOk) {
      const Status taken = watch_->TakeResult(shard, std::move(result));
      if (!taken) error = taken.error();
    } else if (started_ || !MayAskAgain(result.code)) {
      // A read changes nothing, so there is no outcome to be unsure of.
      const bool unsure = result.code == Errc::kOutcomeUnknown;
      error = Error(unsure ? Errc::kUnavailable : result.code, DescribeFailure(shard, result));
    } else {
      watch_->Missed(shard);
    }
  }
  if (error) return End(*error);
  GoOn();
}

std::optional<Result<WatchEvent>> WatchRun::TryNext() {
  if (backend_->Inherited()) return Result<WatchEvent>(InheritedHandleError());
  std::optional<Result<WatchEvent>> event;
  Polls polls;
  {
    const std::lock_guard lock(mutex_);
    if (waits_.empty()) event = TakeLocked();
    if (event) polls = NextLocked();
  }
  Ask(std::move(polls));
  return event;
}

void WatchRun::Next(std::uint64_t wait, Done<WatchEvent> done) {
  if (backend_->Inherited()) return backend_->Post([done] { done(InheritedHandleError()); });
  {
    const std::lock_guard lock(mutex_);
    waits_.push_back({wait, std::move(done)});
  }
  backend_->Post([self = shared_from_this()] { self->GoOn(); });
}

bool WatchRun::Forget(std::uint64_t wait) {
  const std::lock_guard lock(mutex_);
  return std::erase_if(waits_, [wait](const Wait& each) { return each.id == wait; }) != 0;
}

void WatchRun::CancelNext(std::uint64_t wait) {
  backend_->Post([self = shared_from_this(), wait] {
    Done<WatchEvent> done;
    {
      const std::lock_guard lock(self->mutex_);
      const auto found = std::find_if(self->waits_.begin(), self->waits_.end(),
                                      [wait](const Wait& each) { return each.id == wait; });
      if (found == self->waits_.end()) return;
      done = std::move(found->done);
      self->waits_.erase(found);
    }
    done(Error(Errc::kCancelled, "the wait was cancelled"));
  });
}

std::uint64_t WatchRun::cursor() const {
  if (backend_->Inherited()) return watch_->cursor();  // the mutex may be locked for good
  const std::lock_guard lock(mutex_);
  return watch_->cursor();
}

void WatchRun::End(Error why) {
  if (backend_->Inherited()) return;
  std::set<std::uint64_t> calls;
  Done<WatchRunPtr> started;
  {
    const std::lock_guard lock(mutex_);
    if (end_) return;
    end_ = why;
    calls = std::exchange(calls_, {});
    started = std::exchange(started_, nullptr);
  }
  for (const std::uint64_t call : calls) backend_->Cancel(call);  // nobody waits for them
  if (started) started(why);
  backend_->Post([self = shared_from_this()] { self->GoOn(); });  // tells those who wait
}

std::uint64_t NewWait(const WatchRunPtr& run) { return run->NewWait(); }

void AwaitEvent(const WatchRunPtr& run, std::uint64_t wait, Done<WatchEvent> done) {
  run->Next(wait, std::move(done));
}

void CancelWait(const std::weak_ptr<WatchRun>& run, std::uint64_t wait) {
  if (const WatchRunPtr alive = run.lock()) alive->CancelNext(wait);
}

}  // namespace detail

namespace {

constexpr std::chrono::milliseconds kLookForFailure{200};

}  // namespace

std::uint64_t WatchStream::cursor() const { return run_->cursor(); }

Result<WatchEvent> WatchStream::Next(std::chrono::milliseconds timeout) {
  if (auto event = run_->TryNext()) return std::move(*event);
  if (run_->backend().OnOwnThread()) {
    return Error(
        Errc::kInvalidArgument,
        "a blocking call inside a completion handler would deadlock; use the Async variant");
  }
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  const std::uint64_t wait = run_->NewWait();
  auto promise = std::make_shared<std::promise<Result<WatchEvent>>>();
  auto future = promise->get_future();
  run_->Next(wait, [promise](Result<WatchEvent> event) { promise->set_value(std::move(event)); });
  for (;;) {
    const auto now = std::chrono::steady_clock::now();
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - now);
    const auto look = std::clamp(left, std::chrono::milliseconds(1), kLookForFailure);
    if (future.wait_for(look) == std::future_status::ready) return future.get();
    if (run_->backend().Failed()) return Error(Errc::kUnavailable, "the node has failed");
    if (std::chrono::steady_clock::now() >= deadline && run_->Forget(wait)) {
      return Error(Errc::kDeadlineExceeded, "no watch event arrived before the timeout");
    }
  }
}

}  // namespace decree
