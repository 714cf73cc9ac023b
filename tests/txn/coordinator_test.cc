#include "kv/txn/coordinator.h"

#include <array>

#include "kv/state/kv_reads.h"
#include "tests/txn/model/scope.h"
#include "tests/txn/shard_fixture.h"

namespace decree::txn {
namespace {

// Keys a_ and b_ are in participants, and c_ is in the home.
class CoordinatorTest : public testing::Test {
 protected:
  CoordinatorTest() { shards_[2].Do(OpenCommand(9)); }

  static Coordinator For(std::vector<BatchOp> ops, std::optional<std::uint32_t> value_limit = {}) {
    const ShardId home = ShardRanges(4).OwnerOf(HomeHashOf(ops, HomeRule::kHighestShard));
    return {InSession(BatchOf(std::move(ops)), 9, 1), ShardRanges(4), {home, kKeepMs, value_limit}};
  }
  Coordinator ForAdds() const { return For({AddOp(c_, "3"), AddOp(a_, "1"), AddOp(b_, "2")}); }

  Answer Deliver(const Call& call) {
    TestShard& shard = shards_.at(call.shard.value);
    if (call.kind != Call::Kind::kRead) return shard.Do(Decode<Command>(call.body).value());
    return store::EvaluateReads({[&](std::string_view key) { return shard.engine().Get(key); }},
                                Decode<ReadBatch>(call.body).value(), shard.facts().time(),
                                shard.facts().last_version);
  }
  std::vector<Answer> Deliver(const std::vector<Call>& calls) {
    std::vector<Answer> answers;
    answers.reserve(calls.size());
    for (const Call& call : calls) answers.push_back(Deliver(call));
    return answers;
  }
  Output Round(Coordinator& coordinator, const Output& output) {
    Output next = coordinator.OnRound(Deliver(output.round));
    Deliver(next.detached);
    return next;
  }
  Answer Finish(Coordinator& coordinator, Output output) {
    while (!output.answer) output = Round(coordinator, output);
    return *output.answer;
  }
  Answer Try(Coordinator& coordinator, std::uint64_t attempt) {
    return Finish(coordinator, coordinator.Begin(AttemptOf(attempt)));
  }
  // Returns the Decide.
  Output PrepareAll(Coordinator& coordinator, std::uint64_t attempt) {
    return Round(coordinator, coordinator.Begin(AttemptOf(attempt)));
  }

  static Errc ErrorOf(const Answer& answer) { return answer ? Errc::kOk : answer.error().code(); }
  bool Unlocked() { return shards_[0].state().empty() && shards_[1].state().empty(); }
  std::string Values() const {
    return shards_[0].ValueOf(a_) + shards_[1].ValueOf(b_) + shards_[2].ValueOf(c_);
  }
  std::uint64_t Keys() const {
    return shards_[0].facts().keys + shards_[1].facts().keys + shards_[2].facts().keys;
  }

