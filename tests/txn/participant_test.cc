#include "kv/txn/participant.h"

#include "tests/txn/shard_fixture.h"

namespace decree::txn {
namespace {

class ParticipantTest : public ShardTest {
 protected:
  FenceState SetFence(std::uint64_t id, std::uint64_t duration_ms) {
    return Decode<FenceState>(Do(FenceCommand({id, duration_ms})).detail).value();
  }
};

TEST_F(ParticipantTest, APrepareAnswersItsReadsAndPositionAndWritesNoKey) {
  Do(PutCommand("n", "1"));
  const CommandResult prepared = Do(PrepareOf(1, {AddOp("n", "2"), GetOp("n"), PutOp("k")}));
  EXPECT_THAT(prepared.values, ElementsAre("3", "1", ""));
  EXPECT_EQ(Decode<LogPosition>(prepared.detail).value(), (LogPosition{Epoch{1}, facts().applied}));
  EXPECT_EQ(ValueOf("n"), "1");
  EXPECT_FALSE(Has("k"));
}

TEST_F(ParticipantTest, ARepeatedPrepareGetsTheFirstAnswer) {
  const CommandResult first = Do(PrepareOf(1, {AddOp("n")}));
  EXPECT_EQ(Encode(Do(PrepareOf(1, {AddOp("n")}))), Encode(first));
  EXPECT_EQ(state().locks().intents().size(), 1U);
}

TEST_F(ParticipantTest, APrepareTakesAllItsLocksOrNone) {
  Do(PrepareOf(1, {GetOp("b")}));
  EXPECT_EQ(Do(PrepareOf(2, {PutOp("a"), PutOp("b")})).code, Errc::kLocked);
  EXPECT_FALSE(state().locks().IsLocked("a"));
  EXPECT_EQ(Do(PrepareOf(3, {PutOp("a"), GetOp("b")})).code, Errc::kOk);
}

TEST_F(ParticipantTest, AFalseConditionNamesItsPositionInTheWholeBatchAndLocksNothing) {
  const CommandResult result =
      Do(StepCommand(Prepare{AttemptOf(1), {2, 5}, kKeepMs}, {PutOp("a"), PresentOp("b")}));
  EXPECT_EQ(result.code, Errc::kPreconditionFailed);
  EXPECT_EQ(result.ops.size(), 5U);
  EXPECT_THAT(result.detail, HasSubstr("operation 5"));
  EXPECT_TRUE(state().empty());
}

TEST_F(ParticipantTest, VersionsAndExpiriesAreAssignedAtTheCommit) {
  const CommandResult prepared = Do(PrepareOf(1, {PutOp("k", "v", 100)}));
  PassTime(40);
  const std::uint64_t between = Do(PutCommand("other", "v")).version;
  const BatchOpResult written = Do(CommitOf(1, prepared)).ops.at(0);
  EXPECT_EQ(written.version, between + 1);
  EXPECT_EQ(written.expires_at_ms, kStart + 140);
  EXPECT_EQ(ValueOf("k"), "v");
  EXPECT_TRUE(state().empty());
}

TEST_F(ParticipantTest, AnAbortLeavesNothingAndALaterCommitFindsNothing) {
  const CommandResult prepared = Do(PrepareOf(1, {PutOp("k")}));
  EXPECT_EQ(Do(AbortOf(1)).code, Errc::kOk);
  EXPECT_TRUE(state().empty());
  EXPECT_EQ(Do(CommitOf(1, prepared)).code, Errc::kNotFound);
  EXPECT_FALSE(Has("k"));
}

TEST_F(ParticipantTest, ARepeatedCommitGetsTheResultsForAsLongAsTheyAreKept) {
  const Command commit = CommitOf(1, Do(PrepareOf(1, {AddOp("n")})));
  const CommandResult first = Do(commit);
  PassTime(kKeepMs - 1);
  EXPECT_EQ(Encode(Do(commit)), Encode(first));
  PassTime(4001);  // the expiry is rounded up
  EXPECT_EQ(Do(commit).code, Errc::kNotFound);
  EXPECT_EQ(ValueOf("n"), "1");
  EXPECT_EQ(RowsWith("i"), 0U);
}

TEST_F(ParticipantTest, TheIntentOfALateDuplicateIsDroppedByTheCommit) {
  const Command commit = CommitOf(1, Do(PrepareOf(1, {AddOp("n")})));
  const CommandResult first = Do(commit);
  ASSERT_EQ(Do(PrepareOf(1, {AddOp("n")})).code, Errc::kOk);
  EXPECT_EQ(Encode(Do(commit)), Encode(first));
  EXPECT_EQ(ValueOf("n"), "1");
  EXPECT_TRUE(state().empty());
}

TEST_F(ParticipantTest, ALockIsNeverReleasedByTimeAlone) {
  Do(PrepareOf(1, {PutOp("k")}));
  PassTime(kMaxTtlMs);
  EXPECT_EQ(Do(PutCommand("k", "v")).code, Errc::kLocked);
}

TEST_F(ParticipantTest, ALockedKeyGrantsNoNewLockOnceOverdueAndExpiresAtItsRelease) {
  Do(PutCommand("k", "v", 10));
  Do(PrepareOf(1, {PresentOp("k")}));
  PassTime(10);
  EXPECT_EQ(RowsWith("d"), 1U);
  EXPECT_EQ(Do(PrepareOf(2, {GetOp("k")})).code, Errc::kLocked);
  Do(AbortOf(1));
  PassTime(0);
  EXPECT_EQ(RowsWith("d") + RowsWith("e") + facts().keys, 0U);
}

TEST_F(ParticipantTest, ATouchThatWasPreparedInTimeRenewsAnOverdueKey) {
  Do(PutCommand("k", "v", 10));
  const CommandResult prepared = Do(PrepareOf(1, {TouchOp("k", 100)}));
  PassTime(50);
  Do(CommitOf(1, prepared));
  EXPECT_EQ(Read("k").value().expires_at_ms, kStart + 150);
  EXPECT_EQ(facts().keys, 1U);
}

TEST_F(ParticipantTest, APreparePurgesItsExpiredKeysOnce) {
  Do(PutCommand("n", "41", 10));
  time_ms() += 10;
  const CommandBatch batch{time_ms(), {PrepareOf(1, {GetOp("n"), AddOp("n")})}};
  consensus::ChosenDecree chosen = store::BatchDecree(facts().applied.Next(), 0, {});
  chosen.decree.payload =
      std::make_shared<const std::string>(EncodePayload(PayloadHeader{.purge_limit = 0}, batch));
  const CommandResult prepared = machine().Apply({chosen}).value().at(0).results.at(0);
  EXPECT_THAT(prepared.values, ElementsAre("", "1"));
  EXPECT_EQ(facts().keys, 0U);
  EXPECT_TRUE(Do(CommitOf(1, prepared)).ops.at(1).created);
  EXPECT_EQ(facts().keys, 1U);
}

TEST_F(ParticipantTest, PreparesAreRefusedWhileIntentsTakeTooMuchMemory) {
  const std::string value(kMaxValueBytes, 'x');
  for (std::uint64_t i = 0; i < kMaxIntentBytes / kMaxValueBytes; ++i) {
    ASSERT_EQ(Do(PrepareOf(i, {PutOp(std::to_string(i), value)})).code, Errc::kOk);
  }
  EXPECT_EQ(Do(PrepareOf(99, {PutOp("k")})).code, Errc::kBusy);
  Do(AbortOf(0));
  EXPECT_EQ(Do(PrepareOf(99, {PutOp("k")})).code, Errc::kOk);
}

TEST_F(ParticipantTest, AFenceRefusesOnlyNewPrepares) {
  const CommandResult prepared = Do(PrepareOf(1, {PutOp("a")}));
  EXPECT_EQ(SetFence(1, 100).intents, 1U);
  EXPECT_EQ(Do(PrepareOf(2, {PutOp("b")})).code, Errc::kBusy);
  EXPECT_EQ(Do(PrepareOf(1, {PutOp("a")})).code, Errc::kOk);
  EXPECT_EQ(Do(PutCommand("b", "v")).code, Errc::kOk);
  EXPECT_EQ(Do(CommitOf(1, prepared)).code, Errc::kOk);
  EXPECT_EQ(SetFence(1, 100).intents, 0U);
}

TEST_F(ParticipantTest, PreparesResumeWhenEveryFenceIsLiftedOrHasExpired) {
  SetFence(1, 100);
  SetFence(2, 200);
  SetFence(2, 0);
  PassTime(99);
  EXPECT_EQ(Do(PrepareOf(1, {PutOp("k")})).code, Errc::kBusy);
  PassTime(1);
  EXPECT_EQ(Do(PrepareOf(1, {PutOp("k")})).code, Errc::kOk);
  EXPECT_EQ(RowsWith("mfences"), 0U);
}

TEST_F(ParticipantTest, AFenceReportsSinceWhenItHasHeldWithoutAGap) {
  const Slot since = SetFence(1, 100).since;
  EXPECT_EQ(since, facts().applied);
  PassTime(99);
  EXPECT_EQ(SetFence(1, 100).since, since);
  PassTime(100);
  const Slot again = SetFence(1, 100).since;
  EXPECT_GT(again, since);
  EXPECT_EQ(SetFence(1, 0).since, again);
  EXPECT_EQ(SetFence(1, 0).since, Slot{});
}

TEST_F(ParticipantTest, FencesAreLimitedInLengthAndNumber) {
  EXPECT_EQ(Do(FenceCommand({1, kMaxFenceMs + 1})).code, Errc::kInvalidArgument);
  for (std::uint64_t id = 0; id < kMaxFences; ++id) SetFence(id, kMaxFenceMs);
  EXPECT_EQ(Do(FenceCommand({kMaxFences, 100})).code, Errc::kBusy);
  EXPECT_EQ(Do(FenceCommand({0, 100})).code, Errc::kOk);
}

}  // namespace
}  // namespace decree::txn
