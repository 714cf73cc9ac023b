#include "tests/node/txn/locking_fixture.h"

namespace decree::node {
namespace {

using LockQueueTest = LockingFixture;

BatchOp IntendedPut(const char* key) { return {BatchOpKind::kPut, key, "new", {}, 0}; }

TEST_F(LockQueueTest, AReadWaitsForAnExclusiveLockAndSeesTheCommit) {
  const txn::Attempt attempt = AttemptOf(1);
  const txn::LogPosition position = Lock(attempt, IntendedPut("k"));
  const Pending get = StartGet("k");
  const Pending stale = StartGet("k", Consistency::kStale);
  const Pending other = StartGet("other");
  Pass(100ms);
  EXPECT_FALSE(get->has_value());
  EXPECT_EQ(ValueOf(stale->value()), "old");
  EXPECT_EQ(other->value().code, Errc::kNotFound);
  Resolve(attempt, position);
  EXPECT_EQ(ValueOf(get->value()), "new");
}

TEST_F(LockQueueTest, ASharedLockHoldsWritesButNoReads) {
  const txn::Attempt attempt = AttemptOf(1);
  Lock(attempt, {BatchOpKind::kGet, "k", {}, {}, 0});
  const Pending put = StartWrite({.key = "k", .value = "plain"});
  Pass(100ms);
  EXPECT_FALSE(put->has_value());
  EXPECT_EQ(ValueOf(cluster_.Get("k")), "old");
  Resolve(attempt, std::nullopt);
  EXPECT_EQ(Verdict(put->value()).code, Errc::kOk);
}

TEST_F(LockQueueTest, AScanWaitsForAnInsertInItsRangeOnly) {
  const txn::Attempt attempt = AttemptOf(1);
  const txn::LogPosition position = Lock(attempt, IntendedPut("p/1"));
  const Pending inside = NewPending();
  const Pending outside = NewPending();
  Leader().reads().Scan(ScanRequest{.prefix = "p/"}, ReplyTo(inside));
  Leader().reads().Scan(ScanRequest{.prefix = "k"}, ReplyTo(outside));
  Pass(100ms);
  EXPECT_FALSE(inside->has_value());
  EXPECT_TRUE(outside->has_value());
  Resolve(attempt, position);
  EXPECT_EQ(Decode<ScanResult>(inside->value().body).value().rows.size(), 1U);
}

TEST_F(LockQueueTest, AWriteThatMeetsALockAtApplyIsProposedAgain) {
  const txn::Attempt attempt = AttemptOf(1);
  const Pending prepare = StartWrite(PrepareOf(attempt, IntendedPut("k")));
  const Pending put = StartWrite({.key = "k", .value = "plain"});
  Pass(100ms);
  EXPECT_FALSE(put->has_value());
  Resolve(attempt, Decode<txn::LogPosition>(Verdict(prepare->value()).detail).value());
  EXPECT_EQ(Verdict(put->value()).code, Errc::kOk);
  EXPECT_EQ(ValueOf(cluster_.Get("k")), "plain");
}

TEST_F(LockQueueTest, TheOldestPrepareGetsAReleasedLock) {
  const txn::Attempt holder = AttemptOf(1, 3000);
  Lock(holder, IntendedPut("k"));
  const Pending younger = StartWrite(PrepareOf(AttemptOf(2, 1000), IntendedPut("k")));
  const Pending older = StartWrite(PrepareOf(AttemptOf(3, 2000), IntendedPut("k")));
  Resolve(holder, std::nullopt);
  EXPECT_TRUE(older->has_value());
  EXPECT_FALSE(younger->has_value());
}

TEST_F(LockQueueTest, AWaitingWriteBlocksYoungerSharedLocks) {
  const BatchOp get{BatchOpKind::kGet, "k", {}, {}, 0};
  const txn::Attempt holder = AttemptOf(1);
  Lock(holder, get);
  StartWrite({.key = "k", .value = "plain"});
  const Pending younger = StartWrite(PrepareOf(AttemptOf(2, -1000), get));
  Pass(100ms);
  EXPECT_FALSE(younger->has_value());
  Resolve(holder, std::nullopt);
  EXPECT_EQ(Verdict(younger->value()).values.at(0), "plain");
}

TEST_F(LockQueueTest, OnlyAYoungerHolderIsWounded) {
  Lock(AttemptOf(1, 1000), IntendedPut("older"));
  Lock(AttemptOf(2, -1000), IntendedPut("younger"));
  StartGet("older");
  StartGet("younger");
  Pass(100ms);
  ASSERT_EQ(Calls().size(), 1U);
  EXPECT_EQ(StepIn<txn::Query>(Calls()[0]).id.low, 2U);
}

TEST_F(LockQueueTest, ALongWaitIsRefusedAndNotApplied) {
  const txn::Attempt attempt = AttemptOf(1);
  Lock(attempt, IntendedPut("k"));
  const Pending put = StartWrite({.key = "k", .value = "plain"});
  Pass(600ms);
  EXPECT_EQ(put->value().code, Errc::kBusy);
  Resolve(attempt, std::nullopt);
  EXPECT_EQ(ValueOf(cluster_.Get("k")), "old");
}

TEST_F(LockQueueTest, AWriteGoesBeforeAnOlderPrepareWhenItsKeyIsReleased) {
  const txn::Attempt holder = AttemptOf(1, 3000);
  Lock(holder, IntendedPut("k"));
  StartWrite(PrepareOf(AttemptOf(2, 2000), IntendedPut("k")));
  const Pending put = StartWrite({.key = "k", .value = "plain"});
  Resolve(holder, std::nullopt);
  EXPECT_EQ(Verdict(put->value()).code, Errc::kOk);
}

TEST_F(LockQueueTest, ARetryKeepsTheAgeOfItsRefusedAttempt) {
  const BatchOp get{BatchOpKind::kGet, "k", {}, {}, 0};
  Lock(AttemptOf(1), get);
  const Command put{.key = "k", .value = "plain"};
  EXPECT_EQ(cluster_.Write(put).code, Errc::kBusy);
  StartWrite(put);
  const Pending between = StartWrite(PrepareOf(AttemptOf(2, 100), get));
  Pass(100ms);
  EXPECT_FALSE(between->has_value());
}

TEST_F(LockQueueTest, AWaitEndsBeforeItsSendersTimeout) {
  Lock(AttemptOf(1), IntendedPut("k"));
  const Pending put = NewPending();
  PendingWrite write{EncodedCommand(Command{.key = "k"}), {}};
  write.reply.callback = ReplyTo(put);
  write.reply.arrived = cluster_.executor().Now();
  write.reply.timeout = 100ms;
  Leader().Write(std::move(write));
  Pass(99ms);
  EXPECT_EQ(put->value().code, Errc::kBusy);
}

TEST_F(LockQueueTest, AReadsWaitEndsBeforeItsSendersTimeout) {
  Lock(AttemptOf(1), IntendedPut("k"));
  const Pending get = NewPending();
  Leader().reads().Read({.key = "k"}, ReplyTo(get), 100ms);
  Pass(99ms);
  EXPECT_EQ(get->value().code, Errc::kBusy);
}

TEST_F(LockQueueTest, AScanBehindAnOverdueLockDoesNotStopOtherPrepares) {
  Lock(AttemptOf(1), IntendedPut("k"));
  Pass(1100ms);
  Leader().reads().Scan(ScanRequest{}, ReplyTo(NewPending()));
  Pass(5ms);
  const Pending other = StartWrite(PrepareOf(AttemptOf(2, -1000), IntendedPut("other")));
  Pass(5ms);
  EXPECT_TRUE(other->has_value());
}

TEST_F(LockQueueTest, AFenceEndsWithoutAnotherWrite) {
  Verdict(cluster_.Write(txn::FenceCommand({1, 1000})));
  EXPECT_TRUE(Leader().pinner().IsFenced());
  Pass(1100ms);
  EXPECT_FALSE(Leader().pinner().IsFenced());
}

TEST_F(LockQueueTest, WaitersAreRedirectedAndTheNextLeaderHasTheLock) {
  Lock(AttemptOf(1), IntendedPut("k"));
  const Pending get = StartGet("k");
  Pass(5ms);
  Leader().host().GiveUpLeadership();
  Pass(100ms);
  EXPECT_EQ(get->value().code, Errc::kNotLeader);
  EXPECT_TRUE(State().locks().IsLocked("k"));
}

}  // namespace
}  // namespace decree::node
