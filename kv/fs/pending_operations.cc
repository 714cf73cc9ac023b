#include "kv/fs/pending_operations.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <list>
#include <mutex>
#include <utility>

namespace decree::store {

// Starts at the first look, so that an operation needs no clock.
class LazyStopwatch {
 public:
  void Restart() { started_ns_ = kNotSeenYet; }
  void Stop() { started_ns_ = kStopped; }
  Duration Elapsed(Instant now) {
    std::int64_t started_ns = started_ns_;
    if (started_ns == kNotSeenYet) started_ns_.compare_exchange_strong(started_ns, now.ns);
    return Duration(now.ns - std::min(now.ns, started_ns));
  }

 private:
  static constexpr std::int64_t kStopped = INT64_MAX;
  static constexpr std::int64_t kNotSeenYet = INT64_MAX - 1;

  std::atomic<std::int64_t> started_ns_{kStopped};
};

struct PendingOperations::State {
  std::mutex mutex;
  std::list<const Operation*> pending;  // oldest first
  LazyStopwatch same_oldest;
  LazyStopwatch none_finished;
};

class PendingOperations::Operation {
 public:
  explicit Operation(std::shared_ptr<State> state) : state_(std::move(state)) {
    const std::lock_guard lock(state_->mutex);
    place_ = state_->pending.insert(state_->pending.end(), this);
    if (state_->pending.size() > 1) return;
    state_->same_oldest.Restart();
    state_->none_finished.Restart();
  }
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;

  ~Operation() {
    const std::lock_guard lock(state_->mutex);
    const bool was_oldest = state_->pending.front() == this;
    state_->pending.erase(place_);
    if (state_->pending.empty()) {
      state_->same_oldest.Stop();
      state_->none_finished.Stop();
      return;
    }
    if (was_oldest) state_->same_oldest.Restart();
    state_->none_finished.Restart();
  }

 private:
  const std::shared_ptr<State> state_;
  std::list<const Operation*>::iterator place_;
};

PendingOperations::PendingOperations() : state_(std::make_shared<State>()) {}

PendingOperations::Ticket PendingOperations::Begin() { return std::make_shared<Operation>(state_); }

Duration PendingOperations::StalledFor(Instant now) const {
  return std::max(state_->none_finished.Elapsed(now), state_->same_oldest.Elapsed(now) / 4);
}

}  // namespace decree::store
