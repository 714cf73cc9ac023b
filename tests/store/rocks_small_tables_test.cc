#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "kv/base/random.h"
#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/read/rocks_snapshot.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

class RocksSmallTablesTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kKeys = 2000;

  void SetUp() override {
    std::filesystem::create_directories(path);
    database = *OpenRocksDatabase(path, true, shared);
    for (std::uint64_t key = 0; key < kKeys; ++key) Put(key);
    ASSERT_TRUE(database->Compact());
  }

  void Write(std::uint64_t key, const std::optional<std::string>& value) {
    const std::string name = std::to_string(key);
    ASSERT_TRUE(database->Write(ChangesOf({{name, value}})));
    model.erase(name);
    if (value) model.emplace(name, *value);
  }
  void Put(std::uint64_t key) {
    std::string value(1024, '\0');
    for (char& byte : value) byte = static_cast<char>(random.Next());
    Write(key, value);
  }
  // On few keys, so that the tables disagree about them.
  void FlushSmallTable() {
    constexpr std::uint64_t kHotKeys = 12;
    for (int i = 0; i < 4; ++i) Put(random.Next() % kHotKeys);
    Write(random.Next() % kHotKeys, std::nullopt);
    ASSERT_TRUE(database->Flush());
  }
  // Too large to be merged. Returns when the compactions that they start have ended.
  void FlushLargeTables(int tables, bool for_checkpoint) {
    for (int i = 0; i < tables; ++i) {
      for (std::uint64_t key = 0; key < kKeys; key += 3) Put(key);
      ASSERT_TRUE(database->Flush(for_checkpoint));
    }
    while (database->NeedsCompaction()) std::this_thread::yield();
  }
  std::vector<std::string> TablesOf(std::size_t level) const {
    rocksdb::ColumnFamilyMetaData tables;
    database->db().GetColumnFamilyMetaData(&tables);
    std::vector<std::string> names;
    for (const auto& table : tables.levels.at(level).files) names.push_back(table.name);
    return names;
  }
  bool MatchesModel() const {
    for (std::uint64_t key = 0; key < kKeys; ++key) {
      std::string value;
      const bool found = database->db().Get({}, std::to_string(key), &value).ok();
      const auto wanted = model.find(std::to_string(key));
      if (found != (wanted != model.end()) || (found && value != wanted->second)) return false;
    }
    return true;
  }

  const TempDir directory;
  const std::string path = directory.Sub("rows");
  const std::shared_ptr<RocksShared> shared = std::make_shared<RocksShared>(RocksSharedOptions());
  std::shared_ptr<RocksDatabase> database;
  std::map<std::string, std::string> model;
  Random random{1};
};

TEST_F(RocksSmallTablesTest, SmallFlushesDoNotRewriteLevelOne) {
  const std::vector<std::string> before = TablesOf(1);
  ASSERT_FALSE(before.empty());
  for (int i = 0; i < 20; ++i) {
    FlushSmallTable();
    ASSERT_LT(TablesOf(0).size(), 4U);
    ASSERT_TRUE(MatchesModel());
  }
  EXPECT_EQ(TablesOf(1), before);
  database.reset();
  EXPECT_TRUE(CheckRocksFiles(path, *shared, {}));
  database = *OpenRocksDatabase(path, false, shared);
  EXPECT_TRUE(MatchesModel());
}

TEST_F(RocksSmallTablesTest, AnOlderLargeTableStaysBehindTheMergedOnes) {
  for (std::uint64_t key = 0; key < kKeys / 2; ++key) Put(key);
  ASSERT_TRUE(database->Flush());
  const std::string large = TablesOf(0).at(0);
  for (int i = 0; i < 10; ++i) {
    FlushSmallTable();
    ASSERT_EQ(TablesOf(0).back(), large);
    ASSERT_TRUE(MatchesModel());
  }
}

TEST_F(RocksSmallTablesTest, PartlyFilledTablesAreMergedOnce) {
  const std::vector<std::string> before = TablesOf(1);
  for (std::uint64_t table = 0; table < 3; ++table) {
    for (std::uint64_t key = table; key < kKeys; key += 14) Put(key);
    ASSERT_TRUE(database->Flush());
  }
  FlushSmallTable();
  ASSERT_EQ(TablesOf(0).size(), 2U);
  const std::string merged = TablesOf(0).back();
  for (int i = 0; i < 6; ++i) FlushSmallTable();
  EXPECT_EQ(TablesOf(0).back(), merged);
  EXPECT_EQ(TablesOf(1), before);
  EXPECT_TRUE(MatchesModel());
}

TEST_F(RocksSmallTablesTest, EarlyFlushesLeaveTheCompactionToTheNextRegularOne) {
  FlushLargeTables(4, /*for_checkpoint=*/false);
  ASSERT_EQ(TablesOf(0).size(), 0U);
  FlushLargeTables(3, /*for_checkpoint=*/false);
  FlushLargeTables(1, /*for_checkpoint=*/true);
  EXPECT_EQ(TablesOf(0).size(), 4U);

  database.reset();  // as on the target of a move
  database = *OpenRocksDatabase(path, false, shared);
  EXPECT_FALSE(database->NeedsCompaction());
  FlushLargeTables(1, /*for_checkpoint=*/false);
  EXPECT_EQ(TablesOf(0).size(), 0U);

  FlushLargeTables(3, /*for_checkpoint=*/false);
  FlushSmallTable();
  EXPECT_FALSE(database->NeedsCompaction());
  EXPECT_EQ(TablesOf(0).size(), 4U);
  EXPECT_TRUE(MatchesModel());
}

TEST_F(RocksSmallTablesTest, TheFlushesOfSplitsStartNoCompactionOfALargeDatabase) {
  for (std::uint64_t key = kKeys; key < 30 * kKeys; ++key) Put(key);
  ASSERT_TRUE(database->Compact());
  for (int flush = 0; flush < 6; ++flush) {  // of two splits, and too large to be merged
    for (std::uint64_t key = 0; key < kKeys + kKeys / 10; ++key) Put(key);
    ASSERT_TRUE(database->Flush(/*for_checkpoint=*/flush % 3 == 0));
  }
  FlushLargeTables(0, /*for_checkpoint=*/false);
  EXPECT_EQ(TablesOf(0).size(), 6U);
  FlushLargeTables(1, /*for_checkpoint=*/false);
  EXPECT_EQ(TablesOf(0).size(), 0U);
  EXPECT_TRUE(MatchesModel());
}

TEST_F(RocksSmallTablesTest, SixTablesAreCompactedEvenIfAllFlushesWereEarly) {
  FlushLargeTables(5, /*for_checkpoint=*/true);
  EXPECT_EQ(TablesOf(0).size(), 5U);
  FlushLargeTables(1, /*for_checkpoint=*/true);
  EXPECT_EQ(TablesOf(0).size(), 0U);
}

}  // namespace
}  // namespace decree::store
