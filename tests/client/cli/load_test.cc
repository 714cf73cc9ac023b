#include "bench/cluster/load/load.h"

#include <gtest/gtest.h>

#include <deque>
#include <future>

namespace decree::cli {
namespace {

// Requests are answered when the test says so.
class LoadTest : public testing::Test {
 protected:
  RequestSource Source() {
    return [this](std::uint64_t, RequestDone done) {
      const std::lock_guard lock(mutex_);
      pending_.push_back(std::move(done));
    };
  }
  void Answer(const Status& status) {
    std::unique_lock lock(mutex_);
    if (pending_.empty()) return;
    const RequestDone done = pending_.front();
    pending_.pop_front();
    lock.unlock();
    done({RequestKind::kUpdate, status});
  }
  // Fails all that is in flight.
  std::vector<Interval> Stop(Load& load) {
    auto stopped = std::async(std::launch::async, [&] { return ByName(load.Stop()); });
    while (stopped.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
      Answer(Errc::kBusy);
    return stopped.get();
  }

 private:
  std::mutex mutex_;
  std::deque<RequestDone> pending_;
};

TEST_F(LoadTest, LatencyCountsWhereARequestWasDueAndSuccessWhereItEnded) {
  Load load(Source(), {.in_flight = 3}, "first");
  load.Start();
  EXPECT_EQ(load.requests(), 3U);
  load.Enter("second");
  Answer({});
  Answer(Errc::kOutcomeUnknown);
  EXPECT_EQ(load.requests(), 5U);
  const std::vector<Interval> intervals = Stop(load);
  ASSERT_EQ(intervals.size(), 2U);
  EXPECT_EQ(intervals[0].Latency().count(), 3U);
  EXPECT_EQ(intervals[0].completed, 0U);
  EXPECT_EQ(intervals[0].failed, 2U);
  EXPECT_EQ(intervals[0].unknown, 1U);
  EXPECT_EQ(intervals[1].served, (std::vector<std::uint64_t>{1, 0, 0}));
  EXPECT_EQ(load.failed() + 1, load.requests());
}

TEST_F(LoadTest, ACutSeparatesIntervalsOfOneName) {
  Load load(Source(), {.in_flight = 1}, "same");
  load.Start();
  Answer({});
  const double from_s = load.Cut("same");
  Answer({});
  Answer({});
  const double to_s = load.Cut("same");
  Answer({});
  EXPECT_EQ(Stop(load).at(0).completed, 4U);
  EXPECT_EQ(Between(load.Stop(), from_s, to_s).completed, 2U);
}

TEST_F(LoadTest, AClosedLoopGrowsAndShrinks) {
  Load load(Source(), {.in_flight = 1}, "first");
  load.Start();
  load.Enter("second");
  load.SetInFlight(3);
  load.SetInFlight(1);
  load.SetInFlight(2);
  EXPECT_EQ(load.requests(), 3U) << "a client that still waits is not started again";
  for (int i = 0; i < 3; ++i) Answer({});
  EXPECT_EQ(load.requests(), 5U);
  EXPECT_EQ(Stop(load).at(1).served, (std::vector<std::uint64_t>{1, 1, 1}));
}

TEST_F(LoadTest, AnOpenLoopKeepsItsScheduleWithoutResponses) {
  Load load(Source(), {.rate = 1000}, "first");
  const double first_s = load.Enter("second", 0.0205);
  load.Start();
  const auto due = static_cast<std::uint64_t>(first_s * 1000) + 1;
  while (load.requests() <= due) std::this_thread::yield();
  const Histogram latency = Stop(load).at(0).Latency();
  EXPECT_EQ(latency.count(), due);
  EXPECT_GE(latency.max(), 20'000'000);
}

}  // namespace
}  // namespace decree::cli
