// An embedded store has the only copy of its data, so it must outlast a damaged file.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "decree/c.h"
#include "decree/node.h"
#include "kv/api/shard_map.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

using ::testing::HasSubstr;

class RecoverTest : public testing::Test {
 protected:
  static constexpr std::chrono::seconds kTimeout{60};
  static constexpr int kKeys = 16;

  // Large values make the log long, so the stop flushes the rows and drops it.
  void SetUp() override {
    const auto node = Open().value();
    for (int i = 0; i < kKeys; ++i) {
      ASSERT_TRUE(node->client().Put(std::to_string(i), value_, {.timeout = kTimeout}));
    }
    EXPECT_EQ(Node::Recover({path_}).error(), Errc::kLocked);
    node->Stop(kTimeout);
  }
  Result<std::unique_ptr<Node>> Open() const {
    return Node::Open({.dirs = {path_}, .shards = 2, .workers = 1});
  }
  void EmptyTheManifestOfShard1() const {
    for (const auto& file : std::filesystem::directory_iterator(path_ + "/rows/1-1")) {
      if (file.path().filename().string().starts_with("MANIFEST")) resize_file(file, 0);
    }
  }
  void ExpectOnlyShard0() const {
    const auto node = Open().value();
    for (int i = 0; i < kKeys; ++i) {
      const auto read = node->client().Get(std::to_string(i), {.timeout = kTimeout});
      const bool is_lost = ShardOf(std::to_string(i), 2) == ShardId{1};
      EXPECT_TRUE(is_lost ? !read && read.error() == Errc::kNotFound
                          : read.value().value == value_);
    }
  }

  const store::TempDir directory_;
  const std::string path_ = directory_.Sub("store");
  const std::string value_ = std::string(std::size_t{200} << 10, 'v');
};

TEST_F(RecoverTest, OnlyConsentOpensAStoreThatHasLostAShard) {
  EXPECT_FALSE(Node::Recover({path_}, {.accept_loss = true}).value().found_damage);
  EmptyTheManifestOfShard1();
  EXPECT_THAT(Open().error().detail(), HasSubstr("Node::Recover"));

  const RecoveryReport asked = Node::Recover({path_}).value();
  EXPECT_TRUE(asked.found_damage && !asked.lost_settings);
  EXPECT_THAT(asked.lost_shards, testing::ElementsAre(1));
  ASSERT_FALSE(Open());
  std::filesystem::rename(path_ + "/rows/1-1", directory_.Sub("moved"));
  ASSERT_FALSE(Open());

  EXPECT_EQ(Node::Recover({path_}, {.accept_loss = true}).value().lost_shards, asked.lost_shards);
  ExpectOnlyShard0();
}

TEST_F(RecoverTest, TheCApiRecoversAndReports) {
  EmptyTheManifestOfShard1();
  decree_t* db = nullptr;
  decree_error_t* error = nullptr;
  EXPECT_EQ(decree_recover(path_.c_str(), nullptr, DECREE_RESUME, nullptr, nullptr),
            DECREE_INVALID_ARGUMENT);
  EXPECT_EQ(decree_recover(path_.c_str(), nullptr, 0, nullptr, nullptr), DECREE_OK);
  ASSERT_EQ(decree_open(path_.c_str(), nullptr, &db, &error), DECREE_CORRUPTION);
  EXPECT_THAT(decree_error_message(error), HasSubstr("decree_recover"));
  decree_error_free(error);

  char* report = nullptr;
  ASSERT_EQ(decree_recover(path_.c_str(), nullptr, DECREE_ACCEPT_LOSS, &report, nullptr),
            DECREE_OK);
  EXPECT_THAT(report, HasSubstr("shard 1 loses all its keys"));
  decree_report_free(report);
  ExpectOnlyShard0();
  EXPECT_TRUE(std::filesystem::exists(path_ + "/damaged/1/rows/1-1/CURRENT"));
}

}  // namespace
}  // namespace decree