  const std::string a_ = model::KeyOf(0);
  const std::string b_ = model::KeyOf(1);
  const std::string c_ = model::KeyOf(2);
  std::array<TestShard, 3> shards_;
};

TEST_F(CoordinatorTest, ACommitTakesThreeRoundsAndAnswersInTheOrderOfTheBatch) {
  shards_[1].Do(PutCommand(b_, "0"));
  Coordinator coordinator = ForAdds();
  EXPECT_EQ(coordinator.home(), ShardId{2});
  const Output decide = PrepareAll(coordinator, 1);
  ASSERT_EQ(decide.round.size(), 1U);
  EXPECT_EQ(decide.round[0].kind, Call::Kind::kDecide);
  EXPECT_FALSE(coordinator.decided());
  const Output resolve = Round(coordinator, decide);
  EXPECT_TRUE(coordinator.decided());
  EXPECT_FALSE(resolve.answer.has_value());
  const Output end = Round(coordinator, resolve);
  const CommandResult result = end.answer.value().value();
  EXPECT_THAT(result.values, ElementsAre("3", "1", "2"));
  EXPECT_EQ(Encode(result.ops), Encode(std::vector<BatchOpResult>{{1, true}, {1, true}, {2}}));
  EXPECT_EQ(result.detail, "");
  EXPECT_EQ(end.resolved, IdOf(1));
  EXPECT_EQ(Values(), "123");
  EXPECT_TRUE(Unlocked());
}

TEST_F(CoordinatorTest, TheFirstFalseConditionOfAnyShardIsTheAnswer) {
  Coordinator coordinator = For({PutOp(a_), PresentOp(c_), PresentOp(b_)});
  const CommandResult result = Try(coordinator, 1).value();
  EXPECT_EQ(result.code, Errc::kPreconditionFailed);
  EXPECT_EQ(result.ops.size(), 1U);
  EXPECT_EQ(Keys(), 0U);
  EXPECT_TRUE(Unlocked());
}

TEST_F(CoordinatorTest, ALostPrepareAnswerAbortsTheAttemptAndTheNextOneCommits) {
  Coordinator coordinator = ForAdds();
  std::vector<Answer> answers = Deliver(coordinator.Begin(AttemptOf(1)).round);
  answers[1] = Error(Errc::kOutcomeUnknown);
  EXPECT_EQ(ErrorOf(Finish(coordinator, coordinator.OnRound(answers))), Errc::kUnavailable);
  EXPECT_TRUE(Unlocked());
  EXPECT_EQ(Keys(), 0U);
  EXPECT_EQ(Try(coordinator, 2).value().code, Errc::kOk);
  EXPECT_EQ(Values(), "123");
}

TEST_F(CoordinatorTest, AFullDiskIsReportedInPreferenceToOtherFailures) {
  Coordinator coordinator = ForAdds();
  coordinator.Begin(AttemptOf(1));
  const Output decide = coordinator.OnRound({Error(Errc::kNoSpace, "full"), Error(Errc::kBusy)});
  const Answer answer = Finish(coordinator, decide);
  ASSERT_EQ(ErrorOf(answer), Errc::kNoSpace);
  EXPECT_EQ(answer.error().detail(), "shard 0: full");
}

TEST_F(CoordinatorTest, AWoundedAttemptEndsAsBusy) {
  Coordinator coordinator = ForAdds();
  const Output decide = PrepareAll(coordinator, 1);
  shards_[2].Do(QueryOf(1));
  EXPECT_EQ(ErrorOf(Finish(coordinator, decide)), Errc::kBusy);
  EXPECT_TRUE(Unlocked());
  EXPECT_EQ(Keys(), 0U);
}

TEST_F(CoordinatorTest, ARefusedDecideReleasesTheLocksAtOnce) {
  Coordinator coordinator = ForAdds();
  PrepareAll(coordinator, 1);
  const Output end = coordinator.OnRound({Error(Errc::kNotLeader)});
  EXPECT_EQ(ErrorOf(end.answer.value()), Errc::kNotLeader);
  Deliver(end.detached);
  EXPECT_TRUE(Unlocked());
}

TEST_F(CoordinatorTest, OnlyTheHomeEndsAnAttemptWhoseDecideMayHaveBeenApplied) {
  Coordinator coordinator = ForAdds();
  Deliver(PrepareAll(coordinator, 1).round);
  for (const Errc code : {Errc::kOutcomeUnknown, Errc::kShuttingDown, Errc::kIo}) {
    Coordinator copy = coordinator;
    const Output query = copy.OnRound({Error(code)});
    EXPECT_EQ(ErrorOf(query.answer.value()), Errc::kOutcomeUnknown);
    EXPECT_TRUE(query.detached.empty());
    EXPECT_TRUE(copy.OnRound({Error(Errc::kUnavailable)}).detached.empty());
  }
  Round(coordinator, coordinator.OnRound({Error(Errc::kOutcomeUnknown)}));
  EXPECT_EQ(Values(), "123");
}

TEST_F(CoordinatorTest, ACommitWithoutAWritersResultsIsUnknownAndNotResolved) {
  Coordinator coordinator = ForAdds();
  const Output resolve = Round(coordinator, PrepareAll(coordinator, 1));
  const Output end = coordinator.OnRound({Deliver(resolve.round.at(0)), Error(Errc::kBusy)});
  EXPECT_EQ(ErrorOf(end.answer.value()), Errc::kOutcomeUnknown);
  EXPECT_FALSE(end.resolved.has_value());
}

TEST_F(CoordinatorTest, ACommitNeedsNoResultsFromAShardThatOnlyReads) {
  Coordinator coordinator = For({GetOp(a_), AddOp(c_)});
  Round(coordinator, PrepareAll(coordinator, 1));
  const Output end = coordinator.OnRound({Error(Errc::kUnavailable)});
  EXPECT_THAT(end.answer.value().value().values, ElementsAre("", "1"));
  EXPECT_FALSE(end.resolved.has_value());
}

TEST_F(CoordinatorTest, ARetryGetsTheFirstAnswerAndAddsNothing) {
  Coordinator first = ForAdds();
  Coordinator retry = ForAdds();
  const CommandResult result = Try(first, 1).value();
  EXPECT_EQ(Encode(Try(retry, 2).value()), Encode(result));
  EXPECT_EQ(Values(), "123");
  EXPECT_TRUE(Unlocked());
}

TEST_F(CoordinatorTest, ARetryDoesNotFailOnItsOwnFirstWrite) {
  BatchOp create = PutOp(a_);
  create.condition.kind = ConditionKind::kAbsent;
  Coordinator first = For({create, PutOp(c_)});
  Coordinator retry = first;
  ASSERT_EQ(Try(first, 1).value().code, Errc::kOk);
  EXPECT_EQ(Try(retry, 2).value().code, Errc::kOk);
}

TEST_F(CoordinatorTest, TheSequenceNumberOfAPlainWriteIsRefused) {
  shards_[2].Do(InSession(PutCommand(c_, "0"), 9, 1));
  Coordinator coordinator = ForAdds();
  EXPECT_EQ(ErrorOf(Try(coordinator, 1)), Errc::kImpossible);
  EXPECT_TRUE(Unlocked());
  EXPECT_EQ(Keys(), 1U);
}

TEST_F(CoordinatorTest, TheSequenceNumberOfABatchOfOtherShardsIsRefused) {
  Coordinator first = For({PutOp(a_), PutOp(c_)});
  Coordinator second = For({PutOp(b_), PutOp(c_)});
  ASSERT_EQ(Try(first, 1).value().code, Errc::kOk);
  EXPECT_EQ(ErrorOf(Try(second, 2)), Errc::kImpossible);
  EXPECT_TRUE(Unlocked());
  EXPECT_FALSE(shards_[1].Has(b_));
}

TEST_F(CoordinatorTest, AReadOnlyBatchUsesNoLogAndIgnoresWritesOfOtherKeys) {
  shards_[0].Do(PutCommand(a_, "1"));
  const Slot home_slot = shards_[2].facts().applied;
  Coordinator coordinator = For({GetOp(c_), GetOp(a_)});
  const Output validate = Round(coordinator, coordinator.Begin(AttemptOf(1)));
  shards_[0].Do(PutCommand("other", "v"));
  EXPECT_THAT(Finish(coordinator, validate).value().values, ElementsAre("", "1"));
  EXPECT_EQ(shards_[0].facts().applied, Slot{2});
  EXPECT_EQ(shards_[2].facts().applied, home_slot);
}

TEST_F(CoordinatorTest, AKeyThatIsWrittenAndDeletedBetweenTheReadsInvalidatesThem) {
  Coordinator coordinator = For({GetOp(a_), GetOp(c_)});
  const Output validate = Round(coordinator, coordinator.Begin(AttemptOf(1)));
  shards_[0].Apply({PutCommand(a_, "1"), store::DeleteCommand(a_)});
  EXPECT_EQ(ErrorOf(Finish(coordinator, validate)), Errc::kBusy);
}

TEST_F(CoordinatorTest, AReadOnlyBatchTakesLocksAfterTwoInvalidatedAttempts) {
  shards_[0].Do(PutCommand(a_, "0"));
  Coordinator coordinator = For({GetOp(a_), GetOp(c_)});
  for (const std::uint64_t attempt : {1, 2}) {
    const Output validate = Round(coordinator, coordinator.Begin(AttemptOf(attempt)));
    shards_[0].Do(PutCommand(a_, std::to_string(attempt)));
    EXPECT_EQ(ErrorOf(Finish(coordinator, validate)), Errc::kBusy);
  }
  const Output decide = PrepareAll(coordinator, 3);
  EXPECT_EQ(shards_[0].Do(PutCommand(a_, "3")).code, Errc::kLocked);
  EXPECT_THAT(Finish(coordinator, decide).value().values, ElementsAre("2", ""));
  EXPECT_TRUE(Unlocked());
}

TEST_F(CoordinatorTest, AnUnavailableShardMakesAReadOnlyBatchTakeNoLocks) {
  Coordinator coordinator = For({GetOp(a_), GetOp(c_)});
  for (std::uint64_t attempt = 1; attempt <= 6; ++attempt) {
    Output output = coordinator.Begin(AttemptOf(attempt));
    ASSERT_EQ(output.round.at(0).kind, Call::Kind::kRead);
    const bool fails_in_validation = attempt > 3;
    if (fails_in_validation) output = Round(coordinator, output);
    std::vector<Answer> answers = Deliver(output.round);
    answers[0] = Error(Errc::kDeadlineExceeded);
    EXPECT_EQ(ErrorOf(Finish(coordinator, coordinator.OnRound(answers))), Errc::kUnavailable);
  }
}

TEST_F(CoordinatorTest, AReadOnlyBatchWithAnIdempotencyKeyRepeatsItsFirstAnswer) {
  Command batch = BatchOf({GetOp(a_), GetOp(c_)});
  batch.once = OnceToken{1, 2, 3};
  for (const std::uint64_t attempt : {1, 2}) {
    shards_[0].Do(PutCommand(a_, std::to_string(attempt)));
    Coordinator coordinator(batch, ShardRanges(4), {ShardId{2}, kKeepMs, {}});
    EXPECT_THAT(Try(coordinator, attempt).value().values, ElementsAre("1", ""));
  }
}

TEST_F(CoordinatorTest, AValueAboveItsLimitCostsAnAttemptAndLocksNothing) {
  shards_[0].Do(PutCommand(a_, "12345678"));
  for (const BatchOp& other : {GetOp(c_), AddOp(c_)}) {
    Coordinator coordinator = For({GetOp(a_), other}, 4);
    const std::size_t first_bytes = coordinator.MaxValueBytes();
    const Output first = coordinator.Begin(AttemptOf(1));
    EXPECT_TRUE(Deliver(first.round.at(0)).value().values.empty());
    EXPECT_TRUE(Unlocked());
    EXPECT_EQ(ErrorOf(Finish(coordinator, first)), Errc::kBusy);
    EXPECT_EQ(coordinator.MaxValueBytes(), first_bytes + 6);
    EXPECT_EQ(Try(coordinator, 2).value().values.at(0), "12345678");
  }
}

TEST_F(CoordinatorTest, ValuesThatAreTooLargeTogetherAreNeverSent) {
  for (std::size_t shard = 0; shard < shards_.size(); ++shard) {
    shards_[shard].Do(PutCommand(model::KeyOf(shard), std::string(kMaxValueBytes, 'x')));
  }
  Coordinator coordinator = For({GetOp(b_), GetOp(c_), GetOp(a_), GetOp(b_)}, 4);
  const std::vector<Answer> answers = Deliver(coordinator.Begin(AttemptOf(1)).round);
  for (const Answer& answer : answers) EXPECT_TRUE(answer.value().values.empty());
  const CommandResult result = coordinator.OnRound(answers).answer.value().value();
  EXPECT_EQ(result.code, Errc::kTooLarge);
  EXPECT_EQ(result.ops.size(), 2U) << "the first operation that exceeds the limit";
}

TEST_F(CoordinatorTest, ARetryThatMissedASplitStillGetsTheFirstAnswer) {
  ShardRanges split(2);
  split.Learn({ShardId{0}, 2});
  shards_[1].Do(OpenCommand(9));
  const Command batch = InSession(BatchOf({RangeCheck{}.ToOp(), PutOp(b_), PutOp(c_)}), 9, 1);
  Coordinator first(batch, split, {ShardId{1}, kKeepMs});
  Attempt attempt = AttemptOf(1);
  attempt.home = ShardId{1};
  const CommandResult answer = Finish(first, first.Begin(attempt)).value();
  ASSERT_EQ(answer.code, Errc::kOk);
  Coordinator retry(batch, ShardRanges(2), {ShardId{1}, kKeepMs});
  attempt.id = IdOf(2);
  retry.Begin(attempt);
  EXPECT_EQ(Encode(Finish(retry, retry.OnRound({Error(Errc::kStaleMap)})).value()), Encode(answer));
}

}  // namespace
}  // namespace decree::txn
