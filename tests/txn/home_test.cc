#include "kv/txn/home.h"

#include "tests/txn/shard_fixture.h"

namespace decree::txn {
namespace {

class HomeTest : public ShardTest {
 protected:
  bool IsCommitted(std::uint64_t attempt) {
    return Decode<Decision>(Do(QueryOf(attempt)).detail).value().committed();
  }
  std::size_t Decisions() { return state().home.decisions().size(); }
};

TEST_F(HomeTest, ADecideWritesAndCommitsInOneSlot) {
  Decide decide = DecideStep(1, 1);
  decide.others.values = {"theirs", ""};
  const CommandResult result = Do(StepCommand(decide, {AddOp("n", "4")}));
  EXPECT_THAT(result.values, ElementsAre("theirs", "4"));
  EXPECT_EQ(result.ops.at(1).version, Read("n").value().version);
  EXPECT_EQ(result.detail, Encode(Decision{IdOf(1), kDeadline, decide.prepares}));
  EXPECT_EQ(Do(QueryOf(1)).detail, result.detail);
}

TEST_F(HomeTest, AQueryAbortsAnUndecidedAttemptForGood) {
  EXPECT_FALSE(IsCommitted(1));
  EXPECT_EQ(Do(DecideOf(1, {PutOp("k")})).code, Errc::kConflict);
  EXPECT_FALSE(IsCommitted(1));
  EXPECT_FALSE(Has("k"));
}

TEST_F(HomeTest, ASecondDecideOfAnAttemptWritesNothingAndDoesNotClaimAnAbort) {
  Do(DecideOf(1, {AddOp("n")}));
  EXPECT_EQ(Do(DecideOf(1, {AddOp("n")})).code, Errc::kOutcomeUnknown);
  EXPECT_EQ(ValueOf("n"), "1");
}

TEST_F(HomeTest, AnAttemptCommitsUntilItsDeadlineAndThenAbortsWithoutARecord) {
  time_ms() = kDeadline;
  EXPECT_EQ(Do(DecideOf(1, {AddOp("n")})).code, Errc::kOk);
  time_ms() = kDeadline + 1;
  EXPECT_EQ(Do(DecideOf(2, {AddOp("n")})).code, Errc::kConflict);
  EXPECT_FALSE(IsCommitted(2));
  EXPECT_TRUE(IsCommitted(1));
  EXPECT_EQ(Decisions(), 1U);
  EXPECT_EQ(ValueOf("n"), "1");
}

TEST_F(HomeTest, AnAbortIsRecordedAndKeptWhileADecideCouldStillCommit) {
  const Command forget = StepCommand(Forget{{IdOf(9), IdOf(1)}});
  time_ms() = kDeadline;
  Do(QueryOf(1));
  Do(forget);
  EXPECT_EQ(Do(DecideOf(1, {PutOp("k")})).code, Errc::kConflict);
  time_ms() = kDeadline + 1;
  Do(forget);
  EXPECT_EQ(Decisions() + RowsWith("u"), 0U);
}

TEST_F(HomeTest, AFalseConditionAtTheHomeAborts) {
  const CommandResult result = Do(DecideOf(1, {PutOp("k"), PresentOp("absent")}));
  EXPECT_EQ(result.code, Errc::kPreconditionFailed);
  EXPECT_EQ(result.ops.size(), 2U);
  EXPECT_FALSE(IsCommitted(1));
  EXPECT_FALSE(Has("k"));
}

TEST_F(HomeTest, AParticipantsFailureAbortsAndIsTheAnswer) {
  Decide decide = DecideStep(1, 1);
  decide.others = FailedResult(Errc::kImpossible, "operation 0: no number");
  EXPECT_EQ(Encode(Do(StepCommand(decide, {PutOp("k")}))), Encode(decide.others));
  EXPECT_FALSE(IsCommitted(1));
  EXPECT_FALSE(Has("k"));
}

TEST_F(HomeTest, AMissingPrepareAbortsOnlyTheAttempt) {
  const Decide decide{.attempt = AttemptOf(1), .others = {.code = Errc::kUnavailable}};
  EXPECT_EQ(Do(StepCommand(decide)).code, Errc::kConflict);
  EXPECT_EQ(Decisions(), 1U);
  EXPECT_FALSE(IsCommitted(1));
}

TEST_F(HomeTest, ADecideThatMeetsALockLeavesTheAttemptUndecided) {
  Do(PrepareOf(2, {GetOp("k")}));
  EXPECT_EQ(Do(DecideOf(1, {PutOp("k")})).code, Errc::kLocked);
  EXPECT_EQ(Decisions(), 0U);
  Do(AbortOf(2));
  EXPECT_EQ(Do(DecideOf(1, {PutOp("k")})).code, Errc::kOk);
}

TEST_F(HomeTest, TheReadLimitOfTheWholeBatchIsCheckedBeforeTheCommit) {
  Do(PutCommand("byte", "z"));
  Decide decide = DecideStep(1, 2);
  decide.others.values = {std::string(kMaxBatchReadBytes, 'x'), "", ""};
  EXPECT_EQ(Do(StepCommand(decide, {PutOp("k"), GetOp("byte")})).code, Errc::kTooLarge);
  EXPECT_FALSE(IsCommitted(1));
  EXPECT_FALSE(Has("k"));
}

}  // namespace
}  // namespace decree::txn
