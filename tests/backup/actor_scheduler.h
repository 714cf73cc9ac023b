// Runs blocking code in virtual time. Each actor has a thread, but only one runs at once, so a run
// is deterministic.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

namespace decree::bulk::test {

class ActorScheduler {
 public:
  // `on_time` sees each new time before anything happens at it.
  explicit ActorScheduler(std::function<void(std::uint64_t now_ms)> on_time)
      : on_time_(std::move(on_time)) {}

  std::uint64_t now_ms() const { return now_ms_; }
  std::size_t actors() const { return threads_.size(); }

  void After(std::uint64_t delay_ms, std::function<void()> event) {
    events_.emplace(now_ms_ + delay_ms, std::move(event));
  }

  // From an event. Returns when the actor first sleeps or ends.
  void Start(std::function<void()> body) {
    const int actor = ++last_actor_;
    threads_[actor] = std::thread([this, actor, body = std::move(body)] {
      AwaitTurn(actor);
      body();
      ended_ = true;
      GiveTurn(kScheduler);
    });
    Resume(actor);
  }

  // From an actor, or from a thread for which it waits.
  void Sleep(std::uint64_t delay_ms) {
    if (events_.empty() || now_ms_ + delay_ms < events_.begin()->first) {
      return on_time_(now_ms_ += delay_ms);  // it is next anyway
    }
    const int actor = running_;
    After(delay_ms, [this, actor] { Resume(actor); });
    GiveTurn(kScheduler);
    AwaitTurn(actor);
  }

  // Until no event is left, so that all actors have ended.
  void Run() {
    while (!events_.empty()) {
      const auto event = events_.extract(events_.begin());
      on_time_(now_ms_ = event.key());
      event.mapped()();
    }
  }

 private:
  static constexpr int kScheduler = 0;

  void Resume(int actor) {
    GiveTurn(actor);
    AwaitTurn(kScheduler);
    if (std::exchange(ended_, false)) threads_.extract(actor).mapped().join();
  }
  void GiveTurn(int actor) {
    const std::lock_guard lock(mutex_);
    running_ = actor;
    turn_changed_.notify_all();
  }
  void AwaitTurn(int actor) {
    std::unique_lock lock(mutex_);
    turn_changed_.wait(lock, [&] { return running_ == actor; });
  }

  const std::function<void(std::uint64_t)> on_time_;
  std::uint64_t now_ms_ = 0;
  std::multimap<std::uint64_t, std::function<void()>> events_;
  std::map<int, std::thread> threads_;
  int last_actor_ = kScheduler;
  bool ended_ = false;
  std::mutex mutex_;
  std::condition_variable turn_changed_;
  int running_ = kScheduler;
};

}  // namespace decree::bulk::test
