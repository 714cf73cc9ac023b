// Translates the details that the limit checks and the state machine really produce.
#include "kv/api/display_detail.h"

#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

class DisplayDetailTest : public testing::Test, protected MachineOnDisk {
 protected:
  void ExpectRefusal(const Command& command, std::string_view stored, std::string_view display) {
    const CommandResult result = Do(command);
    EXPECT_EQ(result.detail, stored);
    EXPECT_EQ(DisplayDetail(result.detail), display);
  }
};

TEST_F(DisplayDetailTest, TranslatesInvalidBatches) {
  Command batch;
  batch.kind = CommandKind::kBatch;
  ExpectRefusal(batch, "a batch has 1 to 512 operations, not 0",
                "a batch must have 1 to 512 operations, not 0");
  batch.ops.assign(2, BatchOp{BatchOpKind::kPut, "k", "v", {}, 0});
  ExpectRefusal(batch, "operation 1: it writes the key of operation 0",
                "operation 1: duplicate key, already written by operation 0");
  batch.ops[0].kind = BatchOpKind::kDelete;
  ExpectRefusal(batch, "operation 0: only a put has a value or a time to live",
                "operation 0: only a put accepts a value or a ttl");
  batch.key = "k";
  ExpectRefusal(batch, "a batch has nothing but its operations",
                "a batch accepts a key, value, condition or ttl only inside its operations");
  batch.kind = CommandKind::kPut;
  ExpectRefusal(batch, "only a batch has operations", "only a batch accepts a list of operations");
}

TEST_F(DisplayDetailTest, TranslatesRefusals) {
  Command put = PutCommand("k", "v");
  ExpectRefusal(When(put, {ConditionKind::kPresent, 0, {}}), "the condition does not hold",
                "the condition is not met");
  ExpectRefusal(InSession(put, 7, 1), "the session is unknown to this shard",
                "the client session is unknown or has expired");
  Do(OpenCommand(7));
  Do(InSession(put, 7, 2, 2));
  ExpectRefusal(InSession(put, 7, 1), "the sequence was acknowledged already",
                "duplicate of an already acknowledged request");
  put.once = OnceToken{1, 2, 3};
  Do(put);
  put.once = OnceToken{1, 2, 4};
  ExpectRefusal(put, "this idempotency key was used for another request",
                "this idempotency key was used for another request; use a new key");
}

TEST_F(DisplayDetailTest, NamesTheOffendingTtl) {
  const Status checked = CheckBatchForDisplay({{BatchOpKind::kPut, "a", "v", {}, kMaxTtlMs},
                                               {BatchOpKind::kPut, "b", "v", {}, kMaxTtlMs + 1}});
  ASSERT_FALSE(checked);
  EXPECT_EQ(checked.error().code(), Errc::kInvalidArgument);
  EXPECT_EQ(checked.error().detail(),
            "operation 1: ttl must be at most 100 years, got 3153600000001 ms");
}

TEST_F(DisplayDetailTest, LeavesPlainTextUnchanged) {
  ExpectRefusal(PutCommand("", "v"), "the key is empty", "the key is empty");
  EXPECT_EQ(DisplayDetail(""), "");
}

}  // namespace
}  // namespace decree::store
