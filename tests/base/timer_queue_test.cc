#include "kv/base/timer_queue.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "kv/base/scope.h"

namespace decree {
namespace {

TEST(TimerQueueTest, RunsByTimeAndThenByCreation) {
  TimerQueue timers;
  std::string order;
  timers.Add(Instant{20}, [&] { order += 'c'; });
  timers.Add(Instant{10}, [&] { order += 'a'; });
  timers.Add(Instant{10}, [&] { order += 'b'; });
  EXPECT_EQ(timers.first(), Instant{10});
  while (timers.first() != kNever) timers.RunFirst();
  EXPECT_EQ(order, "abc");
}

TEST(TimerQueueTest, ATimerRunsAtMostOnceAndNotAfterItIsCancelled) {
  TimerQueue timers;
  int runs = 0;
  const TimerId cancelled = timers.Add(Instant{10}, [&] { runs += 10; });
  const TimerId kept = timers.Add(Instant{10}, [&] { ++runs; });
  timers.Cancel(cancelled);
  for (const TimerId id : {cancelled, kept, kept}) timers.Run(id);
  EXPECT_EQ(runs, 1);
}

TEST(TimerQueueTest, ADroppedTaskMayCancelAnother) {
  TimerQueue timers;
  const TimerId other = timers.Add(Instant{20}, [] {});
  std::shared_ptr<void> canceller(nullptr, [&](void*) { timers.Cancel(other); });
  timers.Add(Instant{10}, [held = std::move(canceller)] {});
  timers.Clear();
  EXPECT_EQ(timers.size(), 0U);
}

TEST(ScopeTest, CancelsEarlierCallbacksOnlyAndAllWhenItEnds) {
  int sum = 0;
  const auto add = [&sum](int amount) { sum += amount; };
  auto scope = std::make_unique<Scope>();
  auto earlier = scope->Guard(add);
  earlier(1);
  scope->Cancel();
  auto later = scope->Guard(add);
  earlier(10);
  later(100);
  scope.reset();
  later(1000);
  EXPECT_EQ(sum, 101);
}

}  // namespace
}  // namespace decree
