// An embedded store does not take an empty directory for a new store or disk by mistake.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <filesystem>
#include <string>

#include "decree/c.h"
#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

// No test binds its address other than loopback: Init binds none, and Open is refused before.
class InitTest : public testing::Test {
 protected:
  static constexpr std::chrono::seconds kTimeout{60};

  const store::TempDir directory_;
  const std::string path_ = directory_.Sub("store");
  NodeOptions options_{.dirs = {path_}, .insecure = true, .shards = 2, .workers = 1};
};

TEST_F(InitTest, AReachableStoreIsCreatedOnlyByInitAndOnlyOnce) {
  options_.listen = "192.0.2.1:4740";
  const auto refused = Node::Open(options_);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error(), Errc::kNotFound);
  EXPECT_THAT(refused.error().detail(), testing::HasSubstr("Node::Init"));
  ASSERT_TRUE(Node::Init(options_));
  EXPECT_EQ(Node::Init(options_).error(), Errc::kPreconditionFailed);

  const auto node = Node::Open({.dirs = {path_}, .workers = 1, .create_if_missing = false}).value();
  EXPECT_TRUE(node->client().Put("k", "v", {.timeout = kTimeout}));
  EXPECT_EQ(Node::Init(options_).error(), Errc::kLocked);
}

TEST_F(InitTest, InitRefusesJoinAndNeedsADirectory) {
  EXPECT_EQ(Node::Init({}).error(), Errc::kInvalidArgument);
  options_.listen = "127.0.0.1:0";
  options_.join = {"127.0.0.1:0"};
  EXPECT_EQ(Node::Init(options_).error(), Errc::kInvalidArgument);
  EXPECT_FALSE(std::filesystem::exists(path_));
}

TEST_F(InitTest, TheCApiCreatesAStoreOnce) {
  const std::array<const char*, 4> settings = {"listen=192.0.2.1:4740", "insecure=true", "shards=2",
                                               nullptr};
  decree_t* db = nullptr;
  EXPECT_EQ(decree_open(path_.c_str(), settings.data(), &db, nullptr), DECREE_NOT_FOUND);
  EXPECT_EQ(decree_init(nullptr, nullptr, nullptr), DECREE_INVALID_ARGUMENT);
  EXPECT_EQ(decree_init(path_.c_str(), settings.data(), nullptr), DECREE_OK);
  EXPECT_EQ(decree_init(path_.c_str(), settings.data(), nullptr), DECREE_PRECONDITION_FAILED);
  EXPECT_EQ(decree_open(path_.c_str(), nullptr, &db, nullptr), DECREE_OK);
  decree_close(db);
}

TEST_F(InitTest, AStoreDoesNotOpenOnTheMountPointOfItsSecondDisk) {
  const std::string second = directory_.Sub("second");
  options_.dirs.push_back(second);
  ASSERT_TRUE(Node::Open(options_).value()->client().Put("k", "v", {.timeout = kTimeout}));
  std::filesystem::rename(second, directory_.Sub("disk"));
  std::filesystem::create_directory(second);
  const auto refused = Node::Open(options_);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error(), Errc::kNotFound);
  ASSERT_TRUE(std::filesystem::is_empty(second));
  std::filesystem::rename(directory_.Sub("disk"), second);
  const auto node = Node::Open(options_).value();
  EXPECT_TRUE(node->WaitReady(kTimeout));
  EXPECT_EQ(node->client().Get("k", {.timeout = kTimeout}).value().value, "v");
}

}  // namespace
}  // namespace decree
