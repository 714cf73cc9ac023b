#include "tests/sim/checkers/watch_judge.h"

#include <gtest/gtest.h>

#include "kv/api/shard_map.h"

namespace decree::sim {
namespace {

class WatchJudgeTest : public testing::Test {
 protected:
  void Write(const std::string& key, const std::string& value, bool created = false) {
    const DoneWrite write{HashOfWrite(true, key, value), ++version_, true, key, created};
    judge_.Wrote(ShardOf(key, kShards), write);
  }
  // Complaints so far.
  std::size_t Take(WatchItemKind kind, const std::string& key, const std::string& value,
                   std::uint64_t version) {
    judge_.Took(reader_, {kind, key, value, version});
    return world_.failures().size();
  }
  std::size_t Put(const std::string& key, const std::string& value, std::uint64_t version) {
    return Take(WatchItemKind::kPut, key, value, version);
  }

  static constexpr std::uint32_t kShards = 1;
  World world_{1};
  WatchJudge judge_{world_, kShards};
  WatchJudge::Reader reader_{"it", "k", {}, {}};
  std::uint64_t version_ = 0;
};

TEST_F(WatchJudgeTest, EverythingInItsOrderAndAgainIsFine) {
  Write("k", "before");
  judge_.Begins(reader_);
  Write("k", "1");
  Write("other", "x");
  Write("k", "2");
  EXPECT_NE(judge_.Owed(reader_), "");
  EXPECT_EQ(Put("k", "1", 2), 0u);
  EXPECT_EQ(Put("k", "1", 2), 0u);
  EXPECT_EQ(Put("k", "2", 4), 0u);
  EXPECT_EQ(Put("k", "1", 2), 0u);
  EXPECT_EQ(judge_.Owed(reader_), "");
  EXPECT_EQ(judge_.judged(), 4u);
}

TEST_F(WatchJudgeTest, WhatIsMissingMadeUpOrChangedIsNot) {
  judge_.Begins(reader_);
  Write("k", "1");
  Write("k", "2");
  EXPECT_EQ(Put("k", "2", 2), 1u) << "the first one is missing";
  EXPECT_EQ(Put("k", "3", 3), 2u) << "nobody wrote that";
  EXPECT_EQ(Put("k", "1", 2), 3u) << "that is another one";
}

TEST_F(WatchJudgeTest, AResetForgivesWhatWasBeforeIt) {
  judge_.Begins(reader_);
  Write("k", "1");
  EXPECT_EQ(Take(WatchItemKind::kReset, "", "", 0), 0u);
  EXPECT_EQ(judge_.Owed(reader_), "");
  Write("k", "2");
  EXPECT_NE(judge_.Owed(reader_), "");
  EXPECT_EQ(Put("k", "2", 2), 0u);
}

TEST_F(WatchJudgeTest, WhatIsCreatedAgainWasDeletedBefore) {
  reader_.prefix = "ttl";
  judge_.Begins(reader_);
  Write("ttl1", "a", true);
  EXPECT_EQ(Put("ttl1", "a", 1), 0u);
  version_ = 2;
  Write("ttl1", "b", true);
  WatchJudge::Reader other = reader_;
  EXPECT_EQ(Take(WatchItemKind::kDelete, "ttl1", "", 2), 0u);
  EXPECT_EQ(Put("ttl1", "b", 3), 0u);
  judge_.Took(other, {WatchItemKind::kPut, "ttl1", "b", 3});
  EXPECT_EQ(world_.failures().size(), 1u);
}

TEST_F(WatchJudgeTest, AKeyThatWasDeletedBeforeTheInitialValuesDoesNotComeBack) {
  reader_.initial = true;
  Write("k", "old");
  judge_.Wrote({}, {HashOfWrite(false, "k", ""), ++version_, false, "k"});
  judge_.AsksForValues(reader_);
  judge_.Begins(reader_);
  EXPECT_EQ(Take(WatchItemKind::kSynced, "", "", 0), 0u);
  EXPECT_EQ(Put("k", "old", 1), 1u);
}

TEST_F(WatchJudgeTest, ADeleteThatTheInitialValuesReflectIsOwedOnlyAfterItsPut) {
  reader_.initial = true;
  judge_.Begins(reader_);
  Write("k", "v");
  judge_.Wrote({}, {HashOfWrite(false, "k", ""), ++version_, false, "k"});
  EXPECT_EQ(Take(WatchItemKind::kSynced, "", "", 0), 0u);
  EXPECT_EQ(judge_.Owed(reader_), "");
  EXPECT_EQ(Put("k", "v", 1), 0u);
  EXPECT_EQ(judge_.Owed(reader_), "the delete of k at version 2");
}

TEST_F(WatchJudgeTest, WhatTheInitialValuesLackIsOwed) {
  reader_.initial = true;
  Write("k1", "old");
  Write("k1", "new");
  Write("k2", "x");
  judge_.Begins(reader_);
  EXPECT_EQ(Put("k1", "old", 1), 0u);
  EXPECT_EQ(judge_.Owed(reader_), "the end of its initial values");
  EXPECT_EQ(Take(WatchItemKind::kSynced, "", "", 0), 0u);
  EXPECT_EQ(judge_.Owed(reader_), "the put of k1 at version 2");
  EXPECT_EQ(Put("k1", "new", 2), 0u);
  EXPECT_EQ(judge_.Owed(reader_), "the put of k2 at version 3");
  EXPECT_EQ(Put("k1", "old", 1), 1u) << "it is older than the initial value";
}

}  // namespace
}  // namespace decree::sim
