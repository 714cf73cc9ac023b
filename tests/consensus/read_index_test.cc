#include <gtest/gtest.h>

#include "tests/consensus/one_replica.h"

namespace decree::consensus::testing {
namespace {

// Replica 1 follows replica 2. It has voted for slots 1 and 2, and knows neither to be chosen.
class ReadIndexTest : public ::testing::Test {
 protected:
  ReadIndexTest() {
    follower_.Get(2, follower_.AcceptOf(ballot_, 0, 1, {Decree{}, Command("a")}));
    follower_.Durable();
  }
  ReadIndexRequest Ask(ReadId id) {
    follower_.Forget();
    follower_->ReadByIndex(follower_.now, id);
    return follower_.Last<ReadIndexRequest>().value();
  }

  const Ballot ballot_ = B(1, 1, 2);
  OneReplica follower_;
};

TEST_F(ReadIndexTest, TheReplyAlsoSaysWhatIsChosen) {
  const ReadIndexRequest request = Ask(7);
  EXPECT_EQ(request.ballot, ballot_);
  EXPECT_TRUE(follower_->reads.empty());
  follower_.Get(2, ReadIndexReply{request, Slot{2}});
  ASSERT_EQ(follower_->reads.size(), 1U);
  EXPECT_TRUE(follower_->reads[0].ok);
  EXPECT_EQ(follower_.replica().applied(), Slot{2});
}

TEST_F(ReadIndexTest, AReplyConfirmsOnlyItsOwnRead) {
  const ReadIndexRequest first = Ask(7);
  Ask(8);
  follower_.Get(2, ReadIndexReply{first, Slot{2}});
  follower_.Get(2, ReadIndexReply{first, Slot{2}});
  ASSERT_EQ(follower_->reads.size(), 1U);
  EXPECT_EQ(follower_->reads[0].id, 7U);
}

TEST_F(ReadIndexTest, AReplyFromBeforeARestartConfirmsNothing) {
  const ReadIndexRequest old = Ask(7);
  follower_.Restart();
  ASSERT_EQ(Ask(8).number, old.number);
  follower_.Get(2, ReadIndexReply{old, Slot{1}});
  EXPECT_TRUE(follower_->reads.empty());
}

TEST_F(ReadIndexTest, AReadFailsIfItIsRefusedOrLacksASlotOrGetsNoReply) {
  follower_.Get(2, ReadIndexReply{Ask(7), std::nullopt});
  Ask(8);
  follower_.Get(2, ReadIndexReply{Ask(9), Slot{3}});
  EXPECT_EQ(follower_->reads.size(), 2U);
  follower_.Wait(Options{}.election_min);
  ASSERT_EQ(follower_->reads.size(), 3U);
  EXPECT_EQ(std::ranges::count(follower_->reads, true, &ReadReady::ok), 0);
}

TEST_F(ReadIndexTest, AReadDoesNotWaitForALeaderThatWasReplaced) {
  Ask(7);
  follower_.Get(3, Heartbeat{B(1, 2, 3), {}, 0});
  ASSERT_EQ(follower_->reads.size(), 1U);
  EXPECT_FALSE(follower_->reads[0].ok);
}

TEST_F(ReadIndexTest, AFollowerThatLagsAsksNoMoreUntilItHasCaughtUp) {
  follower_.Get(2, ReadIndexReply{Ask(7), Slot{3}});
  EXPECT_EQ(follower_.replica().ReadIndexSource(), nullptr);
  follower_.Get(2, follower_.AcceptOf(ballot_, 0, 3, {Command("b")}, 3));
  EXPECT_NE(follower_.replica().ReadIndexSource(), nullptr);
}

TEST_F(ReadIndexTest, AReadDoesNotWaitForASlowApply) {
  follower_->apply_at_once = false;
  follower_.Get(2, ReadIndexReply{Ask(7), Slot{2}});
  EXPECT_TRUE(follower_->reads.empty());
  follower_.Wait(Options{}.heartbeat / 5);
  ASSERT_EQ(follower_->reads.size(), 1U);
  EXPECT_FALSE(follower_->reads[0].ok);
}

TEST(ReadIndexLeaderTest, AnswersOnlyForItsBallotAndAfterItsBarrier) {
  const Ballot ballot = B(1, 1, 1);
  OneReplica leader;
  const auto index_for = [&leader](std::uint64_t from, const Ballot& promised) {
    leader.Get(from, ReadIndexRequest{promised, 1, 1});
    return leader.Last<ReadIndexReply>().value().index;
  };
  leader.Lead();
  EXPECT_EQ(index_for(2, ballot), std::nullopt);
  leader.Get(2, Accepted{ballot, ballot, Slot{1}, {}});
  EXPECT_EQ(index_for(2, ballot), Slot{1});
  EXPECT_EQ(index_for(2, B(1, 2, 3)), std::nullopt);
  EXPECT_EQ(index_for(4, ballot), std::nullopt) << "it is no voter";
  leader.Get(3, Heartbeat{B(1, 2, 3), {}, 0});
  EXPECT_EQ(index_for(2, ballot), std::nullopt);
}

TEST(ReadIndexLeaderTest, OneFollowerOfFiveIsNotEnough) {
  OneReplica follower(GenesisOf({1, 2, 3, 4, 5}));
  follower.Get(2, Heartbeat{B(1, 1, 2), {}, 0});
  follower->ReadByIndex(follower.now, 7);
  EXPECT_FALSE(follower.Last<ReadIndexRequest>());
  ASSERT_EQ(follower->reads.size(), 1U);
  EXPECT_FALSE(follower->reads[0].ok);
}

}  // namespace
}  // namespace decree::consensus::testing
