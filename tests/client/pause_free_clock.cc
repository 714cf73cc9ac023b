// Replaces steady_clock in the client's tests with a clock that stops while the process is paused.
// These tests run a client with short timeouts against a server in the same process. A loaded
// machine can pause both for seconds, and a timeout would then expire before the request is sent.
#include <pthread.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <ctime>
#include <new>
#include <thread>

namespace decree::test {
namespace {

using std::chrono::nanoseconds;

constexpr std::chrono::milliseconds kTickInterval{2};
// Time beyond this between two ticks is a pause.
constexpr std::chrono::milliseconds kLongestTick{10};

nanoseconds MonotonicTime() {
  timespec time{};
  clock_gettime(CLOCK_MONOTONIC, &time);
  return std::chrono::seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

// It takes no lock, because that would order its readers and hide races from the thread sanitizer.
class PauseFreeClock {
 public:
  PauseFreeClock() {
    // Signals are for the threads under test. A new thread inherits the mask.
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    std::thread([this] { Tick(); }).detach();
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
  }

  // After a pause, waits until the next tick has subtracted it.
  nanoseconds Now() const {
    while (true) {
      const nanoseconds last_tick = last_tick_;
      const nanoseconds paused = paused_;
      const nanoseconds now = MonotonicTime();
      if (now - last_tick <= kLongestTick) return now - paused;
      std::this_thread::yield();
    }
  }

 private:
  void Tick() {
    while (true) {
      std::this_thread::sleep_for(kTickInterval);
      const nanoseconds now = MonotonicTime();
      const nanoseconds excess = now - last_tick_.load() - kLongestTick;
      if (excess.count() > 0) paused_ = paused_.load() + excess;
      last_tick_ = now;
    }
  }

  std::atomic<nanoseconds> last_tick_{MonotonicTime()};
  std::atomic<nanoseconds> paused_{nanoseconds(0)};
};

}  // namespace
}  // namespace decree::test

// A definition in the program takes precedence over that of the shared standard library.
std::chrono::steady_clock::time_point std::chrono::steady_clock::now() noexcept {
  static const auto* const clock = new (std::nothrow) decree::test::PauseFreeClock();
  return time_point(clock->Now());
}

// The client's I/O thread reads CLOCK_BOOTTIME. The linker's --wrap option dictates these names.
// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming)
extern "C" int __real_clock_gettime(clockid_t clock, timespec* time);
extern "C" int __wrap_clock_gettime(clockid_t clock, timespec* time) {
  if (clock != CLOCK_BOOTTIME) return __real_clock_gettime(clock, time);
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(now);
  *time = {.tv_sec = seconds.count(), .tv_nsec = (now - seconds).count()};
  return 0;
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming)
