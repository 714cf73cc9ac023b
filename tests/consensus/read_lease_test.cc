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
  cluster_.Advance(2 * Options{}.heartbeat);
  EXPECT_TRUE(Holds(3));
}

// Leader leases are off, as they are by default.
class ClientLeaseTest : public ::testing::Test {
 protected:
  ClientLeaseTest() { cluster_.Elect(1); }
  Replica& leader() { return cluster_[1].replica(); }
  LeaseRequest Request() {
    const LeaseRequest request = leader().RequestLease(cluster_.now());
    cluster_[1].TakeOutput(cluster_.now());
    cluster_.Settle();
    return request;
  }
  LeaseVerdict DecideAfter(Duration time, const LeaseRequest& request) {
    cluster_.Advance(time);
    return leader().DecideLease(cluster_.now(), request);
  }

  ManualCluster cluster_{GenesisOf({1, 2, 3}), {.leases = false, .grants_read_leases = true}};
};

TEST_F(ClientLeaseTest, EachGrantWaitsForAHeartbeatAfterItsRequest) {
  for (int i = 0; i < 3; ++i) {
    const LeaseRequest request = Request();
    EXPECT_EQ(leader().DecideLease(cluster_.now(), request), LeaseVerdict::kPending);
    EXPECT_EQ(DecideAfter(Options{}.heartbeat, request), LeaseVerdict::kGranted);
  }
  EXPECT_FALSE(leader().LeaseUntil());
}

TEST_F(ClientLeaseTest, ALeaderWithoutAQuorumGrantsNone) {
  cluster_.Crash(2);
  cluster_.Crash(3);
  const LeaseRequest request = Request();
  EXPECT_EQ(DecideAfter(2 * Options{}.heartbeat, request), LeaseVerdict::kPending);
  EXPECT_EQ(DecideAfter(Options{}.lease, request), LeaseVerdict::kRefused);
}

TEST_F(ClientLeaseTest, ATransferStopsGrantsAndWaitsForTheirEnd) {
  ASSERT_EQ(DecideAfter(Options{}.heartbeat, Request()), LeaseVerdict::kGranted);
  cluster_[1].Transfer(cluster_.now(), ReplicaId{2});
  EXPECT_EQ(DecideAfter(Options{}.heartbeat, Request()), LeaseVerdict::kRefused);
  EXPECT_FALSE(cluster_[2].replica().ReadyLeader());
  leader().OnClientLeasesEnded(cluster_.now());
  cluster_[1].TakeOutput(cluster_.now());
  cluster_.Settle();
  EXPECT_TRUE(cluster_[2].replica().ReadyLeader());
}

}  // namespace
}  // namespace decree::consensus::testing
