#include "kv/engine/rocksdb/compaction/compaction_stagger.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "kv/engine/rocksdb/database/rocks_database.h"
#include "tests/store/temp_dir.h"

namespace decree::store {
namespace {

// Flushes so many databases of one disk in turns. Returns how many compacted in each round.
std::vector<int> CompactionsPerRound(int count, int rounds) {
  const TempDir dir;
  const auto shared = std::make_shared<RocksShared>(RocksSharedOptions{});
  std::vector<std::shared_ptr<RocksDatabase>> databases;
  for (int i = 0; i < count; ++i) {
    std::filesystem::create_directories(dir.Sub(std::to_string(i)));
    databases.push_back(*OpenRocksDatabase(dir.Sub(std::to_string(i)), true, shared));
  }
  const std::string value(1000, 'v');
  const std::vector<RowChange> rows = {{"a", value}, {"b", value}};
  std::vector<int> compactions(rounds);
  for (int& in_round : compactions) {
    for (const auto& database : databases) {
      EXPECT_TRUE(database->Write(rows));
      EXPECT_TRUE(database->Flush());
      while (database->NeedsCompaction()) std::this_thread::yield();
      std::string level0;
      database->db().GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &level0);
      EXPECT_LT(std::stoi(level0), RocksSizing::kDeferredLevel0Tables);
      if (level0 == "0") ++in_round;
    }
  }
  return compactions;
}

TEST(CompactionStaggerTest, DatabasesThatAreFlushedInStepCompactInDifferentRounds) {
  const std::vector<int> compactions = CompactionsPerRound(12, 10);
  EXPECT_LE(std::ranges::max(compactions), 5) << testing::PrintToString(compactions);
  EXPECT_EQ(compactions[3] + compactions[4] + compactions[5], 12);
  EXPECT_EQ(compactions[7] + compactions[8] + compactions[9], 12);
}

TEST(CompactionStaggerTest, ASingleDatabaseNeverWaits) {
  EXPECT_EQ(CompactionsPerRound(1, 8), (std::vector{0, 0, 0, 1, 0, 0, 0, 1}));
}

}  // namespace
}  // namespace decree::store
