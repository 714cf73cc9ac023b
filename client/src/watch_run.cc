#include "client/src/watch_run.h"

#include <algorithm>
#include <future>

#include "kv/base/host_process.h"

namespace decree {
namespace detail {
namespace {

using std::chrono::steady_clock;

WatchEvent ToEvent(const WatchEntry& entry) {
  const WatchItem& item = *entry.item;
  WatchEvent event;
  if (item.kind == WatchItemKind::kDelete) event.kind = WatchEvent::Kind::kDelete;
  if (item.kind == WatchItemKind::kReset) event.kind = WatchEvent::Kind::kReset;
  if (item.kind == WatchItemKind::kSynced) event.kind = WatchEvent::Kind::kSynced;
  event.key = item.key;
  event.value = item.value;
  event.version = Version{item.version};
  event.cursor = entry.cursor;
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
      deadline_(steady_clock::now() + timeout),
      restores_followed_(backend_->RestoresFollowed()),
      spec_(std::make_shared<const WatchSpec>(WatchSpec{std::move(scope), cursor})),
      started_(std::move(done)) {}

void WatchRun::Start() {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const WatchSpec> spec = spec_;
  lock.unlock();
  if (spec && spec->scope.kind == WatchScope::Kind::kKey) return CheckAccessToKey(spec->scope.text);
  AskIfDrained();
}

// A node takes the key of a poll for a prefix, and narrows it to that of the token instead of
// refusing it. The watch would then report nothing.
void WatchRun::CheckAccessToKey(std::string key) {
  const Duration left = std::max<Duration>(deadline_ - steady_clock::now(), 1ms);
  Operation get{.key = std::move(key), .consistency = Consistency::kStale, .timeout = left};
  const std::uint64_t call = backend_->NewCall();
  {
    const std::lock_guard lock(mutex_);
    call_ = call;
  }
  backend_->Start(call, std::move(get), [self = shared_from_this()](OperationResult result) {
    {
      const std::lock_guard lock(self->mutex_);
      self->call_ = 0;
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
  if (!events_.empty()) {
    WatchEvent event = std::move(events_.front());
    events_.pop_front();
    cursor_ = event.cursor;
    return event;
  }
  if (end_) return Result<WatchEvent>(*end_);
  return std::nullopt;
}

void WatchRun::GoOn() {
  std::vector<std::pair<Done<WatchEvent>, Result<WatchEvent>>> answers;
  {
    const std::lock_guard lock(mutex_);
    while (!waits_.empty()) {
      auto event = TakeLocked();
      if (!event) break;
      answers.emplace_back(std::move(waits_.front().done), std::move(*event));
      waits_.pop_front();
    }
  }
  AskIfDrained();
  for (auto& [done, event] : answers) done(std::move(event));
}

void WatchRun::AskIfDrained() {
  std::unique_lock lock(mutex_);
  if (!spec_ || call_ != 0 || !events_.empty()) return;
  const std::uint64_t call = call_ = backend_->NewCall();
  const Duration left = std::max<Duration>(deadline_ - steady_clock::now(), 1ms);
  Operation next{.kind = OperationKind::kWatch, .watch = spec_, .timeout = left};
  lock.unlock();
  backend_->Start(call, std::move(next), [self = shared_from_this()](OperationResult&& result) {
    self->OnPage(std::move(result));
  });
}

// Returns true if the backend has followed a restore, so that its answer is void. A watch that has
// begun then goes on with a reset, and waits for the new cluster as it would have for the old one.
bool WatchRun::FollowRestore() {
  const std::uint64_t followed = backend_->RestoresFollowed();
  const std::lock_guard lock(mutex_);
  if (end_ || std::exchange(restores_followed_, followed) == followed) return false;
  WatchSpec spec = *spec_;
  if (!started_) {
    spec.cursor = kExpiredCursor;
    deadline_ = steady_clock::now() + std::chrono::years(1);
  }
  spec_ = std::make_shared<const WatchSpec>(std::move(spec));
  current_until_ = {};
  call_ = 0;
  return true;
}

// The items are copied, because they must stay on this thread.
void WatchRun::OnPage(OperationResult&& result) {
  if (FollowRestore()) return AskIfDrained();
  if (result.code != Errc::kOk) return End(Error(result.code, std::move(result.detail)));
  Done<WatchRunPtr> started;
  {
    const std::lock_guard lock(mutex_);
    if (end_) return;
    call_ = 0;
    for (const WatchEntry& entry : result.watch.entries) events_.push_back(ToEvent(entry));
    if (events_.empty()) cursor_ = result.watch.cursor;
    // A page comes every few seconds, but only once the program has taken the events before it.
    current_until_ = steady_clock::now() + (result.watch.current ? kWatchContactTimeout : 0ms);
    started = std::exchange(started_, nullptr);
  }
  GoOn();
  if (started) started(shared_from_this());
}

std::optional<Result<WatchEvent>> WatchRun::TryNext() {
  if (backend_->Inherited()) return Result<WatchEvent>(InheritedHandleError());
  std::optional<Result<WatchEvent>> event;
  {
    const std::lock_guard lock(mutex_);
    if (waits_.empty()) event = TakeLocked();
  }
  if (event) AskIfDrained();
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
  if (backend_->Inherited()) return cursor_;  // the mutex may be locked for good
  const std::lock_guard lock(mutex_);
  return cursor_;
}

bool WatchRun::current() const {
  if (backend_->Inherited()) return false;
  const std::lock_guard lock(mutex_);
  return !end_ && steady_clock::now() < current_until_;
}

void WatchRun::End(Error why) {
  if (backend_->Inherited()) return;
  std::uint64_t call = 0;
  Done<WatchRunPtr> started;
  {
    const std::lock_guard lock(mutex_);
    if (end_) return;
    end_ = why;
    spec_.reset();
    call = call_;
    started = std::exchange(started_, nullptr);
  }
  if (call != 0) backend_->Cancel(call);  // nobody waits for it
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

bool WatchStream::current() const { return run_->current(); }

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
