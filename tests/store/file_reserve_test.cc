#include "kv/fs/file_reserve.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <filesystem>

#include "kv/fs/reserved_files.h"
#include "tests/store/faulty_files.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

class FileReserveTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kMiB = std::uint64_t{1} << 20;

  FileReserveTest() { std::filesystem::create_directory(dir_.Sub("data")); }

  std::shared_ptr<FileReserve> Open(std::shared_ptr<Files> files) {
    return std::make_shared<FileReserve>(dir_.Sub("data"), std::move(files),
                                         FileReserve::kMaxFileBytes, nullptr);
  }
  std::uint64_t Held() const {
    std::error_code missing;
    const std::uint64_t size = std::filesystem::file_size(dir_.Sub("data/RESERVE"), missing);
    return missing ? 0 : size;
  }
  static SpacePressure Adapt(FileReserve& reserve, const SpaceDemand& demand = {}) {
    reserve.Measure(demand);
    if (reserve.ClaimResize()) reserve.Resize();
    return reserve.Measure(demand).pressure;
  }
  SpacePressure WithFree(std::uint64_t bytes, const SpaceDemand& demand = {}) {
    space_.used_bytes = space_.capacity_bytes - bytes;
    return Adapt(*reserve_, demand);
  }

  TempDir dir_;
  DiskSpace space_{std::uint64_t{100} << 30, 0};
  const std::shared_ptr<FileReserve> reserve_ = Open(FilesWithSpace(space_));
};

TEST_F(FileReserveTest, TheFileFollowsWhatReclaimingWouldWrite) {
  EXPECT_EQ(WithFree(2048 * kMiB), SpacePressure::kNone);
  EXPECT_EQ(Held(), 8 * kMiB);
  WithFree(2048 * kMiB, {.unflushed_bytes = 3 * kMiB, .largest_replica_bytes = 5 * kMiB});
  EXPECT_EQ(Held(), 16 * kMiB);
  WithFree(2048 * kMiB, {.largest_replica_bytes = 500 * kMiB});
  EXPECT_EQ(Held(), FileReserve::kMaxFileBytes);
  WithFree(2048 * kMiB);
  EXPECT_EQ(Held(), 8 * kMiB);
}

TEST_F(FileReserveTest, WritesResumeAtMoreFreeSpaceThanStoppedThem) {
  EXPECT_EQ(WithFree(100 * kMiB), SpacePressure::kLow);
  EXPECT_EQ(reserve_->log_budget_bytes(), 32 * kMiB);
  EXPECT_EQ(WithFree(6 * kMiB), SpacePressure::kLow);
  EXPECT_EQ(WithFree(3 * kMiB), SpacePressure::kFull);
  EXPECT_EQ(WithFree(6 * kMiB), SpacePressure::kFull);
  EXPECT_EQ(WithFree(9 * kMiB), SpacePressure::kLow);
  EXPECT_EQ(WithFree(9 * kMiB, {.flush_refused = true}), SpacePressure::kFull);
}

TEST_F(FileReserveTest, TablesLeaveTheLastPartToTheLog) {
  WithFree(2048 * kMiB);
  ASSERT_EQ(WithFree(0), SpacePressure::kFull);
  EXPECT_FALSE(reserve_->Release(16 * kMiB, ReserveUse::kEssential));
  EXPECT_EQ(Held(), 8 * kMiB) << "nothing is given away for a write that cannot succeed";
  while (reserve_->Release(1000, ReserveUse::kTables)) {
  }
  EXPECT_EQ(Held(), 2 * kMiB);
  EXPECT_EQ(WithFree(0), SpacePressure::kCritical);
  EXPECT_TRUE(reserve_->HasRoomFor(1000));
  while (reserve_->Release(1000, ReserveUse::kEssential)) {
  }
  EXPECT_EQ(Held(), 0U);
  EXPECT_FALSE(reserve_->HasRoomFor(1000));
}

TEST_F(FileReserveTest, AQuotaIsLackOfSpaceUntilAnAllocationSucceeds) {
  bool quota = false;
  const auto files = FaultyFiles([&](FileOp op, const std::string&) {
    const bool refused = op == FileOp::kAllocate || (op == FileOp::kWrite && Held() == 8 * kMiB);
    return quota && refused ? EDQUOT : 0;
  });
  const auto reserve = Open(files);
  ASSERT_LT(Adapt(*reserve), SpacePressure::kFull);
  const auto file = *WithReserve(files, reserve)->Open(dir_.Sub("data/f"), File::Mode::kCreate);
  quota = true;
  EXPECT_TRUE(file->WriteAt(0, "from the reserve"));
  EXPECT_EQ(Adapt(*reserve), SpacePressure::kFull);
  quota = false;
  EXPECT_LT(Adapt(*reserve), SpacePressure::kFull);
  EXPECT_EQ(Held(), 8 * kMiB);
}

// At some of these sizes, the file already has about the size that proves that there is room.
TEST_F(FileReserveTest, FreeSpaceCountsAgainAfterADeniedWriteHoweverMuchWasDeleted) {
  constexpr std::uint64_t kReplicaBytes = 11 * kMiB;
  for (std::uint64_t left = 0; left <= kReplicaBytes; left += kMiB) {
    SCOPED_TRACE(std::to_string(left / kMiB) + " MiB are left");
    ASSERT_EQ(WithFree(2048 * kMiB, {.largest_replica_bytes = kReplicaBytes}),
              SpacePressure::kNone);
    ASSERT_TRUE(reserve_->Release(1000, ReserveUse::kTables));
    ASSERT_EQ(WithFree(0, {.largest_replica_bytes = kReplicaBytes}), SpacePressure::kFull);
    EXPECT_EQ(WithFree(2048 * kMiB, {.largest_replica_bytes = left}), SpacePressure::kNone);
    EXPECT_EQ(Held(), 8 * kMiB + left);
    EXPECT_FALSE(reserve_->ClaimResize());
  }
}

}  // namespace
}  // namespace decree::store
