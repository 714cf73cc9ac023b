// Short scans reuse RocksDB's iterators, which must show no old rows and keep no old files.
#include <gtest/gtest.h>

#include <algorithm>
#include <format>
#include <iterator>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "kv/engine/rocksdb/database/rocks_database.h"
#include "kv/engine/rocksdb/read/rocks_view.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

class IteratorPoolTest : public testing::Test {
 protected:
  using Rows = std::map<std::string, std::string>;

  void Write(const std::string& key, std::optional<std::string_view> value) const {
    const RowChange change{key, value};
    ASSERT_TRUE(database_->Write({&change, 1}));
  }
  std::unique_ptr<RowCursor> Cursor(const std::string& until) const {
    return NewRocksView(database_, /*pinned=*/false)
        ->NewPrefixCursor(
            {.prefix = "k", .mode = ReadMode::kNonBlocking, .fill_cache = true, .until = until});
  }
  // Nullopt: the read would have blocked.
  std::optional<Rows> Scan(const std::string& from, const std::string& until) const {
    Rows rows;
    const auto cursor = Cursor(until);
    for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
      rows.emplace(cursor->key(), cursor->value());
    }
    return cursor->status() ? std::optional(rows) : std::nullopt;
  }
  int idle() const { return *shared_->idle_iterators(); }

  TempDir dir_;
  std::shared_ptr<RocksShared> shared_ = std::make_shared<RocksShared>(RocksSharedOptions{});
  std::shared_ptr<RocksDatabase> database_ =
      OpenRocksDatabase(dir_.Sub("rows"), true, shared_).value();
};

TEST_F(IteratorPoolTest, EachScanSeesTheLatestRowsWithinItsOwnBounds) {
  std::mt19937 random(static_cast<unsigned>(testing::UnitTest::GetInstance()->random_seed()));
  const auto any_key = [&random] { return std::format("k{:03}", random() % 200); };
  Rows expected;
  int reused = 0;
  for (int step = 1; step <= 2000; ++step) {
    const std::string key = any_key();
    Write(key, expected[key] = std::to_string(step) + std::string(200, 'v'));
    if (step % 3 == 0) {
      expected.erase(key);
      Write(key, std::nullopt);
    }
    if (step % 300 == 0) {
      ASSERT_TRUE(database_->Flush());
    }
    const auto [from, until] = std::ranges::minmax({any_key(), any_key()});
    const bool was_idle = idle() > 0;
    const std::optional<Rows> rows = Scan(from, until);
    if (!rows) continue;
    reused += was_idle ? 1 : 0;
    ASSERT_EQ(*rows, Rows(expected.lower_bound(from), expected.lower_bound(until))) << step;
  }
  EXPECT_GT(reused, 200);
}

TEST_F(IteratorPoolTest, NoIteratorFromBeforeACompactionIsKept) {
  for (const char* value : {"1", "2"}) {
    Write("k1", value);
    ASSERT_TRUE(database_->Flush());
  }
  auto outlives = Cursor("l");
  Cursor("l").reset();
  ASSERT_EQ(idle(), 1);
  ASSERT_TRUE(database_->Compact());
  outlives.reset();
  EXPECT_EQ(idle(), 0);
}

// RocksDB starts these by itself, so only its listener hears of them.
TEST_F(IteratorPoolTest, AnAutomaticFlushOrCompactionDropsIdleIterators) {
  rocksdb::DB& db = database_->db();
  for (const char* value : {"1", "2"}) {
    Write("k1", value);
    Cursor("l").reset();
    ASSERT_EQ(idle(), 1);
    ASSERT_TRUE(db.Flush({}).ok());
    // A flush may return before its listeners have run.
    ASSERT_TRUE(db.PauseBackgroundWork().ok() && db.ContinueBackgroundWork().ok());
    EXPECT_EQ(idle(), 0);
  }
  Cursor("l").reset();
  ASSERT_EQ(idle(), 1);
  ASSERT_TRUE(db.CompactRange({}, nullptr, nullptr).ok());
  EXPECT_EQ(idle(), 0);
}

TEST_F(IteratorPoolTest, ADiskKeepsFewIteratorsAndAClosedDatabaseNone) {
  std::vector<std::unique_ptr<RowCursor>> cursors;
  std::generate_n(std::back_inserter(cursors), 100, [this] { return Cursor("l"); });
  cursors.clear();
  EXPECT_EQ(idle(), 32);
  database_.reset();
  EXPECT_EQ(idle(), 0);
}

}  // namespace
}  // namespace decree::store
