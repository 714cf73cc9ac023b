#include "tests/sim/workload/keyed_writes.h"

#include <gtest/gtest.h>

namespace decree::sim {
namespace {

class KeyedWritesTest : public testing::Test {
 protected:
  KeyedWritesTest() {
    put_.kind = OperationKind::kPut;
    put_.key = "k";
    put_.value = "v";
    writes_.Name(put_);
  }
  void Answer(const Operation& operation, Errc code, std::uint64_t version = 0) {
    OperationResult result;
    result.code = result.command.code = code;
    result.command.version = version;
    result.command.created = true;
    writes_.Answered(operation, result);
  }
  std::size_t Failures() {
    history_.Check();
    return world_.failures().size();
  }

  World world_{1};
  History history_{world_};
  KeyedWrites writes_{world_, history_};
  Operation put_;
};

TEST_F(KeyedWritesTest, CallsOfOneKeyAreOneOperation) {
  EXPECT_TRUE(writes_.Called(put_, "a"));
  EXPECT_FALSE(writes_.Called(put_, "b"));
  Answer(put_, Errc::kOutcomeUnknown);
  Answer(put_, Errc::kOk, 7);
  EXPECT_FALSE(writes_.Called(put_, "c"));
  Answer(put_, Errc::kOk, 7);
  EXPECT_EQ(writes_.judged(), 1u);
  EXPECT_EQ(history_.counts().called, 1u);
  EXPECT_EQ(history_.counts().ok, 1u);
  EXPECT_EQ(Failures(), 0u);
}

TEST_F(KeyedWritesTest, AnotherAnswerIsAFailure) {
  writes_.Called(put_, "a");
  Answer(put_, Errc::kOk, 7);
  writes_.Called(put_, "b");
  Answer(put_, Errc::kOk, 8);
  EXPECT_EQ(Failures(), 1u);
}

TEST_F(KeyedWritesTest, AnotherBatchUnderTheKeyMustBeRefusedToo) {
  Operation batch;
  batch.kind = OperationKind::kBatch;
  batch.ops = {{.kind = BatchOpKind::kDelete, .key = "a"}, {.key = "b", .value = "v"}};
  writes_.Name(batch);
  EXPECT_TRUE(writes_.Called(batch, "a"));
  Operation other = batch;
  other.ops[1].value = "w";
  EXPECT_FALSE(writes_.Called(other, "b"));
  Answer(other, Errc::kImpossible);
  EXPECT_EQ(Failures(), 0u);
  Answer(other, Errc::kOk, 9);
  EXPECT_EQ(Failures(), 1u);
}

TEST_F(KeyedWritesTest, AnotherWriteUnderTheKeyMustBeRefused) {
  writes_.Called(put_, "a");
  Answer(put_, Errc::kOk, 7);
  Operation other = put_;
  other.value = "w";
  EXPECT_FALSE(writes_.Called(other, "b"));
  Answer(other, Errc::kImpossible);
  EXPECT_EQ(Failures(), 0u);
  writes_.Called(other, "b");
  Answer(other, Errc::kOk, 8);
  EXPECT_EQ(Failures(), 1u);
}

TEST_F(KeyedWritesTest, WhatWasRefusedEachTimeIsNotSentAgain) {
  writes_.Called(put_, "a");
  EXPECT_TRUE(writes_.Again()) << "also while it is under way";
  writes_.Called(put_, "b");
  Answer(put_, Errc::kBusy);
  EXPECT_TRUE(writes_.Again());
  Answer(put_, Errc::kUnavailable);
  EXPECT_FALSE(writes_.Again());
  EXPECT_EQ(history_.counts().refused, 1u);
}

}  // namespace
}  // namespace decree::sim
