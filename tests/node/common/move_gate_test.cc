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
  EXPECT_EQ(gate.Take(now, kMiB, IoPriority::kNormal, kForEver), Duration::zero())
      << "the disk was idle";
  EXPECT_EQ(gate.Take(now, kMiB, IoPriority::kNormal, kForEver), Duration(100ms));
  EXPECT_EQ(gate.Take(now, kMiB, IoPriority::kNormal, kForEver), Duration(200ms));
  EXPECT_EQ(gate.Take(now + 250ms, kMiB, IoPriority::kNormal, kForEver), Duration(50ms));
  EXPECT_EQ(gate.Take(now + 2s, kMiB, IoPriority::kNormal, kForEver), Duration::zero())
      << "no credit, no debt";
  EXPECT_EQ(gate.taken(), 5 * kMiB);
}

TEST(MoveGateTest, WhatWouldWaitTooLongTakesNothing) {
  MoveGate gate;
  gate.SetRate(kMiB);
  const Instant now{1};
  gate.Take(now, 2 * kMiB, IoPriority::kNormal, kForEver);
  EXPECT_FALSE(gate.Take(now, kMiB, IoPriority::kNormal, 1s));
  EXPECT_EQ(gate.taken(), 2 * kMiB);
  EXPECT_EQ(gate.Take(now + 1s, kMiB, IoPriority::kNormal, 1s), Duration(1s));
}

// Seed 4024253492: a learner waited for minutes although the operator had raised the rate.
TEST(MoveGateTest, ARaisedRateForgivesWhatTheLowOneLeft) {
  MoveGate gate;
  gate.SetRate(1024);
  const Instant now{1'000'000'000};
  EXPECT_EQ(gate.Take(now, kMiB, IoPriority::kNormal, 1s), Duration::zero());
  EXPECT_FALSE(gate.Take(now + 9s, 4096, IoPriority::kNormal, 1s));
  gate.SetRate(1536);
  EXPECT_FALSE(gate.Take(now + 9s, 4096, IoPriority::kNormal, 1s)) << "a little more is no reason";
  gate.SetRate(64 * kMiB);
  EXPECT_EQ(gate.Take(now + 9s, 4096, IoPriority::kNormal, 1s), Duration::zero());
}

TEST(MoveGateTest, RepairsShareTheLimitButHaveAHigherPriority) {
  MoveGate gate;
  gate.SetRate(4 * kMiB);
  const Instant now{1};
  gate.Take(now, kMiB, IoPriority::kHigh, kForEver);
  EXPECT_EQ(gate.Take(now, kMiB, IoPriority::kNormal, kForEver), Duration(250ms));
}

TEST(MoveGateTest, WithoutALimitNobodyWaits) {
  MoveGate gate;
  gate.SetRate(0);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(
        gate.Take(Instant{1}, 100 * kMiB, i == 0 ? IoPriority::kHigh : IoPriority::kNormal, 1s),
        Duration::zero());
  }
}

// Were it otherwise, a group that waits for the rows of a voter would wait at the rate of moves;
// the placement group, which alone can change that rate, too.
TEST(MoveGateTest, AVoterThatLagsWaitsForNoMoveNorForItsRate) {
  MoveGate gate;
  gate.SetRate(64);
  const Instant now{1};
  gate.Take(now, kMiB, IoPriority::kNormal, kForEver);
  EXPECT_EQ(gate.ChunkBytes(IoPriority::kUrgent), kMiB);
  EXPECT_EQ(gate.Take(now, 64 * kMiB, IoPriority::kUrgent, 1s), Duration::zero());
  EXPECT_EQ(gate.Take(now, kMiB, IoPriority::kUrgent, 1s), Duration(1s)) << "64 MiB/s";
  MoveGate fast;
  fast.SetRate(256 * kMiB);
  fast.Take(now, 64 * kMiB, IoPriority::kUrgent, 1s);
  EXPECT_EQ(fast.Take(now, kMiB, IoPriority::kUrgent, 1s), Duration(250ms));
  EXPECT_EQ(fast.Take(now, kMiB, IoPriority::kNormal, 1s), Duration::zero());
}

TEST(MoveGateTest, NobodyWaitsForLessThanATimerCanTell) {
  MoveGate gate;
  const Instant now{5};
  gate.SetRate(1024 * kMiB);
  EXPECT_EQ(gate.Take(now, kMiB, IoPriority::kNormal, kForEver), Duration::zero());
  EXPECT_EQ(gate.Take(now, kMiB, IoPriority::kNormal, kForEver), Duration::zero());
  EXPECT_EQ(gate.Take(now, 2 * kMiB, IoPriority::kNormal, kForEver), Duration::zero());
  EXPECT_GT(gate.Take(now, kMiB, IoPriority::kNormal, kForEver), Duration(3ms)) << "they count";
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
  EXPECT_EQ(gate.ChunkBytes(IoPriority::kNormal), kMiB);
  gate.SetRate(kMiB);
  EXPECT_EQ(gate.ChunkBytes(IoPriority::kNormal), kMiB / 4);
  EXPECT_EQ(gate.ChunkBytes(IoPriority::kHigh), kMiB / 4);
  gate.SetRate(1024);
  EXPECT_EQ(gate.ChunkBytes(IoPriority::kNormal), 4096u);
  gate.SetRate(0);
  EXPECT_EQ(gate.ChunkBytes(IoPriority::kNormal), kMiB);
}

}  // namespace
}  // namespace decree::node
