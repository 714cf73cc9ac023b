// How much the blocking reads of an embedded store read from its files.
#include <gtest/gtest.h>

#include <fstream>

#include "decree/node.h"
#include "kv/base/random.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

class LargeReadsTest : public testing::Test {
 protected:
  static constexpr std::chrono::seconds kPatience{60};
  static constexpr std::size_t kKeys = 48;

  Client Open(std::uint32_t shards) {
    node_.reset();
    node_ = Node::Open({.dirs = {directory_.path()}, .shards = shards, .workers = 1}).value();
    EXPECT_TRUE(node_->WaitReady(kPatience));
    return node_->client();
  }
  static std::string KeyAt(std::size_t number) { return std::to_string(1000 + number); }
  static std::uint64_t BytesReadBy(const std::function<void()>& read) {
    const auto so_far = [] {
      std::string name;
      std::uint64_t bytes = 0;
      std::ifstream("/proc/self/io") >> name >> bytes;
      EXPECT_EQ(name, "rchar:");
      return bytes;
    };
    const std::uint64_t before = so_far();
    read();
    return so_far() - before;
  }
  // For each row, adds a key right behind it. The iterator finds that only at the end of a page.
  static std::vector<std::size_t> PageSizes(const Client& db, RowRange rows) {
    std::vector<std::size_t> sizes{0};
    for (const Result<Row>& row : rows) {
      if (row.value().key.ends_with('+')) {
        sizes.push_back(1);
        continue;
      }
      ++sizes.back();
      EXPECT_TRUE(db.Put(row->key + '+', "", {.timeout = kPatience}));
    }
    return sizes;
  }

  const store::TempDir directory_;
  std::unique_ptr<Node> node_;
};

TEST_F(LargeReadsTest, OnlyTheValuesThatAreReturnedAreLoaded) {
  Random random(3);
  std::string value(kMaxValueBytes, 0);
  for (char& byte : value) byte = static_cast<char>(random.Next());
  const Client writer = Open(16);
  for (std::size_t i = 0; i < kKeys; ++i)
    ASSERT_TRUE(writer.Put(KeyAt(i), value, {.timeout = kPatience}));
  const Client db = Open(16);
  const ReadOptions read{.timeout = kPatience};
  for (int pass = 0; pass < 2; ++pass) {  // the first one opens the files, on the workers
    EXPECT_LT(BytesReadBy([&] { EXPECT_EQ(db.Count({.read = read}).value(), kKeys); }),
              value.size());
  }
  const auto first_row = [&] {
    EXPECT_EQ(db.Scan({.limit = 1, .read = read})->rows.at(0).value, value);
  };
  EXPECT_LT(BytesReadBy(first_row), 2 * value.size());
  const auto all_rows = [&] {
    std::size_t left = kKeys;
    for (const Result<Row>& row : db.Rows({.read = read, .reverse = true})) {
      ASSERT_TRUE(row.value().key == KeyAt(--left) && row->value == value);
    }
    EXPECT_EQ(left, 0U);
  };
  EXPECT_LT(BytesReadBy(all_rows), kKeys * value.size() * 3 / 2);
}

TEST_F(LargeReadsTest, ThePagesOfAnIteratorGrowUnlessTheyHaveAChosenSizeOrShowOneInstant) {
  const Client db = Open(1);
  WriteBatch batch;
  for (std::size_t i = 0; i < kKeys; ++i) {
    for (const char* prefix : {"a", "b", "{c}", "{d}", "{e}", "{f}"})
      batch.Put(prefix + KeyAt(i), "");
  }
  ASSERT_TRUE(db.Batch(batch, {.timeout = kPatience}));
  const ReadOptions read{kPatience, Consistency::kPerShard};
  using Sizes = std::vector<std::size_t>;
  EXPECT_EQ(PageSizes(db, db.Rows({.start = "{e}", .end = "{f}", .read = {kPatience}})),
            Sizes{kKeys});
  EXPECT_EQ(PageSizes(db, db.Rows({.start = "{f}", .read = read})), (Sizes{4, 32, 14}));
  EXPECT_EQ(PageSizes(db, db.Rows({.prefix = "a", .read = read})), Sizes{kKeys});
  EXPECT_EQ(PageSizes(db, db.Rows({.prefix = "b", .limit = 30, .read = read})), (Sizes{30, 19}));
  EXPECT_EQ(PageSizes(db, db.Rows({.prefix = "{c}", .read = read})), Sizes{kKeys});
  EXPECT_EQ(PageSizes(db, db.Rows({.start = "{d}0", .end = "{d}9", .read = read})), Sizes{kKeys});
}

TEST_F(LargeReadsTest, ThePagesOfAPrefixGrowInSeveralShards) {
  const Client db = Open(2);
  for (std::size_t i = 0; i < kKeys; ++i) ASSERT_TRUE(db.Put(KeyAt(i), "", {.timeout = kPatience}));
  EXPECT_EQ(PageSizes(db, db.Rows({.prefix = "1", .read = {kPatience, Consistency::kPerShard}})),
            (std::vector<std::size_t>{4, 32, 14}));
}

}  // namespace
}  // namespace decree
