#include "server/node/common/move_gate.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20;
constexpr Duration kForEver = Duration::max();

TEST(MoveGateTest, ChunksTakeTheirTurnsAtTheRate) {
  MoveGate gate;
  gate.SetRate(10 * kMiB);
  const Instant now{1'000'000'000};
  EXPECT_EQ(gate.Take(now, kMiB, Lane::kUsual, kForEver), Duration::zero()) << "the disk was idle";
  EXPECT_EQ(gate.Take(now, kMiB, Lane::kUsual, kForEver), Duration(100ms));
  EXPECT_EQ(gate.Take(now, kMiB, Lane::kUsual, kForEver), Duration(200ms));
  EXPECT_EQ(gate.Take(now + 250ms, kMiB, Lane::kUsual, kForEver), Duration(50ms));
  EXPECT_EQ(gate.Take(now + 2s, kMiB, Lane::kUsual, kForEver), Duration::zero())
      << "no credit, no debt";
  EXPECT_EQ(gate.taken(), 5 * kMiB);
}

TEST(MoveGateTest, WhatWouldWaitTooLongTakesNothing) {
  MoveGate gate;
  gate.SetRate(kMiB);
  const Instant now{1};
  gate.Take(now, 2 * kMiB, Lane::kUsual, kForEver);
  EXPECT_FALSE(gate.Take(now, kMiB, Lane::kUsual, 1s));
  EXPECT_EQ(gate.taken(), 2 * kMiB);
  EXPECT_EQ(gate.Take(now + 1s, kMiB, Lane::kUsual, 1s), Duration(1s));
}

// Seed 4024253492: a learner waited for minutes although the operator had raised the rate.
TEST(MoveGateTest, ARaisedRateForgivesWhatTheLowOneLeft) {
  MoveGate gate;
  gate.SetRate(1024);
  const Instant now{1'000'000'000};
  EXPECT_EQ(gate.Take(now, kMiB, Lane::kUsual, 1s), Duration::zero());
  EXPECT_FALSE(gate.Take(now + 9s, 4096, Lane::kUsual, 1s));
  gate.SetRate(1536);
  EXPECT_FALSE(gate.Take(now + 9s, 4096, Lane::kUsual, 1s)) << "a little more is no reason";
  gate.SetRate(64 * kMiB);
  EXPECT_EQ(gate.Take(now + 9s, 4096, Lane::kUsual, 1s), Duration::zero());
}

TEST(MoveGateTest, RepairsShareTheLimitButHaveAHigherPriority) {
  MoveGate gate;
  gate.SetRate(4 * kMiB);
  const Instant now{1};
  gate.Take(now, kMiB, Lane::kUrgent, kForEver);
  EXPECT_EQ(gate.Take(now, kMiB, Lane::kUsual, kForEver), Duration(250ms));
  EXPECT_EQ(PriorityOf(Lane::kUsual), store::IoPriority::kNormal);
  EXPECT_EQ(PriorityOf(Lane::kUrgent), store::IoPriority::kHigh);
  EXPECT_EQ(PriorityOf(Lane::kVoter), store::IoPriority::kHigh);
}

TEST(MoveGateTest, WithoutALimitNobodyWaits) {
  MoveGate gate;
  gate.SetRate(0);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(gate.Take(Instant{1}, 100 * kMiB, i == 0 ? Lane::kUrgent : Lane::kUsual, 1s),
              Duration::zero());
  }
}

// Were it otherwise, a group that waits for the rows of a voter would wait at the rate of moves;
// the placement group, which alone can change that rate, too.
TEST(MoveGateTest, AVoterThatLagsWaitsForNoMoveNorForItsRate) {
  MoveGate gate;
  gate.SetRate(64);
  const Instant now{1};
  gate.Take(now, kMiB, Lane::kUsual, kForEver);
  EXPECT_EQ(gate.ChunkBytes(Lane::kVoter), kMiB);
  EXPECT_EQ(gate.Take(now, 64 * kMiB, Lane::kVoter, 1s), Duration::zero());
  EXPECT_EQ(gate.Take(now, kMiB, Lane::kVoter, 1s), Duration(1s)) << "64 MiB/s";
  MoveGate fast;
  fast.SetRate(256 * kMiB);
  fast.Take(now, 64 * kMiB, Lane::kVoter, 1s);
  EXPECT_EQ(fast.Take(now, kMiB, Lane::kVoter, 1s), Duration(250ms));
  EXPECT_EQ(fast.Take(now, kMiB, Lane::kUsual, 1s), Duration::zero());
}

TEST(MoveGateTest, NobodyWaitsForLessThanATimerCanTell) {
  MoveGate gate;
  const Instant now{5};
  gate.SetRate(1024 * kMiB);
  EXPECT_EQ(gate.Take(now, kMiB, Lane::kUsual, kForEver), Duration::zero());
  EXPECT_EQ(gate.Take(now, kMiB, Lane::kUsual, kForEver), Duration::zero());
  EXPECT_EQ(gate.Take(now, 2 * kMiB, Lane::kUsual, kForEver), Duration::zero());
  EXPECT_GT(gate.Take(now, kMiB, Lane::kUsual, kForEver), Duration(3ms)) << "they count";
}

TEST(MoveGateTest, ComparisonsShareTheRateOfMovesAndNeverStandStill) {
  MoveGate gate;
  const Instant now = Instant{} + 5s;
  gate.SetRate(128 * kMiB);
  EXPECT_EQ(gate.NextReading(now, kMiB), now - 20ms + 7812500ns) << "late readers catch up";
  EXPECT_EQ(gate.NextReading(now, 63 * kMiB), now + 480ms);
  EXPECT_EQ(gate.NextReading(now, 64 * kMiB), now + 980ms) << "of another replica on the disk";
  gate.SetRate(1024);
  EXPECT_EQ(gate.NextReading(now + 980ms, 16 * kMiB), now + 1980ms);
  gate.SetRate(0);
  EXPECT_EQ(gate.NextReading(now, 48 * kMiB), now);
  EXPECT_EQ(gate.taken(), 192 * kMiB);
}

TEST(MoveGateTest, ASlowRateIsSlowInSmallSteps) {
  MoveGate gate;
  gate.SetRate(64 * kMiB);
  EXPECT_EQ(gate.ChunkBytes(Lane::kUsual), kMiB);
  gate.SetRate(kMiB);
  EXPECT_EQ(gate.ChunkBytes(Lane::kUsual), kMiB / 4);
  EXPECT_EQ(gate.ChunkBytes(Lane::kUrgent), kMiB / 4);
  gate.SetRate(1024);
  EXPECT_EQ(gate.ChunkBytes(Lane::kUsual), 4096u);
  gate.SetRate(0);
  EXPECT_EQ(gate.ChunkBytes(Lane::kUsual), kMiB);
}

}  // namespace
}  // namespace decree::node
