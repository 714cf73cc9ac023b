// Batches at the key-value machine: kv/state/kv_batch.cc.
#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

BatchOp PutOp(std::string key, std::string value, Condition condition = {},
              std::uint64_t ttl_ms = 0) {
  return {BatchOpKind::kPut, std::move(key), std::move(value), std::move(condition), ttl_ms};
}
BatchOp DeleteOp(std::string key, Condition condition = {}) {
  return {BatchOpKind::kDelete, std::move(key), {}, std::move(condition), 0};
}
BatchOp CheckOp(std::string key, Condition condition) {
  return {BatchOpKind::kCheck, std::move(key), {}, std::move(condition), 0};
}
Condition AtVersion(std::uint64_t version) { return {ConditionKind::kVersionIs, version, {}}; }
const Condition kAbsent{ConditionKind::kAbsent, 0, {}};

Command Batch(std::vector<BatchOp> ops) {
  Command command;
  command.kind = CommandKind::kBatch;
  command.ops = std::move(ops);
  return command;
}

class KvBatchTest : public testing::Test, protected MachineOnDisk {
 protected:
  std::string ValueOf(std::string key) const {
    const auto read = Read(std::move(key));
    return read ? read->value : "(none)";
  }
};

TEST_F(KvBatchTest, AKeyMayBeCheckedAndWritten) {
  const std::uint64_t seen = Do(PutCommand("k", "1")).version;
  const Condition is_seen{ConditionKind::kVersionIs, seen, {}};
  const std::vector<BatchOp> ops = {CheckOp("k", is_seen), PutOp("k", "2"), CheckOp("k", is_seen)};
  ASSERT_EQ(Do(Batch(ops)).code, Errc::kOk) << "conditions are of the rows before the batch";
  EXPECT_EQ(ValueOf("k"), "2");
  EXPECT_EQ(Do(Batch(ops)).code, Errc::kPreconditionFailed);
}

TEST_F(KvBatchTest, EachOperationIsDoneWithAVersionOfItsOwn) {
  Do(PutCommand("old", "1"));
  const CommandResult put = Do(PutCommand("seen", "2"));
  const CommandResult done = Do(Batch({PutOp("new", "a"), PutOp("old", "b"), DeleteOp("seen"),
                                       DeleteOp("none"), CheckOp("other", kAbsent)}));
  ASSERT_EQ(done.code, Errc::kOk);
  ASSERT_EQ(done.ops.size(), 5u);
  EXPECT_EQ(done.version, 0u) << "each operation has its own";
  const std::uint64_t first = put.version + 1;
  EXPECT_EQ(done.ops[0].version, first);
  EXPECT_TRUE(done.ops[0].created);
  EXPECT_EQ(done.ops[1].version, first + 1);
  EXPECT_FALSE(done.ops[1].created);
  EXPECT_EQ(done.ops[2].version, first + 2);
  EXPECT_TRUE(done.ops[2].created) << "it removed one";
  EXPECT_EQ(done.ops[3].version, 0u) << "there was nothing to remove";
  EXPECT_EQ(done.ops[4].version, 0u) << "what the check found";
  EXPECT_EQ(ValueOf("new"), "a");
  EXPECT_EQ(ValueOf("old"), "b");
  EXPECT_FALSE(Has("seen"));
  EXPECT_EQ(Read("old")->version, first + 1);
  EXPECT_EQ(facts().last_version, first + 2);
  EXPECT_EQ(facts().keys, 2u);
  EXPECT_EQ(facts().data_bytes, std::string("newaoldb").size());
}

TEST_F(KvBatchTest, OneFalseConditionLeavesEverythingAsItWas) {
  const std::uint64_t a = Do(PutCommand("a", "1")).version;
  const std::uint64_t b = Do(PutCommand("b", "2", 500)).version;
  const MachineFacts before = facts();
  const CommandResult refused = Do(Batch({PutOp("c", "x"), CheckOp("a", AtVersion(a)),
                                          DeleteOp("b", AtVersion(b + 7)), PutOp("c", "y")}));
  EXPECT_EQ(refused.code, Errc::kInvalidArgument) << "a key written twice";
  const CommandResult failed = Do(Batch({PutOp("c", "x"), CheckOp("a", AtVersion(a)),
                                         DeleteOp("b", AtVersion(b + 7)), PutOp("d", "y")}));
  EXPECT_EQ(failed.code, Errc::kPreconditionFailed);
  EXPECT_EQ(failed.ops.size(), 2u) << "the number of the operation that failed";
  EXPECT_EQ(failed.ops[1].version, a) << "what those before it found";
  EXPECT_EQ(failed.version, b) << "the version that the key has";
  EXPECT_NE(failed.detail.find("operation 2"), std::string::npos) << failed.detail;
  EXPECT_FALSE(Has("c") || Has("d"));
  EXPECT_EQ(ValueOf("a") + ValueOf("b"), "12");
  EXPECT_EQ(facts().last_version, before.last_version);
  EXPECT_EQ(facts().keys, before.keys);
  EXPECT_EQ(facts().data_bytes, before.data_bytes);
  EXPECT_EQ(RowsWith("e"), 1u) << "the time to live of b still counts";
}

