// The Split decree: its gate, its two successors, and unsafe recovery around it.
#include "consensus/split.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "consensus/alone.h"
#include "consensus/membership.h"
#include "tests/consensus/one_replica.h"

namespace decree::consensus::testing {
namespace {

constexpr MoveId kSplitMove{7};
constexpr ShardId kParent{0};
constexpr ShardId kChild{1};

// Twin 4 is on the node of replica 1, and so on.
std::vector<Member> Twins() {
  return {{{4}, MemberOf(1).node}, {{5}, MemberOf(2).node}, {{6}, MemberOf(3).node}};
}

Decree TheSplit() { return MakeSplit(kSplitMove, {}, Twins(), {}); }

Config WithTwins() {
  Config config = GenesisOf({1, 2, 3});
  config.learners = Twins();
  config.open_move = kSplitMove;
  return config;
}

Recovered StoredUnder(ShardId shard) {
  Recovered recovered;
  recovered.config = WithTwins();
  recovered.shard = shard;
  return recovered;
}

Replica AfterRecovery(ReplicaId self, ShardId shard, const std::vector<ShardRange>& divided) {
  Recovered recovered = StoredUnder(shard);
  const LoneEpoch lone = SealAlone(self, recovered, {}, divided).value_or(LoneEpoch{});
  recovered.chosen = lone.record.chosen;
  recovered.watermark = lone.record.watermark;
  return {self, std::move(recovered), {}, 1, {}};
}

TEST(SplitTest, BothHalvesEnterTheNextEpochAtTheNextSlot) {
  const Config parent = Advance(WithTwins(), Slot{9}, TheSplit(), kParent);
  const Config child = Advance(WithTwins(), Slot{9}, TheSplit(), kChild);
  EXPECT_EQ(parent.voters, WithTwins().voters);
  EXPECT_EQ(child.voters, Twins());
  for (const Config& half : {parent, child}) {
    EXPECT_EQ(half.epoch, Epoch{2});
    EXPECT_EQ(half.start, Slot{10});
    EXPECT_EQ(half.ended_move, kSplitMove);
    EXPECT_TRUE(half.learners.empty());
  }
}

TEST(SplitTest, ARollbackRemovesAllTwinsAndVoidsTheSplit) {
  Decree remove = RemoveLearnerOf(kSplitMove, 0);
  remove.next_learners = Twins();
  const Config removed = Advance(WithTwins(), Slot{9}, remove);
  EXPECT_TRUE(removed.learners.empty());
  EXPECT_EQ(Advance(removed, Slot{10}, TheSplit(), kChild), removed);
}

TEST(SplitTest, WaitsUntilMostTwinsAndTheLocalOneHoldEverySlot) {
  for (const auto& [holders, proposed] : std::vector<std::pair<std::vector<int>, bool>>{
           {{}, false}, {{0}, false}, {{1, 2}, false}, {{0, 2}, true}}) {
    OneReplica one(WithTwins());
    one.Lead();
    one.Get(2, Accepted{.ballot = B(1, 1, 1), .promised = B(1, 1, 1), .voted = Slot{1}});
    one.Durable();
    ASSERT_TRUE(one.replica().ReadyLeader());
    for (const int twin : holders) {
      HeartbeatReply reply;
      reply.ballot = B(1, 1, 1);
      reply.chosen = one.replica().chosen();
      one->Receive(one.now, Twins().at(static_cast<std::size_t>(twin)), reply);
    }
    EXPECT_EQ(static_cast<bool>(one->Propose(one.now, TheSplit()).slot), proposed);
  }
}

TEST(SplitTest, ATwinDiscardsWhatFollowsTheSplitInItsParentsLog) {
  Replica twin({5}, StoredUnder(kChild), {}, 1, {});
  Decree start;
  start.kind = DecreeKind::kEpochStart;
  twin.Receive({}, MemberOf(1),
               Learned{{}, Slot{4}, Slot{1}, {Command("a"), TheSplit(), start, Command("b")}});
  EXPECT_EQ(twin.chosen(), Slot{2});
  EXPECT_EQ(twin.range(), ShardRange{}.Upper());
  EXPECT_TRUE(twin.config().IsVoter({5}));
}

TEST(SplitTest, ARecoveredReplicaRepeatsTheSplitsThatItMissed) {
  const ShardRange whole;
  const Replica parent = AfterRecovery({1}, kParent, {whole, whole.Lower()});
  EXPECT_EQ(parent.range(), whole.Lower().Lower());
  EXPECT_EQ(parent.config().voters, std::vector{MemberOf(1)});
  const Replica twin = AfterRecovery({4}, kChild, {whole});
  EXPECT_EQ(twin.range(), whole.Upper());
  EXPECT_EQ(twin.config().voters, std::vector{Twins().front()});
}

TEST(SplitTest, ATwinIsNotRecoveredUnlessItsSplitIsKnown) {
  EXPECT_FALSE(SealAlone({4}, StoredUnder(kChild), {}, {}, true));
  const Replica parent = AfterRecovery({1}, kParent, {});
  EXPECT_EQ(parent.range(), ShardRange{});
  EXPECT_TRUE(parent.config().learners.empty());
}

}  // namespace
}  // namespace decree::consensus::testing
