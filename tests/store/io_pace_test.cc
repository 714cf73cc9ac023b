#include "kv/fs/io_pace.h"

#include <gtest/gtest.h>

namespace decree::store {
namespace {

class IoPaceTest : public testing::Test {
 protected:
  static constexpr Duration kSlice = 250us;
  static constexpr Duration kSync = 300us;

  IoPaceTest() { pace_.SetClients(activity_); }

  // One sync per millisecond, of which every `delayed_every`th takes 20 ms, beside one thread of
  // background work. Returns the share of the time that the thread ran.
  double Run(Duration length, int delayed_every, IoPriority priority = IoPriority::kNormal) {
    Duration ran{};
    for (const Instant end = now_ + length; now_ < end;) {
      const bool runs = works_ && now_ >= resume_at_;
      now_ = now_ + kSlice;
      if (runs) {
        ran += kSlice;
        resume_at_ = pace_.EndSlice(now_ - kSlice, now_, priority, 1, computes_);
      }
      if (!clients_ || ++steps_ % 4 != 0) continue;
      const bool delayed = delayed_every > 0 && steps_ / 4 % delayed_every == 0;
      activity_->OnRequest(now_);
      pace_.OnSync(now_, delayed ? 20ms : sync_);
    }
    return static_cast<double>(ran.count()) / static_cast<double>(length.count());
  }
  double Share() const { return pace_.ShareOf(IoPriority::kNormal, now_); }

  std::shared_ptr<ClientActivity> activity_ = std::make_shared<ClientActivity>();
  bool computes_ = false;
  IoPace pace_;
  Instant now_ = Instant{} + 1h;
  Instant resume_at_;
  Duration sync_ = kSync;
  int steps_ = 0;
  bool clients_ = true;
  bool works_ = true;
};

TEST_F(IoPaceTest, WorkRunsAtFullSpeedWithoutClients) {
  Run(5s, 10);
  clients_ = false;
  Run(1s, 0);
  EXPECT_EQ(Run(1s, 0), 1);
}

TEST_F(IoPaceTest, AFewSyncsAreNotClientTraffic) {
  for (int i = 0; i < 50; ++i) {
    now_ = now_ + 100ms;
    pace_.OnSync(now_, 50ms);
    EXPECT_TRUE(pace_.IsIdle(now_));
  }
}

TEST_F(IoPaceTest, DelayedSyncsSlowWorkDownToItsMinimum) {
  Run(2s, 10);
  EXPECT_NEAR(Run(5s, 10), IoPace::kMinShare, 0.005);
}

TEST_F(IoPaceTest, WorkSpeedsUpWhileSyncsStayFast) {
  Run(2s, 10);
  Run(10s, 0);
  EXPECT_GT(Run(1s, 0), 0.95);
}

TEST_F(IoPaceTest, AnUnusedShareDoesNotGrow) {
  Run(2s, 10);
  works_ = false;
  Run(60s, 0);
  EXPECT_LT(Share(), 2 * IoPace::kMinShare);
}

TEST_F(IoPaceTest, ADiskThatIsAlwaysSlowIsNotDelayed) {
  sync_ = 8ms;
  Run(10s, 0);
  EXPECT_GT(Run(1s, 0), 0.95);
}

TEST_F(IoPaceTest, LateWorkersSlowWorkDownWithoutAnyWrite) {
  for (int i = 0; i < 100; ++i) {
    now_ = now_ + 20ms;
    activity_->OnRequest(now_);
    pace_.OnWorkerDelay(now_, 10ms);
  }
  EXPECT_EQ(Share(), IoPace::kMinShare);
}

TEST_F(IoPaceTest, OnlyComputingGainsFromIdleWorkers) {
  Run(2s, 10);
  pace_.OnWorkerLoad(0.1);
  EXPECT_NEAR(Run(5s, 10), IoPace::kMinShare, 0.005);
  computes_ = true;
  EXPECT_NEAR(Run(5s, 10), 1.0 / 3, 0.005);  // 3/8, but Run rounds pauses up to whole slices
}

TEST_F(IoPaceTest, BesideSaturatedWorkersComputingDoesNotWaitBehindOtherWork) {
  Run(2s, 10);
  pace_.OnWorkerLoad(1);
  EXPECT_GT(pace_.EndSlice(now_ - 5ms, now_, IoPriority::kNormal), now_ + 30ms);
  EXPECT_EQ(pace_.EndSlice(now_ - kSlice, now_, IoPriority::kNormal, 1, true), now_);
}

TEST_F(IoPaceTest, HigherPrioritiesKeepMoreOfTheTime) {
  Run(2s, 10);
  EXPECT_NEAR(Run(5s, 10, IoPriority::kHigh), IoPace::kMinHighShare, 0.01);
  EXPECT_GT(Run(5s, 10, IoPriority::kUrgent), 0.99);
}

TEST_F(IoPaceTest, ThreadsOfOnePriorityDivideTheShare) {
  Run(2s, 10);
  const Instant first = pace_.EndSlice(now_ - kSlice, now_, IoPriority::kNormal);
  const Instant second = pace_.EndSlice(now_ - kSlice, now_, IoPriority::kNormal);
  EXPECT_EQ(second - first, kSlice / IoPace::kMinShare);
  EXPECT_LT(pace_.EndSlice(now_ - kSlice, now_, IoPriority::kHigh), first);
}

TEST_F(IoPaceTest, AHangingWriteIsNotFollowedByALongPause) {
  Run(2s, 10);
  EXPECT_LT(pace_.EndSlice(now_ - 1min, now_, IoPriority::kNormal) - now_, 100ms);
}

TEST_F(IoPaceTest, AWeightedSliceUsesUpMoreOfTheShare) {
  Run(2s, 10);
  const Instant first = pace_.EndSlice(now_ - kSlice, now_, IoPriority::kNormal);
  const Instant second = pace_.EndSlice(now_ - kSlice, now_, IoPriority::kNormal, 1.5);
  EXPECT_EQ(second - first, 12 * kSlice);
}

}  // namespace
}  // namespace decree::store
