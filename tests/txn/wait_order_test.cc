#include "kv/txn/wait_order.h"

#include "tests/txn/shard_fixture.h"

namespace decree::txn {
namespace {

class WaitOrderTest : public testing::Test {
 protected:
  WaitOrderTest() { locks_.Add(IntentOf(5, {PutOp("held"), GetOp("shared")})); }

  bool Prepares(const AccessSet& access) { return order_.Next(access, Age{9}, true).proceeds; }
  bool Runs(const AccessSet& access) { return order_.Next(access, Age{9}, false).proceeds; }

  LockTable locks_;
  WaitOrder order_{locks_, kStart};
  const AccessSet write_held_ = Writing("held");
  const AccessSet read_free_ = Reading("free");
  const AccessSet write_free_ = Writing("free");
};

TEST_F(WaitOrderTest, AnOlderRequestWoundsTheHolderAndWaits) {
  const WaitOrder::Verdict verdict = order_.Next(write_held_, Age{4}, true);
  EXPECT_FALSE(verdict.proceeds);
  ASSERT_EQ(verdict.wounded.size(), 1U);
  EXPECT_EQ(verdict.wounded[0].id, IdOf(5));
}

TEST_F(WaitOrderTest, ARequestBehindAnOverdueHolderReservesNothing) {
  WaitOrder order(locks_, kStart + AttemptOf(5).lifetime_ms + 1);
  const AccessSet scan{.ranges = {ScanRange{}}};
  EXPECT_FALSE(order.Next(scan, Age{8}, false).proceeds);
  EXPECT_TRUE(order.Next(write_free_, Age{9}, true).proceeds);
}

TEST_F(WaitOrderTest, AYoungerRequestOnlyWaits) {
  const WaitOrder::Verdict verdict = order_.Next(write_held_, Age{5, 1}, true);
  EXPECT_FALSE(verdict.proceeds);
  EXPECT_TRUE(verdict.wounded.empty());
}

TEST_F(WaitOrderTest, AnAttemptWoundsAnEarlierAttemptOfItsBatch) {
  EXPECT_EQ(order_.Next(write_held_, AttemptOf(5).age, true).wounded.size(), 1U);
}

TEST_F(WaitOrderTest, AWaitingWriteKeepsYoungerPreparesFromJoiningASharedLock) {
  const AccessSet read = Reading("shared");
  const AccessSet write = Writing("shared");
  EXPECT_TRUE(Prepares(read));
  EXPECT_FALSE(Runs(write));
  EXPECT_FALSE(Prepares(read));
  EXPECT_TRUE(Runs(read));
}

TEST_F(WaitOrderTest, AWaitingRequestReservesItsFreeKeysToo) {
  const AccessSet both{.keys = {{"held", true}, {"free", true}}};
  EXPECT_FALSE(Prepares(both));
  EXPECT_FALSE(Prepares(read_free_));
  EXPECT_TRUE(Runs(write_free_));
}

TEST_F(WaitOrderTest, PreparesOfOnePassShareAKeyOnlyToReadIt) {
  EXPECT_TRUE(Prepares(read_free_));
  EXPECT_TRUE(Prepares(read_free_));
  EXPECT_FALSE(Prepares(write_free_));
}

TEST_F(WaitOrderTest, APlainWriteThatProceedsReservesNothing) {
  EXPECT_TRUE(Runs(write_free_));
  EXPECT_TRUE(Prepares(write_free_));
}

TEST_F(WaitOrderTest, APrepareThatIsBeingReplicatedKeepsItsKeys) {
  order_.Reserve(write_free_);
  EXPECT_FALSE(Prepares(read_free_));
}

TEST_F(WaitOrderTest, AWaitingScanKeepsYoungerWritersOutOfItsRange) {
  const AccessSet scan{.ranges = {ScanRange{"h"}}};
  const AccessSet read_inside = Reading("h1");
  const AccessSet write_inside = Writing("h2");
  EXPECT_FALSE(Runs(scan));
  EXPECT_TRUE(Prepares(read_inside));
  EXPECT_FALSE(Prepares(write_inside));
  EXPECT_TRUE(Prepares(write_free_));
}

}  // namespace
}  // namespace decree::txn
