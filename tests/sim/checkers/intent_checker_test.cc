#include "tests/sim/checkers/intent_checker.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

// The results are made up, so that each test can break one rule.
class IntentCheckerTest : public testing::Test {
 protected:
  static constexpr ShardId kParticipant{0};
  static constexpr ShardId kHome{1};

  static txn::Attempt AttemptOf(std::uint64_t id) { return {{0, id}, kHome, 1'000, 1'000, {}}; }

  std::optional<ExecutedPart> Log(ShardId shard, const Command& command,
                                  const CommandResult& result) {
    slot_ = slot_.Next();
    return checker_.OnCommand({shard, slot_, time_ms_, command, result});
  }
  txn::LogPosition Prepare(std::uint64_t id, BatchOpKind kind = BatchOpKind::kPut) {
    const txn::LogPosition position{Epoch{1}, slot_.Next()};
    Log(kParticipant, txn::StepCommand(txn::Prepare{AttemptOf(id), {0}, 0}, {{kind, "a"}}),
        {.detail = Encode(position), .ops = {{}}});
    return position;
  }
  std::optional<ExecutedPart> Commit(std::uint64_t id, txn::LogPosition position) {
    const txn::Decide decide{AttemptOf(id), {{kParticipant, position}}, {1}, {}};
    const txn::Decision decision{decide.attempt.id, 1'000, decide.prepares};
    return Log(kHome, txn::StepCommand(decide, {{.key = "b"}}),
               {.detail = Encode(decision), .ops = {{}, {.version = 7}}});
  }
  std::optional<ExecutedPart> Resolve(std::uint64_t id, std::optional<txn::LogPosition> commit,
                                      std::uint64_t version = 3) {
    return Log(kParticipant, txn::StepCommand(txn::Resolve{{0, id}, commit}), {.ops = {{version}}});
  }
  void ExpectOnlyBroken(const std::string& rule) {
    ASSERT_EQ(world_.failures().size(), 1u);
    EXPECT_NE(world_.failures()[0].find("rule " + rule + ":"), std::string::npos);
  }

  World world_{1};
  IntentChecker checker_{world_};
  Slot slot_;
  WallMs time_ms_ = 500;
};

TEST_F(IntentCheckerTest, EachPartIsExecutedOnceAndLateDuplicatesPass) {
  const txn::LogPosition position = Prepare(1);
  EXPECT_NE(checker_.Leftovers(), "");
  EXPECT_EQ(Commit(1, position).value_or(ExecutedPart()).result.ops.at(0).version, 7u);
  EXPECT_EQ(Resolve(1, position).value_or(ExecutedPart()).batch.ops.at(0).key, "a");
  Prepare(1);
  EXPECT_FALSE(Commit(1, position));
  EXPECT_FALSE(Resolve(1, position));
  EXPECT_EQ(checker_.Leftovers(), "");
  EXPECT_TRUE(world_.failures().empty());
}

TEST_F(IntentCheckerTest, ReadersShareALockThatAWriterMustNotPass) {
  Prepare(1, BatchOpKind::kGet);
  Prepare(2, BatchOpKind::kCheck);
  Resolve(2, std::nullopt);
  EXPECT_TRUE(world_.failures().empty());
  Prepare(3);
  ExpectOnlyBroken("T3");
}

TEST_F(IntentCheckerTest, RejectsACommitAfterAnAbort) {
  const txn::LogPosition position = Prepare(1);
  Log(kHome, txn::StepCommand(txn::Query{{0, 1}, 1'000}), {.detail = Encode(txn::Decision())});
  Commit(1, position);
  ExpectOnlyBroken("T4");
}

TEST_F(IntentCheckerTest, RejectsACommitAfterTheDeadline) {
  time_ms_ = 1'001;
  Commit(1, Prepare(1));
  ExpectOnlyBroken("T4");
}

TEST_F(IntentCheckerTest, RejectsTheCommitOfALateDuplicate) {
  const txn::LogPosition position = Prepare(1);
  Commit(1, position);
  Resolve(1, position, 3);
  Prepare(1);
  Resolve(1, position, 4);
  ExpectOnlyBroken("T5");
}

TEST_F(IntentCheckerTest, RejectsDroppingACommittedIntent) {
  Commit(1, Prepare(1));
  Resolve(1, std::nullopt);
  ExpectOnlyBroken("T7");
}

TEST_F(IntentCheckerTest, RejectsACommitOfADroppedIntent) {
  const txn::LogPosition position = Prepare(1);
  Resolve(1, std::nullopt);
  Commit(1, position);
  ExpectOnlyBroken("T7");
}

TEST_F(IntentCheckerTest, RejectsAPrepareUntilTheFenceExpires) {
  Log(kParticipant, txn::FenceCommand({9, 100}), {.detail = Encode(txn::FenceState{Slot{1}})});
  Prepare(1, BatchOpKind::kGet);
  time_ms_ += 100;
  Prepare(2, BatchOpKind::kGet);
  ExpectOnlyBroken("T11");
}

}  // namespace
}  // namespace decree::sim
