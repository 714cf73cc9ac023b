#include "kv/fs/scratch_file.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "kv/fs/file_removal.h"
#include "kv/fs/posix_file.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

TEST(ScratchFileTest, ReadsWhatWasAppendedAndIsRemovedWithItsOwner) {
  const TempDir directory;
  const auto removals = std::make_shared<BackgroundPool>([](const Task& task) { task(); });
  auto file = MakeScratchFile(SystemFiles(), removals, directory.Sub("scratch"));
  ASSERT_TRUE(file->Append("first"));
  ASSERT_TRUE(file->Append("second"));
  EXPECT_EQ(file->Read(3, 5).value(), "stsec");
  file.reset();
  EXPECT_TRUE(std::filesystem::is_empty(directory.path()));
  EXPECT_FALSE(MakeScratchFile(SystemFiles(), removals, directory.Sub("no/such"))->Append("x"));
}

TEST(ScratchFileTest, AReadFailsIfTheFileIsGone) {
  const TempDir directory;
  const auto removals = std::make_shared<BackgroundPool>([](const Task& task) { task(); });
  const auto file = MakeScratchFile(SystemFiles(), removals, directory.Sub("scratch"));
  ASSERT_TRUE(file->Append("first"));
  std::filesystem::remove(directory.Sub("scratch"));
  EXPECT_FALSE(file->Read(0, 5));
}

}  // namespace
}  // namespace decree::store
