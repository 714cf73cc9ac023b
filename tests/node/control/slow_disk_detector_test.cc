#include "server/node/control/reporting/slow_disk_detector.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

class SlowDiskDetectorTest : public testing::Test {
 protected:
  Duration Sync(Duration takes) {
    counts_.syncs.Record(takes);
    return Idle(takes);
  }
  Duration Idle(Duration time) {
    now_ = now_ + time;
    return detector_.Observe(now_, counts_);
  }

  Instant now_{0};
  store::DiskCounts counts_;
  SlowDiskDetector detector_;
};

TEST_F(SlowDiskDetectorTest, OccasionalStallsAreNoAlarm) {
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(Sync(1s), 0s);
    EXPECT_EQ(Sync(1ms), 0s);
  }
}

TEST_F(SlowDiskDetectorTest, SlowSyncsInARowAreOneUntilAFastSyncOrAMinuteWithoutAny) {
  for (int i = 0; i < 4; ++i) EXPECT_EQ(Sync(500ms), 0s);
  EXPECT_EQ(Sync(500ms), 500ms);
  EXPECT_EQ(Sync(1ms), 0s);
  EXPECT_EQ(Sync(3s), 3s);
  EXPECT_EQ(Idle(59s), 3s);
  EXPECT_EQ(Idle(1s), 0s);
}

TEST_F(SlowDiskDetectorTest, ASyncThatNeverEndsIsOne) {
  counts_.running_sync = 4s;
  EXPECT_EQ(Idle(4s), 4s);
}

}  // namespace
}  // namespace decree::node
