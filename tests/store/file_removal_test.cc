#include "kv/fs/file_removal.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "kv/engine/rocksdb/files/rocks_scheduling.h"
#include "kv/fs/io_scheduler.h"
#include "kv/fs/posix_file.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

constexpr std::uint64_t kTableBytes = std::uint64_t{4} << 20;
constexpr std::uint64_t kLastPieceBytes = std::uint64_t{512} << 10;

// The table stays open, so its size shows how much the last step of the removal had to free.
class GradualRemovalTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(files->MakeDirectory(rows));
    table = *files->Open(path, File::Mode::kCreate);
    ASSERT_TRUE(table->Resize(kTableBytes));
  }

  const TempDir directory;
  const std::string rows = directory.Sub("rows");
  const std::string path = rows + "/7.sst";
  const std::shared_ptr<Files> files = SystemFiles();
  const std::shared_ptr<IoScheduler> scheduler = std::make_shared<IoScheduler>();
  const PacedScope paced{*scheduler, [] { return IoPriority::kNormal; }};
  std::unique_ptr<File> table;
};

TEST_F(GradualRemovalTest, FreesTheFilesOfATreeInPieces) {
  ASSERT_TRUE(files->RemoveTree(directory.path()));
  EXPECT_FALSE(std::filesystem::exists(directory.path()));
  EXPECT_EQ(*table->Size(), kLastPieceBytes);
}

TEST_F(GradualRemovalTest, FreesLargerPiecesBesideSaturatedWorkers) {
  scheduler->OnWorkerLoad(1);
  ASSERT_TRUE(table->Resize(16 * kLastPieceBytes));
  ASSERT_TRUE(files->RemoveTree(directory.path()));
  EXPECT_EQ(*table->Size(), 4 * kLastPieceBytes);
}

TEST_F(GradualRemovalTest, FreesATableThatRocksDbDeletesInPieces) {
  const auto env = NewScheduledEnv(rocksdb::FileSystem::Default(), nullptr);
  ASSERT_TRUE(env->DeleteFile(path).ok());
  EXPECT_FALSE(std::filesystem::exists(path));
  EXPECT_EQ(*table->Size(), kLastPieceBytes);
}

TEST_F(GradualRemovalTest, LeavesAFileWithAnotherHardLinkWhole) {
  ASSERT_TRUE(files->Link(path, directory.Sub("checkpoint.sst")));
  ASSERT_TRUE(files->RemoveTree(rows));
  EXPECT_EQ(*table->Size(), kTableBytes);
}

TEST_F(GradualRemovalTest, LeavesAFileWholeIfItWasNotRemoved) {
  {
    const GradualRemoval removal(path);
  }
  EXPECT_EQ(*table->Size(), kTableBytes);
}

TEST_F(GradualRemovalTest, APacedThreadLeavesATreeToTheRemovalPool) {
  std::vector<Task> queued;
  BackgroundPool removals([&queued](Task task) { queued.push_back(std::move(task)); });
  DiscardStagedTree(removals, files, rows);
  EXPECT_TRUE(std::filesystem::exists(path));
  for (const Task& task : queued) task();
  EXPECT_FALSE(std::filesystem::exists(rows));
}

TEST_F(GradualRemovalTest, AStoppedPoolLeavesNoTreeBehind) {
  BackgroundPool removals(1);
  removals.Stop();
  DiscardStagedTree(removals, files, rows);
  EXPECT_FALSE(std::filesystem::exists(rows));
}

}  // namespace
}  // namespace decree::store
