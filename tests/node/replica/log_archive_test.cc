#include "server/node/replica/storage/log_archive.h"

#include <gtest/gtest.h>

#include "tests/node/replica/slow_copy_fixture.h"

namespace decree::node {
namespace {

using LogArchiveTest = SlowCopyTest;

TEST_F(LogArchiveTest, ATargetCatchesUpFromDiskAndTheFilesAreFreed) {
  Put(200);
  EXPECT_GT(source_->disk->scratch_bytes(), 30'000u);
  EXPECT_LT(source_->host->replica().log_bytes(), 10'000u);
  EXPECT_EQ(CopiesNeeded(), 1);
  cluster_.executor().RunFor(3s);
  EXPECT_EQ(source_->disk->scratch_bytes(), 0u);
}

TEST_F(LogArchiveTest, ABriefLackOfDescriptorsLosesNothing) {
  source_->disk->RefuseScratchWrites(2);
  Put(200);
  EXPECT_EQ(CopiesNeeded(), 1);
}

TEST_F(LogArchiveTest, ADamagedFileCostsAnotherCopy) {
  Put(200);
  source_->disk->DamageScratchFiles();
  EXPECT_EQ(CopiesNeeded(), 2);
  EXPECT_NE(log_.find("checksum mismatch"), std::string::npos) << log_;
  EXPECT_EQ(target_.times().repeated_snapshots, 1u);
  EXPECT_FALSE(source_->failure);
}

TEST_F(LogArchiveTest, TheFilesStayWithinTheirBudget) {
  source_->config_.log_archive_bytes = 30'000;
  for (int i = 0; i < 10; ++i) {
    Put(20);
    ASSERT_LE(source_->disk->scratch_bytes(), 30'000u);
  }
  EXPECT_NE(log_.find("disk budget of 30000 bytes"), std::string::npos) << log_;
  EXPECT_EQ(CopiesNeeded(), 2);
}

TEST_F(LogArchiveTest, TheFilesAreFreedIfTheTargetNeverReturns) {
  Put(200);
  ASSERT_GT(source_->disk->scratch_bytes(), 0u);
  target_.Crash();
  source_->ForgetSnapshots();
  cluster_.executor().RunFor(SnapshotPins::kPatience + 3s);
  EXPECT_EQ(source_->disk->scratch_bytes(), 0u);
}

}  // namespace
}  // namespace decree::node
