// What a program that comes from RocksDB expects of batches and of Open.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/asio/use_future.hpp>
#include <filesystem>
#include <map>
#include <random>

#include "decree/node.h"
#include "kv/api/limits.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

constexpr std::chrono::seconds kPortingTimeout{60};

class PortingTest : public testing::Test {
 protected:
  std::string Path(const char* name) const { return directory_.path() + "/" + name; }
  Client Open() {
    node_ = Node::Open({.dirs = {Path("store")}, .shards = 4, .workers = 1}).value();
    EXPECT_TRUE(node_->WaitReady(kPortingTimeout));
    return node_->client();
  }

  store::TempDir directory_;
  std::unique_ptr<Node> node_;
};

TEST_F(PortingTest, AnEmptyBatchSucceeds) {
  const Client db = Open();
  EXPECT_TRUE(db.Batch(WriteBatch()).value().empty());
  EXPECT_TRUE(db.Execute(WriteBatch()).value().empty());
  EXPECT_TRUE(db.AsyncBatch(WriteBatch(), boost::asio::use_future).get().value().empty());
}

TEST_F(PortingTest, PutsAndDeletesActInOrderWhileGetsSeeTheStateBefore) {
  const Client db = Open();
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): a test must be repeatable.
  std::map<std::string, std::optional<std::string>> model;
  for (int round = 0; round < 60; ++round) {
    auto before = model;
    WriteBatch batch;
    std::vector<std::pair<bool, std::optional<std::string>>> expected;  // created, value
    for (int i = 0; i < 10; ++i) {
      const std::string key = "k" + std::to_string(random() % 4);
      if (const auto kind = random() % 3; kind == 0) {
        batch.Get(key);
        expected.emplace_back(false, before[key]);
      } else if (kind == 1) {
        batch.Del(key);
        expected.emplace_back(std::exchange(model[key], std::nullopt).has_value(), std::nullopt);
      } else {
        const std::string value = std::to_string(random());
        batch.Put(key, value);
        expected.emplace_back(!std::exchange(model[key], value), std::nullopt);
      }
    }
    decltype(expected) found;
    const auto results = db.Execute(batch, {kPortingTimeout}).value();
    for (const OpResult& result : results) found.emplace_back(result.created, result.value);
    ASSERT_EQ(found, expected) << "round " << round;
  }
}

TEST_F(PortingTest, AnOverwrittenPutPassesItsTtlOnAndReturnsTheLastVersion) {
  const Client db = Open();
  const WriteOptions hour{.ttl = std::chrono::hours(1)};
  const WriteOptions keep{.ttl = kKeepTtl};
  ASSERT_TRUE(
      db.Batch(WriteBatch().Put("old", "1", hour).Put("kept", "1", hour), {kPortingTimeout}));
  WriteBatch batch;
  batch.Put("new", "1", hour).Put("new", "2", keep).Del("old").Put("old", "2", keep);
  batch.Put("kept", "2", keep).Put("kept", "3", keep);
  const std::vector<Version> versions = db.Batch(batch, {kPortingTimeout}).value();
  const ReadOptions read{.timeout = kPortingTimeout};
  EXPECT_TRUE(db.Get("new", read).value().expires_at);
  EXPECT_FALSE(db.Get("old", read).value().expires_at);
  EXPECT_TRUE(db.Get("kept", read).value().expires_at);
  ASSERT_EQ(versions.size(), 6U);
  EXPECT_EQ(versions[0], db.Get("new", read).value().version);
  EXPECT_EQ(versions[1], versions[0]);
}

TEST_F(PortingTest, ErrorsCountOverwrittenOperationsToo) {
  const Client db = Open();
  ASSERT_TRUE(db.Batch(WriteBatch().Put("text", "x"), {kPortingTimeout}));
  const auto error = [&db](const WriteBatch& batch) {
    return db.Batch(batch, {kPortingTimeout}).error().ToString();
  };
  const auto twice = [] { return WriteBatch().Del("a").Put("a", "1"); };
  using testing::ContainsRegex;
  EXPECT_THAT(error(twice().PutIfAbsent("text", "y").Put("b", "1")),
              ContainsRegex("precondition_failed: operation 2: the key already exists"));
  EXPECT_THAT(error(twice().Add("text", 1)), ContainsRegex("impossible: operation 2: "));
  EXPECT_THAT(error(twice().Add("a", 1)), ContainsRegex("operation 2: .* operation 1"));
  EXPECT_THAT(error(twice().Put("b", std::string(kMaxValueBytes + 1, 'v')).Del("b")),
              ContainsRegex("too_large: operation 2: "));
  EXPECT_EQ(db.Get("a", {.timeout = kPortingTimeout}).error(), Errc::kNotFound);
}

TEST_F(PortingTest, WithoutCreateIfMissingOnlyAnExistingStoreOpens) {
  const auto open = [](std::vector<std::string> dirs) {
    return Node::Open({.dirs = std::move(dirs), .workers = 1, .create_if_missing = false});
  };
  EXPECT_EQ(open({Path("store")}).error(), Errc::kNotFound);
  EXPECT_TRUE(std::filesystem::create_directory(Path("store")));
  EXPECT_EQ(open({Path("store")}).error(), Errc::kNotFound);
  EXPECT_TRUE(std::filesystem::is_empty(Path("store")));
  ASSERT_TRUE(Open().Batch(WriteBatch().Put("k", "v"), {kPortingTimeout}));
  node_.reset();
  EXPECT_THAT(open({Path("store"), Path("typo")}).error().detail(), testing::HasSubstr("typo"));
  EXPECT_FALSE(std::filesystem::exists(Path("typo")));
  const auto node = open({Path("store")}).value();
  EXPECT_EQ(node->client().Get("k", {.timeout = kPortingTimeout}).value().value, "v");
}

}  // namespace
}  // namespace decree
