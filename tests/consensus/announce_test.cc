// How followers hear of what is chosen when nothing more is proposed.
#include <gtest/gtest.h>

#include "tests/consensus/one_replica.h"

namespace decree::consensus::testing {
namespace {

constexpr Duration kAfter = 10ms;
const Ballot kLeaderBallot = B(1, 1, 1);

class AnnounceTest : public ::testing::Test {
 protected:
  AnnounceTest() {
    r.Lead();
    Choose(1);
    r.Wait(50ms);  // a heartbeat, so that the next is far off
    r.Forget();
  }
  void Choose(std::uint64_t slot) {
    r.Get(2, Accepted{kLeaderBallot, kLeaderBallot, Slot{slot}, Slot{slot}});
    r.Durable();
    ASSERT_EQ(r.replica().chosen(), Slot{slot});
  }
  OneReplica r{GenesisOf({1, 2, 3}), {.announce_after = kAfter}};
};

TEST_F(AnnounceTest, OfACommandOnceNoneFollowedForAMoment) {
  r->Propose(r.now, Command("a"));
  Choose(2);
  EXPECT_FALSE(r.Last<Heartbeat>()) << "the next Accept may tell";
  EXPECT_LE(r->wake_at, r.now + kAfter) << "nothing else would wake it in time";
  r.Wait(kAfter);
  ASSERT_TRUE(r.Last<Heartbeat>());
  EXPECT_EQ(r.Last<Heartbeat>()->chosen, Slot{2});
  EXPECT_EQ(r.Last<Heartbeat>()->round, 0u) << "it wants no answer";
  r.Forget();
  r.Wait(kAfter);
  EXPECT_FALSE(r.Last<Heartbeat>()) << "once is enough";
}

TEST_F(AnnounceTest, TheNextAcceptTellsInstead) {
  r->Propose(r.now, Command("a"));
  Choose(2);
  r->Propose(r.now, Command("b"));
  ASSERT_TRUE(r.Last<Accept>());
  EXPECT_EQ(r.Last<Accept>()->chosen, Slot{2});
  r.Wait(kAfter);
  EXPECT_FALSE(r.Last<Heartbeat>());
}

TEST_F(AnnounceTest, OfMembersAtOnce) {
  r->Propose(r.now, AddLearnerOf(MoveId{1}, 4));
  Choose(2);
  ASSERT_TRUE(r.Last<Heartbeat>());
  EXPECT_EQ(r.Last<Heartbeat>()->chosen, Slot{2});
}

}  // namespace
}  // namespace decree::consensus::testing
