#include "tests/node/txn/locking_fixture.h"

namespace decree::node {
namespace {

class TransactionRecoveryTest : public LockingFixture {
 protected:
  static BatchOp NewValue() { return {BatchOpKind::kPut, "k", "new", {}, 0}; }
  void AnswerCall(std::size_t index, Result<CommandResult> answer) {
    const auto done = Calls().at(index).done;
    done(std::move(answer));
    Pass(5ms);
  }
  txn::Attempt CommitHere() {
    const txn::Attempt attempt = AttemptOf(1);
    txn::Decide decide{attempt, {{kOtherShard, {Epoch{1}, Slot{7}}}}, {0}, {}};
    decide.others.ops.resize(2);
    EXPECT_EQ(Verdict(cluster_.Write(txn::StepCommand(decide, {NewValue()}))).code, Errc::kOk);
    return attempt;
  }
};

TEST_F(TransactionRecoveryTest, AnOverdueIntentFollowsItsHomesDecision) {
  const txn::Attempt attempt = AttemptOf(1);
  const txn::LogPosition position = Lock(attempt, NewValue());
  Pass(900ms);
  EXPECT_TRUE(Calls().empty());
  Pass(400ms);
  ASSERT_EQ(Calls().size(), 1U);
  EXPECT_EQ(Calls()[0].shard, kOtherShard);
  const txn::Decision commit{attempt.id, 0, {{HostCluster::kShard, position}}};
  AnswerCall(0, CommandResult{.detail = Encode(commit)});
  EXPECT_EQ(ValueOf(cluster_.Get("k")), "new");
}

TEST_F(TransactionRecoveryTest, ALockOutlastsAnUnreachableHome) {
  const txn::Attempt attempt = AttemptOf(1);
  Lock(attempt, NewValue());
  Pass(1300ms);
  AnswerCall(0, Error(Errc::kUnavailable, "its file is damaged"));
  Pass(60s);
  EXPECT_EQ(cluster_.Get("k").detail, "a key is locked by a transaction, which waits for shard " +
                                          ToString(kOtherShard) + ": its file is damaged");
  EXPECT_TRUE(State().locks().IsLocked("k"));
  AnswerCall(1, CommandResult{.detail = Encode(txn::Decision{attempt.id, 0, {}})});
  EXPECT_EQ(ValueOf(cluster_.Get("k")), "old");
}

TEST_F(TransactionRecoveryTest, ACommitIsKeptUntilItsParticipantsHaveResolved) {
  CommitHere();
  Pass(1300ms);
  ASSERT_EQ(Calls().size(), 1U);
  EXPECT_EQ(StepIn<txn::Resolve>(Calls()[0]).commit, (txn::LogPosition{Epoch{1}, Slot{7}}));
  AnswerCall(0, Error(Errc::kUnavailable));
  Pass(5s);
  EXPECT_FALSE(State().empty());
  AnswerCall(1, CommandResult{});
  Pass(300ms);
  EXPECT_TRUE(State().empty());
}

TEST_F(TransactionRecoveryTest, AResolvedCommitIsForgottenAfterItsDeadlineWithoutCalls) {
  Leader().recovery().OnResolved(CommitHere().id);
  Pass(900ms);
  EXPECT_FALSE(State().empty());
  Pass(400ms);
  EXPECT_TRUE(State().empty());
  EXPECT_TRUE(Calls().empty());
}

}  // namespace
}  // namespace decree::node
