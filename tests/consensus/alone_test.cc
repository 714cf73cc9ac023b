// The last resort: one voter goes on without a majority that is lost for good.
#include "consensus/alone.h"

#include <gtest/gtest.h>

#include "tests/consensus/one_replica.h"

namespace decree::consensus::testing {
namespace {

// Its record is written, and the replica starts again over it.
LoneEpoch GoOnAlone(OneReplica& one) {
  one->Crash(9);  // all writes under way are on the disk
  const auto lone = SealAlone(one->self().id, one->disk().Recover());
  EXPECT_TRUE(lone);
  if (!lone) return {};
  one->disk().Write(lone->record);
  one->Start(one.now);
  one.Durable();
  one.Wait(1s);
  one.Durable();
  return *lone;
}

TEST(AloneTest, AVoterGoesOnWithAllThatItHadVotedFor) {
  OneReplica one;
  one.Get(2, one.AcceptOf(B(1, 1, 2), 0, 1, {Command("a"), Command("b"), Command("c")}, 1));
  one.Durable();
  ASSERT_EQ(one.replica().chosen(), Slot{1});
  const LoneEpoch lone = GoOnAlone(one);
  EXPECT_EQ(lone.taken, 2u) << "b and c may have been acknowledged";
  EXPECT_EQ(lone.last, Slot{3});
  EXPECT_EQ(lone.former.voters.size(), 3u);
  ASSERT_TRUE(one.replica().ReadyLeader());
  EXPECT_EQ(one.replica().config().epoch, Epoch{5}) << "beyond what the lost ones may have begun";
  EXPECT_EQ(one.replica().config().voters, std::vector{MemberOf(1)});
  EXPECT_EQ(one.replica().ChosenAt(Slot{3})->decree, Command("c"));
  EXPECT_EQ(one.replica().ChosenAt(Slot{4})->decree.kind, DecreeKind::kSeal);
}

TEST(AloneTest, ASealThatWasOnlyVotedForGivesWay) {
  OneReplica one(GenesisOf({1, 2, 3}));
  one.Get(2, one.AcceptOf(B(1, 1, 2), 0, 1, {AddLearnerOf(MoveId{7}, 4)}, 1));
  one.Get(2, one.AcceptOf(B(1, 1, 2), 0, 2, {SealOf(MoveId{7}, {2, 3, 4})}, 1));
  one.Durable();
  GoOnAlone(one);
  ASSERT_TRUE(one.replica().ReadyLeader());
  EXPECT_EQ(one.replica().config().voters, std::vector{MemberOf(1)});
  EXPECT_EQ(one.replica().config().ended_move, MoveId{7}) << "the move finds that it has ended";
}

TEST(AloneTest, ALearnerIsPreferredOnlyBeyondAVotersVotes) {
  const Standing voter{Epoch{2}, Slot{5}, Slot{8}, ReplicaId{1}};
  const auto is_preferred = [&](Epoch epoch, Slot chosen) {
    Recovered learner{.config = GenesisOf({1, 2, 3}), .applied = chosen};
    learner.config.epoch = epoch;
    learner.config.learners = {MemberOf(4)};
    return Furthest({voter, StandingOf(ReplicaId{4}, learner).value_or(voter)}) != voter;
  };
  EXPECT_FALSE(is_preferred(Epoch{2}, Slot{7}));
  EXPECT_FALSE(is_preferred(Epoch{2}, Slot{8}));
  EXPECT_TRUE(is_preferred(Epoch{2}, Slot{9}));
  EXPECT_TRUE(is_preferred(Epoch{3}, Slot{7}));
}

TEST(AloneTest, WhoIsNoMemberOrHasNobodyToGiveUpIsLeftAlone) {
  Recovered learner;
  learner.config = GenesisOf({1, 2, 3});
  learner.config.learners = {MemberOf(4)};
  EXPECT_TRUE(SealAlone(ReplicaId{4}, learner));
  EXPECT_FALSE(SealAlone(ReplicaId{5}, learner));
  Recovered sole;
  sole.config = GenesisOf({1});
  EXPECT_FALSE(SealAlone(ReplicaId{1}, sole));
  EXPECT_FALSE(SealAlone(ReplicaId{1}, Recovered{})) << "a shell knows no members";
}

}  // namespace
}  // namespace decree::consensus::testing
