#include "kv/engine/rocksdb/compaction/rocks_filter.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <random>

#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/state/foreign_rows.h"
#include "kv/state/kv_rows.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class RocksFilterTest : public testing::TestWithParam<std::size_t> {};

TEST_P(RocksFilterTest, ACompactionFreesTheSpaceOfForeignKeysAndEvents) {
  const TempDir dir;
  const auto shared = std::make_shared<RocksShared>(RocksSharedOptions{});
  shared->AllowBlobFiles();
  const auto database = OpenRocksDatabase(dir.Sub("rows"), true, shared).value();
  RocksEngine engine(database, {std::make_shared<BackgroundPool>(1)}, dir.Sub("staging"));
  std::mt19937 random(1);
  for (std::uint64_t i = 1; i <= 400; ++i) {
    const std::string key = std::to_string(i % 350);
    std::string value(GetParam(), 0);
    for (char& byte : value) byte = static_cast<char>(random());
    ASSERT_TRUE(engine.Write({{DataKey(key), DataValue({i, 9, value})},
                              {ExpiryKey(9, key), ExpiryValue(value.size())},
                              {HistoryKey(i), HistoryValue({1, KeyEventKind::kPut, key, value})}}));
    // Two tables in level 0, over a level 1 with older versions of some keys.
    ASSERT_TRUE(i % 100 != 0 ? Status() : i <= 200 ? database->Compact() : database->Flush());
  }
  const std::uint64_t bytes_before = database->bytes();
  const auto foreign = std::make_shared<ForeignRows>(ShardRange().Lower().Lower());
  const auto view = engine.View();  // as a recount holds one
  const std::string digest = DigestRows(*view, foreign->DigestSkip()).value();

  engine.SetCompactionFilter(foreign);
  ASSERT_TRUE(Await<Status>([&](const auto& done) { engine.RunCompactionFilter(done); }));
  rocksdb::TablePropertiesCollection tables;
  ASSERT_TRUE(database->db().GetPropertiesOfAllTables(&tables).ok());
  for (const auto& [name, table] : tables) EXPECT_EQ(table->num_deletions, 0U) << name;
  EXPECT_LT(database->bytes(), bytes_before / 3);
  EXPECT_EQ(DigestRows(*view, foreign->DigestSkip()).value(), digest);
  std::size_t events = 0;
  const auto cursor = engine.View()->NewCursor();
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
    ASSERT_FALSE(foreign->HasRow(cursor->key()));
    if (!cursor->key().starts_with(kHistoryPrefix)) continue;
    ++events;
    ASSERT_EQ(ParseHistoryValue(cursor->value()).value().value.size(), GetParam());
  }
  EXPECT_EQ(events, 400U);
}

INSTANTIATE_TEST_SUITE_P(InTablesAndBlobFiles, RocksFilterTest, testing::Values(1000, 9000));

}  // namespace
}  // namespace decree::store
