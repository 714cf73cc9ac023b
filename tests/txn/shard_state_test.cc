#include "kv/txn/shard_state.h"

#include "tests/txn/shard_fixture.h"

namespace decree::txn {
namespace {

class ShardStateTest : public ShardTest {
 protected:
  // Also expects that a refused command has changed nothing.
  bool Refuses(const Command& command) {
    if (Do(command).code != Errc::kInvalidArgument) return false;
    EXPECT_TRUE(state().empty());
    EXPECT_EQ(RowsWith(""), 1U);  // the facts
    return true;
  }
};

TEST_F(ShardStateTest, RefusesEveryTruncatedOrExtendedStep) {
  for (const Command& whole :
       {PrepareOf(1, {PutOp("k")}), DecideOf(1, {PutOp("k")}), AbortOf(1), QueryOf(1),
        StepCommand(Forget{{IdOf(1)}}), FenceCommand({1, 100})}) {
    Command command = whole;
    for (std::size_t size = 0; size < whole.value.size(); ++size) {
      command.value = whole.value.substr(0, size);
      EXPECT_TRUE(Refuses(command)) << size << " bytes of " << testing::PrintToString(whole.value);
    }
    command.value = whole.value + '\0';
    EXPECT_TRUE(Refuses(command));
  }
}

TEST_F(ShardStateTest, RefusesAStepOfAnUnknownKind) {
  Command command = QueryOf(1);
  command.value[0] = std::variant_size_v<Step>;
  EXPECT_TRUE(Refuses(command));
}

TEST_F(ShardStateTest, APrepareNeedsOperationsAndAPositionForEach) {
  EXPECT_TRUE(Refuses(PrepareOf(1, {})));
  EXPECT_TRUE(Refuses(StepCommand(Prepare{AttemptOf(1), {}}, {PutOp("k")})));
  EXPECT_TRUE(Refuses(StepCommand(Prepare{AttemptOf(1), {0, 1}}, {PutOp("k")})));
  EXPECT_TRUE(Refuses(StepCommand(Prepare{AttemptOf(1), {kMaxBatchOps}}, {PutOp("k")})));
  EXPECT_TRUE(Refuses(StepCommand(Prepare{AttemptOf(1), {0}, kMaxTtlMs + 1}, {PutOp("k")})));
  EXPECT_FALSE(Refuses(StepCommand(Prepare{AttemptOf(1), {kMaxBatchOps - 1}}, {PutOp("k")})));
}

TEST_F(ShardStateTest, TheOperationsOfAStepObeyTheLimitsOfABatch) {
  EXPECT_TRUE(Refuses(PrepareOf(1, {AddOp("n", "one")})));
  EXPECT_TRUE(Refuses(PrepareOf(1, {PutOp("k"), DeleteOp("k")})));
  EXPECT_TRUE(Refuses(DecideOf(1, {PutOp("")})));
}

TEST_F(ShardStateTest, ADecideMustFitTheResultsThatItCarries) {
  const auto refuses_changed = [this](const auto& change) {
    Decide decide = DecideStep(1, 1);
    change(decide);
    return Refuses(StepCommand(decide, {GetOp("k")}));
  };
  EXPECT_TRUE(refuses_changed([](Decide& decide) { decide.prepares.clear(); }));
  EXPECT_TRUE(refuses_changed([](Decide& decide) { decide.positions.clear(); }));
  EXPECT_TRUE(refuses_changed([](Decide& decide) { decide.positions = {2}; }));
  EXPECT_TRUE(refuses_changed([](Decide& decide) { decide.others.values = {"only one"}; }));
  EXPECT_TRUE(refuses_changed([](Decide& decide) { decide.others.ops.resize(kMaxBatchOps + 1); }));
  EXPECT_FALSE(refuses_changed([](const Decide&) {}));
}

TEST_F(ShardStateTest, OnlyAPrepareOrDecideHasOperations) {
  for (Command command : {AbortOf(1), QueryOf(1), StepCommand(Forget{}), FenceCommand({1, 100})}) {
    command.ops = {PutOp("k")};
    EXPECT_TRUE(Refuses(command));
  }
}

TEST_F(ShardStateTest, ABatchAcrossShardsDoesNothingInALog) {
  EXPECT_TRUE(Refuses({.kind = CommandKind::kCrossShardBatch, .ops = {PutOp("k")}}));
}

TEST_F(ShardStateTest, AFenceCountsIntentsAndDecisions) {
  Do(PrepareOf(1, {PutOp("k")}));
  Do(QueryOf(2));
  Do(QueryOf(3));
  const auto fence = Decode<FenceState>(Do(FenceCommand({1, 100})).detail).value();
  EXPECT_EQ(fence.intents, 1U);
  EXPECT_EQ(fence.decisions, 2U);
}

}  // namespace
}  // namespace decree::txn
