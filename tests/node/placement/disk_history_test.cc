#include "server/node/placement/disk_history.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

TEST(DiskHistoryTest, RemembersExactlyTheStampsOfItsOwnRuns) {
  const DiskRuns runs = {{4, 40, 7}, {5, 50, 2}};
  EXPECT_TRUE(Remembers(runs, {4, 40, 7}));
  EXPECT_TRUE(Remembers(runs, {5, 50, 0}));
  EXPECT_TRUE(Remembers(runs, {3, 99, 99})) << "too old to tell";
  EXPECT_FALSE(Remembers(runs, {4, 40, 8}));
  EXPECT_FALSE(Remembers(runs, {5, 51, 0}));
  EXPECT_FALSE(Remembers(runs, {6, 60, 0}));
  EXPECT_FALSE(Remembers({}, {1, 10, 0}));
}

TEST(DiskHistoryTest, ManyRestartsKeepTheRecordSmallAndForgetNothing) {
  DiskRuns runs;
  BeginRun(runs, 1);
  const DiskStamp first = runs.back();
  for (std::uint64_t token = 2; token < 1000; ++token) {
    BeginRun(runs, token);
    ASSERT_TRUE(Remembers(runs, first));
  }
  EXPECT_LT(runs.size(), 100u);
}

TEST(DiskHistoryTest, DiscardedEvidenceCoversStampsThatWereNotHeardYet) {
  DiskRuns runs = {{4, 40, 7}};
  DiscardEvidence(runs, {6, 60, 0}, 1);
  EXPECT_TRUE(Remembers(runs, {900, 9, 9}));
}

TEST(DiskHistoryTest, OnlyTheStaleVotersThatAQuorumNeedsResume) {
  const auto place = [](std::uint32_t id, bool voter) {
    return ReplicaPlace{ReplicaId{id}, NodeId{id}, Incarnation{id}, voter};
  };
  const auto stale = [](std::uint64_t id, bool missing) {
    return StaleReplica{{ShardId{0}, ReplicaId{id}}, missing};
  };
  const ShardEntry three{Epoch{2}, {place(1, true), place(2, true), place(3, true)}};
  EXPECT_FALSE(MustResume(three, ReplicaId{1}, {stale(1, false)}));
  EXPECT_TRUE(MustResume(three, ReplicaId{1}, {stale(1, false), stale(2, false)}));
  EXPECT_FALSE(MustResume(three, ReplicaId{2}, {stale(1, false), stale(2, false)}));
  EXPECT_TRUE(MustResume(three, ReplicaId{2}, {stale(1, true), stale(2, false)}));
  const ShardEntry sole{Epoch{1}, {place(1, true), place(2, false)}};
  EXPECT_TRUE(MustResume(sole, ReplicaId{1}, {}));
  EXPECT_FALSE(MustResume(sole, ReplicaId{2}, {stale(1, false)}));
}

}  // namespace
}  // namespace decree::node
