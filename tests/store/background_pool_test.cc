#include "kv/fs/background_pool.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <atomic>
#include <future>

namespace decree::store {
namespace {

constexpr std::size_t kThreads = 4;

// Each round needs all threads at once, so a lost wake-up leaves it waiting.
TEST(BackgroundPoolTest, EachJobWakesAnotherIdleThread) {
  BackgroundPool pool(BackgroundPool::OnDemand{kThreads, "test"});
  for (int round = 0; round < 200; ++round) {
    const auto running = std::make_shared<std::atomic<std::size_t>>(0);
    const auto all = std::make_shared<std::promise<void>>();
    const std::shared_future<void> ready = all->get_future().share();
    for (std::size_t i = 0; i < kThreads; ++i) {
      pool.Submit(nullptr, [running, all, ready] {
        if (++*running == kThreads) all->set_value();
        ready.wait_for(std::chrono::seconds(30));
      });
    }
    ASSERT_EQ(ready.wait_for(std::chrono::seconds(20)), std::future_status::ready) << round;
  }
}

TEST(BackgroundPoolTest, StopRunsWhatIsQueuedAndRefusesMore) {
  std::atomic<int> ran{0};
  BackgroundPool pool(kThreads);
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(pool.Submit(nullptr, [&ran] { ++ran; }));
  pool.Stop();
  EXPECT_FALSE(pool.Submit(nullptr, [&ran] { ++ran; }));
  EXPECT_EQ(ran, 1000);
}

TEST(BackgroundPoolTest, ThreadsStartedOnDemandDoNotPreemptWorkers) {
  // A sandbox may refuse the policy.
  const int granted = std::async(std::launch::async, [] {
                        const sched_param none{};
                        sched_setscheduler(0, SCHED_BATCH, &none);
                        return sched_getscheduler(0);
                      }).get();
  std::promise<int> policy;
  std::future<int> seen = policy.get_future();
  BackgroundPool pool(BackgroundPool::OnDemand{1, "test"});
  pool.Submit(nullptr, [&policy] { policy.set_value(sched_getscheduler(0)); });
  EXPECT_EQ(seen.get(), granted);
}

}  // namespace
}  // namespace decree::store
