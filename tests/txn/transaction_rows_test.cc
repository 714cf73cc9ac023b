#include "kv/state/transaction_rows.h"

#include "tests/txn/shard_fixture.h"

namespace decree::txn {
namespace {

using TransactionRowsTest = ShardTest;

Command Keyed(Command command) {
  command.once = OnceToken{1, 2, 3};
  return command;
}

TEST_F(TransactionRowsTest, AnIntentAndItsLocksSurviveReopening) {
  Do(PutCommand("touched", "kept"));
  const CommandResult prepared =
      Do(PrepareOf(1, {AddOp("n", "5"), TouchOp("touched", 100), GetOp("shared")}));
  const std::size_t bytes = state().locks().bytes();
  Reopen();
  EXPECT_EQ(state().locks().bytes(), bytes);
  EXPECT_EQ(Do(BatchOf({GetOp("n")})).code, Errc::kLocked);
  EXPECT_EQ(Do(BatchOf({GetOp("shared")})).code, Errc::kOk);
  EXPECT_EQ(Do(PutCommand("shared", "v")).code, Errc::kLocked);
  Do(CommitOf(1, prepared));
  EXPECT_EQ(ValueOf("n"), "5");
  EXPECT_EQ(ValueOf("touched"), "kept");
}

TEST_F(TransactionRowsTest, AResolvedIntentLeavesOnlyItsResults) {
  const Command commit = CommitOf(1, Do(PrepareOf(1, {PutOp("k")})));
  const CommandResult first = Do(commit);
  Reopen();
  EXPECT_TRUE(state().empty());
  EXPECT_EQ(Encode(Do(commit)), Encode(first));
}

TEST_F(TransactionRowsTest, AnIntentThatUnsafeRecoveryDividedCommitsOnlyItsOwnKeys) {
  EnterLevel4();
  std::vector<BatchOp> puts;
  for (const char key : std::string("abcdefghijklmnop")) puts.push_back(PutOp(std::string(1, key)));
  const CommandResult prepared = Do(PrepareOf(1, puts));
  Split();
  Do(CommitOf(1, prepared));
  for (const BatchOp& put : puts) EXPECT_NE(Has(put.key), facts().hidden().HasKey(put.key));
  EXPECT_LT(facts().keys, puts.size());
}

TEST_F(TransactionRowsTest, DecisionsSurviveReopeningUntilTheyAreForgotten) {
  const CommandResult commit = Do(DecideOf(1, {PutOp("k")}));
  Do(QueryOf(2));
  Reopen();
  EXPECT_EQ(Do(QueryOf(1)).detail, commit.detail);
  EXPECT_EQ(Do(DecideOf(2, {PutOp("k")})).code, Errc::kConflict);
  time_ms() = kDeadline + 1;
  Do(StepCommand(Forget{{IdOf(1), IdOf(2)}}));
  Reopen();
  EXPECT_TRUE(state().empty());
}

TEST_F(TransactionRowsTest, AFenceSurvivesReopeningUntilItIsLifted) {
  const CommandResult set = Do(FenceCommand({1, 100}));
  Reopen();
  EXPECT_EQ(Do(PrepareOf(1, {PutOp("k")})).code, Errc::kBusy);
  EXPECT_EQ(Do(FenceCommand({1, 0})).detail, set.detail);
  Reopen();
  EXPECT_EQ(Do(PrepareOf(1, {PutOp("k")})).code, Errc::kOk);
}

TEST_F(TransactionRowsTest, AMalformedRecordIsReportedAsCorruption) {
  for (const char* key : {"t1", "u1", "mfences"}) {
    ASSERT_TRUE(engine().Write({{key, "\xff"}}));
    const auto loaded = store::LoadTransactions(*engine().View());
    ASSERT_FALSE(loaded) << key;
    EXPECT_EQ(loaded.error(), Errc::kCorruption);
    ASSERT_TRUE(engine().Write({{key, std::nullopt}}));
  }
}

TEST_F(TransactionRowsTest, ALockConflictIsNotRememberedAsAnAnswer) {
  Do(OpenCommand(9));
  Do(PrepareOf(1, {PutOp("n")}));
  const Command add = Keyed(InSession(BatchOf({AddOp("n")}), 9, 1));
  EXPECT_EQ(Do(add).code, Errc::kLocked);
  Do(AbortOf(1));
  EXPECT_THAT(Do(add).values, ElementsAre("1"));
  EXPECT_THAT(Do(add).values, ElementsAre("1"));
}

TEST_F(TransactionRowsTest, AnAbortedAttemptIsNotRememberedAsAnAnswer) {
  Do(OpenCommand(9));
  Do(QueryOf(1));
  EXPECT_EQ(Do(Keyed(InSession(DecideOf(1, {AddOp("n")}), 9, 1))).code, Errc::kConflict);
  EXPECT_EQ(Do(Keyed(InSession(DecideOf(2, {AddOp("n")}), 9, 1))).code, Errc::kOk);
  EXPECT_EQ(ValueOf("n"), "1");
}

TEST_F(TransactionRowsTest, ALaterAttemptGetsTheCommitOfItsSessionOrIdempotencyKey) {
  Do(OpenCommand(9));
  const CommandResult first = Do(Keyed(InSession(DecideOf(1, {AddOp("n")}), 9, 1)));
  Reopen();
  EXPECT_EQ(Encode(Do(InSession(DecideOf(2, {AddOp("n")}), 9, 1))), Encode(first));
  EXPECT_EQ(Encode(Do(Keyed(DecideOf(3, {AddOp("n")})))), Encode(first));
  EXPECT_EQ(ValueOf("n"), "1");
}

TEST(KeptResultsTest, OfHttpSessionsLastAnHourOnlyWhileThereIsRoomToSpare) {
  TestShard shard;
  const auto machine = store::KvMachine::OpenWith({.idempotency = {.bytes = 2000}}, shard.engine(),
                                                  store::GenesisConfig())
                           .value();
  const auto apply = [&](const Command& command, WallMs later_ms) {
    const auto decree =
        store::BatchDecree(machine->facts().applied.Next(), kStart + later_ms, {command});
    return machine->Apply({decree}).value()[0].results.at(0);
  };
  std::vector<Command> commits;
  for (std::uint64_t attempt = 0; attempt < 10; ++attempt) {
    const Prepare prepare{AttemptOf(attempt), {0}, kKeepIfRoomMs};
    apply(commits.emplace_back(CommitOf(attempt, apply(StepCommand(prepare, {AddOp("n")}), 0))), 0);
  }
  EXPECT_EQ(apply(commits.back(), 60'000).code, Errc::kOk);
  EXPECT_EQ(apply(commits.back(), 80'000).code, Errc::kNotFound);
  EXPECT_EQ(apply(commits.front(), 3'600'000).code, Errc::kOk);
}

TEST(KeptResultsTest, HaveRoomBeyondTheLimitOfIdempotencyKeysButNotWithoutBound) {
  TestShard shard;
  const auto machine = store::KvMachine::OpenWith({.idempotency = {.bytes = 1000}}, shard.engine(),
                                                  store::GenesisConfig())
                           .value();
  const auto apply = [&](const Command& command) {
    const Slot slot = machine->facts().applied.Next();
    return machine->Apply({store::BatchDecree(slot, kStart, {command})}).value()[0].results.at(0);
  };
  Command put = Keyed(PutCommand("k", "v"));
  while (put.once->name_low < 100 && apply(put).code == Errc::kOk) ++put.once->name_low;
  ASSERT_EQ(apply(put).code, Errc::kBusy);
  CommandResult prepared = apply(PrepareOf(0, {AddOp("n")}));
  EXPECT_EQ(prepared.code, Errc::kOk);
  for (std::uint64_t attempt = 0; attempt < 100 && prepared.code == Errc::kOk; ++attempt) {
    apply(CommitOf(attempt, prepared));
    prepared = apply(PrepareOf(attempt + 1, {AddOp("n")}));
  }
  EXPECT_EQ(prepared.code, Errc::kBusy);
}

TEST_F(TransactionRowsTest, RowsDoNotDependOnHowSlotsAreGroupedIntoWrites) {
  const Command prepare = PrepareOf(1, {AddOp("n")});
  const Command commit = CommitOf(1, Do(prepare));
  Do(commit);
  Do(prepare);
  TestShard other;
  ASSERT_TRUE(other.machine().Apply({store::BatchDecree(Slot{1}, kStart, {prepare}),
                                     store::BatchDecree(Slot{2}, kStart, {commit}),
                                     store::BatchDecree(Slot{3}, kStart, {prepare})}));
  EXPECT_EQ(other.Digest(), Digest());
}

}  // namespace
}  // namespace decree::txn
