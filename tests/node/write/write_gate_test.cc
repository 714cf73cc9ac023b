#include "server/node/write/write_gate.h"

#include <gtest/gtest.h>

#include <deque>
#include <utility>

namespace decree::node {
namespace {

class WriteGateTest : public testing::Test {
 protected:
  static constexpr std::size_t kWrite = WriteGate::kLeast / 16;

  void Ask(std::size_t writes, Instant latest = Instant{} + 1s, ShardId shard = {}) {
    for (; writes > 0; --writes) {
      gate_.Enter(shard, kWrite, latest, [this](bool goes) { ++(goes ? inside_ : away_); });
    }
    gate_.Admit(shard, {});
  }
  // All that are inside end, and as many come.
  void Round(Duration took) {
    const std::size_t ended = std::exchange(inside_, 0);
    for (std::size_t i = 0; i < ended; ++i) gate_.Leave({}, kWrite, took);
    Ask(ended);
  }

  WriteGate gate_{100ms};
  std::size_t inside_ = 0;
  std::size_t away_ = 0;
};

TEST_F(WriteGateTest, ItsBoundFollowsHowLongWritesTake) {
  Ask(1000);
  EXPECT_EQ(inside_, 32u);
  Round(10ms);
  EXPECT_EQ(inside_, 36u);
  for (int i = 0; i < 50; ++i) Round(10ms);
  EXPECT_EQ(inside_ * kWrite, WriteGate::kMost);
  Round(200ms);
  EXPECT_EQ(inside_ * kWrite, WriteGate::kMost / 2);
  for (int i = 0; i < 50; ++i) Round(200ms);
  EXPECT_EQ(inside_ * kWrite, WriteGate::kLeast);
  EXPECT_EQ(away_, 0u);
}

TEST_F(WriteGateTest, CalmTimesDoNotOpenIt) {
  Ask(8);
  for (int i = 0; i < 50; ++i) Round(1ms);
  Ask(1000);
  EXPECT_EQ(inside_, 32u);
}

TEST_F(WriteGateTest, AShardThatIsStuckKeepsItsOrderAndHoldsUpNoOther) {
  Ask(40);
  EXPECT_TRUE(gate_.Concerns({}, 1));
  EXPECT_FALSE(gate_.Concerns(ShardId{1}, 1));
  Ask(40, Instant{} + 1s, ShardId{1});
  EXPECT_EQ(inside_, 32u + 16u);
  gate_.TurnAllAway();
  EXPECT_EQ(inside_ + away_, 80u);
}

TEST_F(WriteGateTest, ManyShardsStayWithinTheBoundsAndTakeTurns) {
  constexpr std::uint32_t kShards = 4096;
  std::deque<ShardId> entered;
  for (std::uint32_t i = 0; i < kShards; ++i) {
    gate_.Enter(ShardId{i}, kWrite, kNever, [&, i](bool goes) {
      if (goes) entered.push_back(ShardId{i});
      away_ += goes ? 0 : 1;
    });
    gate_.Admit(ShardId{i}, {});
  }
  const std::size_t at_once = (2 * WriteGate::kLeast + WriteGate::kOverdraft) / kWrite;
  EXPECT_EQ(entered.size(), at_once);
  EXPECT_EQ(away_, 0u);
  std::uint32_t served = 0;
  for (; !entered.empty(); entered.pop_front()) {
    ASSERT_LE(entered.size(), at_once);
    ASSERT_EQ(entered.front(), ShardId{served++});
    gate_.Leave(entered.front(), kWrite, 10ms);
    gate_.Admit(entered.front(), {});
  }
  EXPECT_EQ(served + away_, kShards);
  EXPECT_FALSE(gate_.HasWaiting());
}

TEST_F(WriteGateTest, WhoIsLateIsTurnedAway) {
  Ask(40, Instant{} + 1s);
  gate_.Admit({}, Instant{} + 2s);
  EXPECT_EQ(away_, 8u);
  EXPECT_EQ(inside_, 32u);
}

}  // namespace
}  // namespace decree::node
