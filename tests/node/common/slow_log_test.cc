#include "server/node/common/slow_log.h"

#include <gtest/gtest.h>

#include <vector>

namespace decree::node {
namespace {

class SlowLogTest : public ::testing::Test {
 protected:
  static Instant At(Duration since) { return Instant{0} + since; }
  std::vector<std::string> lines_;
  SlowLog log_{1s, [this](LogLevel, std::string_view line) { lines_.emplace_back(line); }};
};

TEST_F(SlowLogTest, TellsWhereTheTimeOfAWriteWent) {
  log_.Note(ShardId{3}, {12, At(10s), At(10s), At(10'900ms), At(10'999ms)});
  EXPECT_TRUE(lines_.empty()) << "not long enough";
  log_.Note(ShardId{3}, {12, At(10s), At(10'200ms), At(12s), At(12'500ms)});
  ASSERT_EQ(lines_.size(), 1u);
  EXPECT_EQ(lines_[0],
            "slow write: shard 3, batch of 12: 2.50 s, of which 200 ms before it was proposed, "
            "1.80 s until it was chosen, 500 ms to apply it");
}

TEST_F(SlowLogTest, TellsHowFarWritesCameThatWereNeverChosen) {
  log_.NoteFailed(ShardId{3}, {}, At(20s));
  log_.NoteFailed(ShardId{3}, {7, At(10s), At(10'200ms)}, At(10'900ms));
  EXPECT_TRUE(lines_.empty()) << "there were none, or not for long";
  log_.NoteRead(ShardId{3}, {At(10s), At(11s), At(12s)});
  lines_.clear();
  log_.NoteFailed(ShardId{3}, {7, At(10s), At(10'200ms)}, At(12s));
  log_.NoteFailed(kPlacementShard, {2, At(10s)}, At(14s));
  ASSERT_EQ(lines_.size(), 2u);
  EXPECT_EQ(
      lines_[0],
      "slow write: shard 3, batch of 7: 2.00 s, of which 200 ms before it was proposed; never "
      "chosen while this node was the leader");
  EXPECT_EQ(lines_[1],
            "slow write: the placement group, batch of 2: 4.00 s; never proposed while this node "
            "was the leader");
}

TEST_F(SlowLogTest, PausesBetweenLinesAndCountsWhatItLeavesOut) {
  for (int i = 0; i < 5; ++i) log_.NoteRead(ShardId{1}, {At(10s), At(11s), At(15s)});
  EXPECT_EQ(lines_.size(), 1u);
  log_.NoteRead(ShardId{2}, {At(10s), At(11s), At(17s)});
  ASSERT_EQ(lines_.size(), 2u);
  EXPECT_EQ(lines_[1],
            "slow read: shard 2: 7.00 s, of which 1.00 s until its leader was confirmed, 6.00 s to "
            "read the data; 4 earlier slow requests were not logged");
}

TEST_F(SlowLogTest, ZeroTellsNothing) {
  SlowLog off(Duration{0}, [this](LogLevel, std::string_view line) { lines_.emplace_back(line); });
  off.NoteRead(ShardId{1}, {At(10s), At(11s), At(99s)});
  EXPECT_TRUE(lines_.empty());
}

}  // namespace
}  // namespace decree::node