TEST_F(KvBatchTest, EveryKindOfConditionCountsForEveryKindOfOperation) {
  const std::uint64_t version = Do(PutCommand("k", "v")).version;
  const Condition holds[] = {
      AtVersion(version), {ConditionKind::kPresent, 0, {}}, {ConditionKind::kValueIs, 0, "v"}};
  const Condition fails[] = {AtVersion(version + 1), kAbsent, {ConditionKind::kValueIs, 0, "w"}};
  for (const Condition& condition : holds) {
    EXPECT_EQ(Do(Batch({CheckOp("k", condition)})).ops.at(0).version, version);
  }
  for (const Condition& condition : fails) {
    for (const BatchOp& op :
         {PutOp("k", "x", condition), DeleteOp("k", condition), CheckOp("k", condition)}) {
      const CommandResult failed = Do(Batch({op}));
      EXPECT_EQ(failed.code, Errc::kPreconditionFailed);
      EXPECT_EQ(failed.version, version);
      EXPECT_TRUE(failed.ops.empty());
    }
  }
  EXPECT_EQ(ValueOf("k"), "v");
  EXPECT_EQ(Do(Batch({PutOp("k", "x", holds[0]), PutOp("l", "y", kAbsent)})).code, Errc::kOk);
  EXPECT_EQ(ValueOf("k") + ValueOf("l"), "xy");
}

TEST_F(KvBatchTest, ATimeToLiveEndsAsThatOfAPut) {
  const CommandResult done = Do(Batch({PutOp("a", "1", {}, 500), PutOp("b", "2")}));
  EXPECT_EQ(done.ops.at(0).expires_at_ms, time_ms() + 500);
  EXPECT_EQ(done.ops.at(1).expires_at_ms, 0u);
  EXPECT_EQ(machine().NextExpiry(), time_ms() + 500);
  PassTime(500);
  EXPECT_FALSE(Has("a"));
  EXPECT_TRUE(Has("b"));
  EXPECT_EQ(Do(Batch({PutOp("a", "3", kAbsent)})).code, Errc::kOk);
}

// Values of keys whose rows are larger than what replaces them: sizes must be those of before.
TEST_F(KvBatchTest, CountsWhatItReplaces) {
  Do(PutCommand("a", std::string(1'000, 'x'), 5'000));
  Do(PutCommand("b", std::string(2'000, 'y')));
  Do(Batch({PutOp("a", "1"), DeleteOp("b")}));
  EXPECT_EQ(facts().keys, 1u);
  EXPECT_EQ(facts().data_bytes, 2u);
  EXPECT_EQ(RowsWith("e"), 0u);
  EXPECT_EQ(RowsWith("d"), 1u);
}

TEST_F(KvBatchTest, ARetryOfItsSessionGetsTheFirstAnswer) {
  Do(OpenCommand(7));
  const Command batch = Batch({PutOp("a", "1", kAbsent), PutOp("b", "2")});
  const CommandResult first = Do(InSession(batch, 7, 1));
  ASSERT_EQ(first.code, Errc::kOk);
  Do(PutCommand("b", "another's"));
  const CommandResult again = Do(InSession(batch, 7, 1));
  EXPECT_EQ(Encode(again), Encode(first)) << "not that its own first try made a exist";
  EXPECT_EQ(ValueOf("b"), "another's");
  Reopen();
  EXPECT_EQ(Encode(Do(InSession(batch, 7, 1))), Encode(first));
}

TEST_F(KvBatchTest, WhatTheDoorRefusesIsRefusedHereToo) {
  const std::string before = Digest();
  EXPECT_EQ(Do(Batch({})).code, Errc::kInvalidArgument);
  EXPECT_EQ(Do(Batch({PutOp("", "x")})).code, Errc::kInvalidArgument);
  EXPECT_EQ(Do(Batch({CheckOp("k", {})})).code, Errc::kInvalidArgument);
  Command mixed = PutCommand("k", "v");
  mixed.ops = {PutOp("l", "w")};
  EXPECT_EQ(Do(mixed).code, Errc::kInvalidArgument);
  EXPECT_EQ(facts().keys, 0u);
  EXPECT_NE(Digest(), before) << "the applied slot is in the rows";
}

TEST_F(KvBatchTest, LaterCommandsOfTheSameSlotSeeWhatItDid) {
  const auto results = Apply({Batch({PutOp("a", "1"), PutOp("b", "2")}),
                              When(PutCommand("a", "3"), {ConditionKind::kValueIs, 0, "1"}),
                              Batch({DeleteOp("b", {ConditionKind::kValueIs, 0, "2"}),
                                     CheckOp("a", {ConditionKind::kValueIs, 0, "3"})})});
  for (const CommandResult& result : results) EXPECT_EQ(result.code, Errc::kOk);
  EXPECT_EQ(ValueOf("a"), "3");
  EXPECT_FALSE(Has("b"));
}

}  // namespace
}  // namespace decree::store
