// What read leases cost, and when they begin and end. tests/model checks their
// safety.
#include <gtest/gtest.h>

#include "tests/consensus/manual_cluster.h"

namespace decree::consensus::testing {
namespace {

// Replica 1 leads, 3 holds a read lease, and 4 is a learner.
class ReadLeaseTest : public ::testing::Test {
 protected:
  explicit ReadLeaseTest(const Config& genesis = GenesisOf({1, 2, 3}, {4}))
      : cluster_(genesis, {.grants_read_leases = true}) {
    cluster_.Elect(1);
    Want(3, true);
    cluster_.Advance(100ms);
    EXPECT_TRUE(Holds(3));
  }
  void Want(std::uint64_t id, bool wanted) {
    cluster_[id].replica().WantReadLease(cluster_.now(), wanted);
    cluster_[id].TakeOutput(cluster_.now());
    cluster_.Settle();
  }
  bool Holds(std::uint64_t id) { return cluster_[id].replica().ReadLeaseUntil() > cluster_.now(); }
  bool IsChosen(Slot slot) { return slot && cluster_[1].replica().chosen() >= slot; }

  ManualCluster cluster_;
};

TEST_F(ReadLeaseTest, OnlyAVoterThatAsksHoldsOneAndItHasNoGaps) {
  Want(4, true);
  for (int i = 0; i < 100; ++i) {
    cluster_.Advance(7ms);
    ASSERT_TRUE(IsChosen(cluster_.Put(1, "a")));
    ASSERT_TRUE(Holds(3));
    ASSERT_FALSE(Holds(2) || Holds(4));
  }
}

TEST_F(ReadLeaseTest, ADeadHolderDelaysWritesOnceAndForOneLease) {
  cluster_.Crash(3);
  const Slot slot = cluster_.Put(1, "a");
  EXPECT_FALSE(IsChosen(slot));
  cluster_.Advance(Options{}.lease);
  EXPECT_TRUE(IsChosen(slot));
  EXPECT_TRUE(IsChosen(cluster_.Put(1, "b")));
}

TEST_F(ReadLeaseTest, AReleaseFreesWaitingWritesAtOnce) {
  cluster_.frozen_disks = {3};
  const Slot slot = cluster_.Put(1, "a");
  EXPECT_FALSE(IsChosen(slot));
  Want(3, false);
  EXPECT_FALSE(Holds(3));
  EXPECT_TRUE(IsChosen(slot));
}

TEST_F(ReadLeaseTest, ATransferDoesNotWaitForTheExpiry) {
  cluster_[1].Transfer(cluster_.now(), ReplicaId{2});
  cluster_.Settle();
  EXPECT_TRUE(cluster_[2].replica().ReadyLeader());
  cluster_.Advance(100ms);
  EXPECT_TRUE(Holds(3));
}

TEST_F(ReadLeaseTest, ATransferOutwaitsADeadHolder) {
  cluster_.Crash(3);
  cluster_[1].Transfer(cluster_.now(), ReplicaId{2});
  cluster_.Settle();
  EXPECT_FALSE(cluster_[2].replica().ReadyLeader());
  cluster_.Advance(Options{}.lease);
  EXPECT_TRUE(cluster_[2].replica().ReadyLeader());
}

TEST_F(ReadLeaseTest, ASealDoesNotWaitForTheExpiry) {
  cluster_.Snapshot(1, 4);
  cluster_.Advance(100ms);
  ASSERT_EQ(cluster_.Propose(1, SealOf(MoveId{1}, {1, 2, 4})).code, ProposeCode::kProposed);
  cluster_.Settle();
  EXPECT_FALSE(Holds(3));
  EXPECT_TRUE(IsChosen(cluster_.Put(1, "a")));
}

class ReadLeaseSleepTest : public ReadLeaseTest {
 protected:
  ReadLeaseSleepTest() : ReadLeaseTest(GenesisOf({1, 2, 3})) {}
};

TEST_F(ReadLeaseSleepTest, AShardSleepsOnlyWhileNoLeaseIsWanted) {
  cluster_.Advance(11s);
  EXPECT_TRUE(Holds(3));
  Want(3, false);
  cluster_.Advance(11s);
  EXPECT_EQ(cluster_[1].wake_at, kNever);
  Want(3, true);
  EXPECT_TRUE(Holds(3));
}

}  // namespace
}  // namespace decree::consensus::testing
