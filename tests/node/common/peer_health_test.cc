#include "server/node/common/peer_health.h"

#include <gtest/gtest.h>

#include "kv/fs/pending_operations.h"
#include "server/node/health/round_trips.h"

namespace decree::node {
namespace {

// How many of 100 writes wait for a voter that takes every lease that it can get.
int WritesThatWait(Duration due, Duration voted, Duration interval) {
  PeerHealth peer;
  int delayed = 0;
  for (Instant now; now < Instant() + 100 * interval; now = now + interval) {
    const bool holds = peer.AllowsLease(now);
    delayed += holds ? 1 : 0;
    peer.OnVoteDue(now + due, now + voted, holds);
  }
  return delayed;
}

TEST(PeerHealthTest, OnlyAVoterFarBehindTheQuorumLosesItsLeases) {
  EXPECT_EQ(WritesThatWait(3ms, 2ms, 100ms), 100);
  EXPECT_EQ(WritesThatWait(121ms, 80ms, 100ms), 100);
  EXPECT_EQ(WritesThatWait(3ms, 40ms, 100ms), 3);
  EXPECT_EQ(WritesThatWait(3ms, 40ms, 20s), 5);
}

TEST(PeerHealthTest, OneDelayThatManyShardsSeeCountsOnce) {
  PeerHealth peer;
  const Instant due;
  for (int shard = 0; shard < 64; ++shard) peer.OnVoteDue(due, due + 30ms, true);
  EXPECT_TRUE(peer.AllowsLease(due + 30ms));
}

class RoundTripsTest : public testing::Test {
 protected:
  std::optional<Duration> Call(Duration took, bool answered = true, Duration interval = 3s) {
    trips_.Add(now_, now_ + took, answered);
    now_ = now_ + std::max(took, interval);
    return trips_.Lowest();
  }

  RoundTrips trips_;
  Instant now_;
};

TEST_F(RoundTripsTest, TheLowestOfTheLatestOutlastsSilence) {
  EXPECT_EQ(Call(500ms, false), 500ms);
  EXPECT_EQ(Call(2ms), 2ms);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(Call(500ms, false), 2ms);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Call(120ms), 2ms);
  EXPECT_EQ(Call(120ms), 120ms);
}

TEST_F(RoundTripsTest, AnOutageIsOneDelayAndEachLostPacketAnother) {
  Call(1ms);
  for (const bool answered : {false, false, true}) Call(1s, answered, {});
  EXPECT_EQ(trips_.delays(), 1U);
  for (const Duration took : {201ms, 1ms, 90ms, 201ms}) Call(took, true, {});
  EXPECT_EQ(trips_.delays(), 3U);
  for (int i = 0; i < 6; ++i) Call(1ms);
  EXPECT_EQ(trips_.delays(), 0U);
}

TEST(PendingOperationsTest, AQueueThatAdvancesIsNoStall) {
  store::PendingOperations pending;
  const auto stall_at = [&](Duration time) { return pending.StalledFor(Instant() + time); };
  auto first = pending.Begin();
  auto second = pending.Begin();
  EXPECT_EQ(stall_at(1s), 0s);
  EXPECT_EQ(stall_at(3s), 2s);
  first.reset();
  EXPECT_EQ(stall_at(4s), 0s);
  EXPECT_EQ(stall_at(5s), 1s);
  second.reset();
  EXPECT_EQ(stall_at(9s), 0s);
}

TEST(PendingOperationsTest, ALongOperationCountsLessWhileOthersFinish) {
  store::PendingOperations pending;
  const auto long_read = pending.Begin();
  for (Duration time{}; time <= 16s; time += 1s) {
    pending.Begin().reset();
    EXPECT_EQ(pending.StalledFor(Instant() + time), time / 4);
  }
}

}  // namespace
}  // namespace decree::node
