// The library's readers of a backup refuse a file of the wrong size or type without reading it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>

#include "decree/backup.h"
#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

class RestoreFilesTest : public testing::Test {
 protected:
  static constexpr std::chrono::seconds kTimeout{60};

  RestoreFilesTest() {
    NodeOptions options;
    options.dirs = {dir_.Sub("data")};
    options.shards = 1;
    node_ = Node::Open(options).value();
    node_->client().Put("a", "1", {kTimeout}).value();
    node_->Backup(backup_).value();
    node_->client().Del("a", {kTimeout}).value();
  }

  void ExpectRefused(const std::string& reason) {
    const Backup backup = Backup::Open(backup_).value();
    for (const Status& read : {node_->Restore(backup_), backup.Verify(0),
                               backup.ForEach(0, [](const BackupRecord&) {})}) {
      ASSERT_FALSE(read);
      EXPECT_EQ(read.error(), Errc::kCorruption);
      EXPECT_THAT(read.error().detail(), testing::HasSubstr(current_ + reason));
    }
    EXPECT_EQ(node_->client().Get("a", {kTimeout}).error(), Errc::kNotFound);
  }

  store::TempDir dir_;
  const std::string backup_ = dir_.Sub("backup");
  const std::string current_ = backup_ + "/shard-0/CURRENT";
  std::unique_ptr<Node> node_;
};

TEST_F(RestoreFilesTest, RefusesAnOversizedFile) {
  std::filesystem::resize_file(current_, std::uint64_t{1} << 40);
  ExpectRefused(" has 1099511627776 bytes");
}

TEST_F(RestoreFilesTest, RefusesAFifo) {
  std::filesystem::remove(current_);
  ASSERT_EQ(mkfifo(current_.c_str(), 0600), 0);
  ExpectRefused(" is not a regular file");
}

}  // namespace
}  // namespace decree
