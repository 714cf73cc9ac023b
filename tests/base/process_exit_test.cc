// The clock moves only when a test moves it, so no timeout can hide a missing wake-up, and no stall
// of the machine can end a pause. Exit handlers run in the reverse order of their registration.
#include "kv/base/process_exit.h"

#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/wait.h>

#include <atomic>
#include <chrono>
#include <optional>
#include <thread>

#include "kv/base/check.h"
#include "tests/base/exit_fixture.h"

namespace decree {
namespace {

using Work = PausableScope::Work;

// Every deadline lies in the real clock's past, so a thread that waits keeps reading the clock.
struct Activity {
  std::atomic<std::uint64_t> turns{0};
  std::atomic<std::uint64_t> clock_reads{0};
};

std::atomic<int> now_ms{0};
std::atomic<bool> atexit_fails{false};
std::atomic<bool> in_handler{false};
std::atomic<int> wake_ups{0};
Activity worker, flusher, exiting_thread;
thread_local Activity* own_activity = nullptr;

}  // namespace

// The linker sends the calls of steady_clock::now and atexit here.
std::chrono::steady_clock::time_point TestNow() __asm__(
    "__wrap__ZNSt6chrono3_V212steady_clock3nowEv");
int TestAtExit(void (*handler)()) __asm__("__wrap_atexit");
int RealAtExit(void (*handler)()) __asm__("__real_atexit");

[[gnu::used]] std::chrono::steady_clock::time_point TestNow() {
  if (own_activity != nullptr) ++own_activity->clock_reads;
  return std::chrono::steady_clock::time_point(std::chrono::milliseconds(now_ms.load()));
}

[[gnu::used]] int TestAtExit(void (*handler)()) { return atexit_fails ? -1 : RealAtExit(handler); }

namespace {

void Await(const std::function<bool()>& condition) {
  while (!condition()) std::this_thread::yield();
}

// False if the thread is waiting.
bool Runs(const Activity& thread) {
  const std::uint64_t turns = thread.turns;
  const std::uint64_t clock_reads = thread.clock_reads;
  Await([&] { return thread.turns > turns || thread.clock_reads > clock_reads + 30; });
  return thread.turns > turns;
}

// Starts a thread that calls `first` in its scope, and then works whenever it is not paused.
void Start(Activity& activity, Work work = Work::kRequests, void (*first)() = nullptr) {
  std::thread([&activity, work, first] {
    own_activity = &activity;
    const PausableScope scope(work);
    ++activity.turns;
    if (first != nullptr) first();
    for (;; std::this_thread::yield()) {
      PauseIfExiting();
      ++activity.turns;
    }
  }).detach();
  Await([&] { return activity.turns + activity.clock_reads > 0; });
}

void StartIdleLoop(bool (*has_event)()) {
  std::thread([has_event] {
    own_activity = &worker;
    const PausableScope scope([] { ++wake_ups; });
    for (++worker.turns;; ++worker.turns) {
      Await(has_event);
      PauseIfExiting();
    }
  }).detach();
  Await([] { return worker.turns > 0; });
}

void CheckPaused() { DECREE_CHECK(IsExiting() && !Runs(worker)); }

void CheckResumesAfterASecond() {
  now_ms += 999;
  CheckPaused();
  now_ms += 1;
  DECREE_CHECK(Runs(worker));
}

TEST(ProcessExitTest, ThreadsResumeForEachHandlerThatTakesASecond) {
  ExpectCleanExit([] {
    Start(worker);
    DECREE_CHECK(!IsExiting() && Runs(worker));
    std::atexit(CheckPaused);
    std::atexit(CheckResumesAfterASecond);
    std::atexit(CheckResumesAfterASecond);
  });
}

TEST(ProcessExitTest, OnlyACallOfTheExitingThreadResumesThreadsAtOnce) {
  ExpectCleanExit([] {
    Start(worker);
    std::atexit(CheckPaused);
    std::atexit([] {
      std::thread(ResumeForExitHandler).join();
      CheckPaused();
      ResumeForExitHandler();
      DECREE_CHECK(Runs(worker));
    });
  });
}

TEST(ProcessExitTest, ThreadsStayPausedWhileTheyCouldNotBePausedAgain) {
  ExpectCleanExit([] {
    Start(worker);
    std::atexit([] {
      atexit_fails = true;
      ResumeForExitHandler();
      now_ms += 1000;
      CheckPaused();
      atexit_fails = false;
      DECREE_CHECK(Runs(worker));
    });
  });
}

TEST(ProcessExitTest, ExitWaitsHalfASecondForAThreadThatIsStuck) {
  ExpectCleanExit([] {
    Start(worker);
    Start(flusher, Work::kMaintenance, [] {
      DECREE_CHECK(!Runs(exiting_thread));
      now_ms += 499;
      DECREE_CHECK(!Runs(exiting_thread) && !in_handler);
      now_ms += 1;
      Await([] { return in_handler.load(); });
    });
    std::atexit([] {
      in_handler = true;
      DECREE_CHECK(now_ms == 500 && !Runs(flusher));
      CheckResumesAfterASecond();
    });
    own_activity = &exiting_thread;
  });
}

TEST(ProcessExitTest, ExitWaitsForAJobToEnd) {
  ExpectCleanExit([] {
    std::thread([] {
      const PausableScope scope(Work::kMaintenance);
      ++flusher.turns;
      DECREE_CHECK(!Runs(exiting_thread));
      ++flusher.turns;
    }).detach();
    Await([] { return flusher.turns > 0; });
    std::atexit([] { DECREE_CHECK(flusher.turns == 2); });
    own_activity = &exiting_thread;
  });
}

TEST(ProcessExitTest, NewWorkWaitsButTheProgramsOwnThreadsDoNot) {
  ExpectCleanExit([] {
    std::atexit([] {
      std::thread(PauseIfExiting).join();
      Start(worker);
      DECREE_CHECK(worker.turns == 0);
      CheckResumesAfterASecond();
    });
  });
}

TEST(ProcessExitTest, AnIdleLoopIsWokenButNotOneThatHasEnded) {
  ExpectCleanExit([] {
    std::optional<PausableScope> ended(std::in_place, [] { ++wake_ups; });
    ended.reset();
    StartIdleLoop([] { return wake_ups > 0; });
    std::atexit([] {
      const PausableScope after_all_wake_ups([] {});
      DECREE_CHECK(wake_ups == 1);
      CheckPaused();
    });
    ExitProcess();
  });
}

TEST(ProcessExitTest, ALoopPausesAtItsNextEventIfNoThreadCanStartToWakeIt) {
  ExpectCleanExit([] {
    StartIdleLoop(IsExiting);
    pthread_attr_t huge_stack;
    ::pthread_attr_init(&huge_stack);
    ::pthread_attr_setstacksize(&huge_stack, std::size_t{1} << 60);
    DECREE_CHECK(::pthread_setattr_default_np(&huge_stack) == 0);
    std::atexit([] { DECREE_CHECK(!Runs(worker) && wake_ups == 0); });
  });
}

TEST(ProcessExitTest, ACallbackThatExitsNeitherWaitsForItselfNorPauses) {
  ExpectCleanExit([] {
    Start(worker);
    std::atexit(CheckPaused);
    std::atexit(PauseIfExiting);
    std::thread([] {
      const PausableScope loop([] {});
      ExitProcess();
    }).join();
  });
}

TEST(ProcessExitTest, AnExitOnAnotherThreadPausesBeforeItDestroysWhatJobsCreated) {
  ExpectCleanExit([] {
    Start(worker);
    for (int job = 0; job < 4; ++job) {
      const PausableScope scope(Work::kMaintenance);
      std::atexit(CheckPaused);
    }
    std::thread(ExitProcess).join();
  });
}

TEST(ProcessExitTest, MaintenanceResumesOnlyUntilItHasEnded) {
  ExpectCleanExit([] {
    Start(worker);
    Start(flusher, Work::kMaintenance);
    std::atexit([] {
      ResumeForExitHandler();
      DECREE_CHECK(!HasMaintenanceEnded() && Runs(flusher));
      EndMaintenanceForExit();
      CheckResumesAfterASecond();
      DECREE_CHECK(HasMaintenanceEnded() && !Runs(flusher));
    });
  });
}

TEST(ProcessExitTest, AForkedChildDoesNotWaitForTheThreadsOfItsParent) {
  ExpectCleanExit([] {
    Start(worker);
    const pid_t child = ::fork();
    if (child == 0) {
      ::alarm(60);
      // A leak checker would miss the parent's threads, so the child ends before it runs.
      std::atexit([] { std::_Exit(IsExiting() ? 0 : 1); });
      ExitProcess();
    }
    int status = -1;
    DECREE_CHECK(::waitpid(child, &status, 0) == child && status == 0 && Runs(worker));
  });
}

}  // namespace
}  // namespace decree
