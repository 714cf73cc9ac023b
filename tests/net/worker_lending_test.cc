// When a thread that waits for a task runs it in place of the worker.
#include <gtest/gtest.h>

#include <csignal>
#include <future>
#include <stdexcept>
#include <string>
#include <thread>

#include "kv/base/blocking_call.h"
#include "kv/base/own_thread.h"
#include "server/net/runtime.h"
#include "server/net/worker.h"

namespace decree::net {
namespace {

class WorkerLendingTest : public testing::Test {
 protected:
  WorkerLendingTest() { runtime_.Start(); }
  bool IsOnCaller() const { return std::this_thread::get_id() == caller_; }
  // Returns whether the calling thread got the task. `task` runs only then.
  bool TryOnCaller(const Task& task) {
    const auto on_caller = std::make_shared<std::promise<bool>>();
    {
      const BlockingCall call;
      const Task report = [this, on_caller, task] {
        on_caller->set_value(IsOnCaller());
        if (IsOnCaller()) task();
      };
      worker_.PostAwaited(report, [this] { return may_lend_; });
    }
    return on_caller->get_future().get();
  }
  void RunOnCaller(const Task& task) {
    while (!TryOnCaller(task)) std::this_thread::yield();  // until the worker sleeps
  }

  const std::thread::id caller_ = std::this_thread::get_id();
  bool may_lend_ = true;
  std::promise<bool> result_;
  std::promise<std::string> fatal_;
  Runtime runtime_{{.workers = 1, .on_fatal = [this](const auto& why) { fatal_.set_value(why); }}};
  Worker& worker_ = runtime_.worker(0);
};

TEST_F(WorkerLendingTest, TheCallerAlsoRunsWhatItsTaskPosts) {
  RunOnCaller(
      [this] { worker_.Post([this] { result_.set_value(IsOnCaller() && on_own_thread); }); });
  EXPECT_TRUE(result_.get_future().get());
  EXPECT_FALSE(on_own_thread);
}

TEST_F(WorkerLendingTest, TheCallerRunsNoTaskOfAnotherThread) {
  RunOnCaller([this] {
    std::thread([this] { worker_.Post([this] { result_.set_value(IsOnCaller()); }); }).join();
  });
  EXPECT_FALSE(result_.get_future().get());
}

TEST_F(WorkerLendingTest, ATimerRunsOnTheWorkerAlthoughTheCallerNeverPauses) {
  RunOnCaller(
      [this] { worker_.RunAt(worker_.Now() + 20ms, [this] { result_.set_value(IsOnCaller()); }); });
  std::future<bool> on_caller = result_.get_future();
  while (on_caller.wait_for(0s) != std::future_status::ready) TryOnCaller([] {});
  EXPECT_FALSE(on_caller.get());
}

TEST_F(WorkerLendingTest, ALoopThatMayCallBackIsNotLent) {
  RunOnCaller([this] { may_lend_ = false; });
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(TryOnCaller([] {}));
}

TEST_F(WorkerLendingTest, TheCallersSignalsWaitUntilItHasReturnedTheLoop) {
  const auto is_blocked = [] {
    sigset_t mask;
    pthread_sigmask(SIG_SETMASK, nullptr, &mask);
    return sigismember(&mask, SIGTERM) == 1;
  };
  RunOnCaller([&] { result_.set_value(is_blocked()); });
  EXPECT_TRUE(result_.get_future().get());
  EXPECT_FALSE(is_blocked());
}

TEST_F(WorkerLendingTest, AFailedTaskStopsTheNodeAndNotTheCaller) {
  RunOnCaller([] { throw std::logic_error("broken"); });
  EXPECT_EQ(fatal_.get_future().get(), "broken");
}

}  // namespace
}  // namespace decree::net
