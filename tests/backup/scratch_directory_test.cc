#include "client/backup/location/scratch_directory.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/store/temp_dir.h"

namespace decree::bulk {
namespace {

class ScratchDirectoryTest : public testing::Test {
 protected:
  static std::string Fill(const std::string& directory) {
    std::filesystem::create_directories(directory);
    std::ofstream(directory + "/file") << "rows";
    return directory + "/file";
  }

  const store::TempDir parent_;
};

TEST_F(ScratchDirectoryTest, IsPrivateAndGoesWithItsObject) {
  auto scratch = ScratchDirectory::Create(parent_.Sub("new/parent")).value();
  EXPECT_EQ(std::filesystem::status(scratch->path()).permissions(),
            std::filesystem::perms::owner_all);
  Fill(scratch->path() + "/shard-0");
  scratch.reset();
  EXPECT_TRUE(std::filesystem::is_empty(parent_.Sub("new/parent")));
}

TEST_F(ScratchDirectoryTest, RemovesOnlyWhatAKilledProcessHasLeft) {
  const auto running = ScratchDirectory::Create(parent_.path()).value();
  const std::string in_use = Fill(running->path());
  const std::string similar = Fill(parent_.Sub("decree-scratch-of-mine"));
  const std::string linked = Fill(parent_.Sub("target"));
  std::filesystem::create_directory_symlink("target", parent_.Sub("decree-scratch-linked"));
  Fill(parent_.Sub("decree-scratch-killed"));
  ASSERT_TRUE(ScratchDirectory::Create(parent_.path()));
  EXPECT_FALSE(std::filesystem::exists(parent_.Sub("decree-scratch-killed")));
  for (const std::string& file : {in_use, similar, linked}) {
    EXPECT_TRUE(std::filesystem::exists(file)) << file;
  }
}

TEST_F(ScratchDirectoryTest, AParentThatIsAFileIsAnError) {
  const std::string file = Fill(parent_.path());
  const auto scratch = ScratchDirectory::Create(file);
  ASSERT_FALSE(scratch);
  EXPECT_NE(scratch.error().detail().find(file), std::string::npos);
}

}  // namespace
}  // namespace decree::bulk
