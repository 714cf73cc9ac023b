// What format level 2 adds to logs, calls and rows, byte for byte.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kv/api/payload.h"
#include "kv/api/rpc.h"
#include "kv/api/transaction.h"
#include "rebalance/placement/placement.h"
#include "tests/store/machine_fixture.h"

namespace decree::formats {
namespace {

using namespace std::string_literals;

TEST(GoldenLevel2Test, APayloadHasItsHeaderBeforeTheBatch) {
  const PayloadHeader header{9, Slot{8}, {std::nullopt, RowHead{true, 7, 6, 5}}, -2};
  EXPECT_EQ(EncodePayload(header, {3, {}}),
            "\x04\x0b\x09\x08\x02\x00\x01\x01\x07\x06\x05\x01\x03\x03\x00"s);
}

TEST(GoldenLevel2Test, PlacementCommandsFollowThoseOfLevel1) {
  using rebalance::PlacementChange;
  const rebalance::Bootstrap bootstrap{ClusterId{5}, 8, 3, {}};
  const rebalance::RegisterNode join;
  EXPECT_EQ(Encode(PlacementChange(rebalance::BootstrapAtLevel{bootstrap, 2})),
            "\x0f" + Encode(bootstrap) + "\x02");
  EXPECT_EQ(Encode(PlacementChange(rebalance::JoinAtLevel{join, 2})),
            "\x10" + Encode(join) + "\x02");
  EXPECT_EQ(Encode(PlacementChange(rebalance::RaiseFormatLevel{2, {NodeId{4}}})),
            "\x11\x02\x01\x04");
  EXPECT_EQ(Encode(PlacementChange(rebalance::NoteComparison{ShardId{7}, "x"})), "\x12\x07\x01x");
}

template <class T>
void ExpectEncoding(const T& value, const std::string& bytes) {
  EXPECT_EQ(Encode(value), bytes);
  const Result<T> decoded = Decode<T>(bytes);
  EXPECT_TRUE(decoded && Encode(*decoded) == bytes) << testing::PrintToString(bytes);
}

txn::Attempt SomeAttempt() { return {{1, 2}, ShardId{3}, 4, 5, {6, 7}}; }
constexpr char kAttemptBytes[] = "\x01\x02\x03\x04\x05\x06\x07";

TEST(GoldenLevel2Test, NewEnumeratorsFollowThoseOfLevel1) {
  using enum CommandKind;
  ExpectEncoding(std::vector{kCrossShardBatch, kTransactionStep, kFence}, "\x03\x09\x0a\x0b");
  ExpectEncoding(std::vector{BatchOpKind::kGet, BatchOpKind::kAdd, BatchOpKind::kTouch},
                 "\x03\x03\x04\x05");
  ExpectEncoding(Method::kReadBatch, "\x1b");
}

TEST(GoldenLevel2Test, ValuesFollowAResultOnlyIfItHasAny) {
  CommandResult result{Errc::kOk, 9, true, 8, "d", {{7, false, 6}}};
  const std::string level_1 = "\x00\x09\x01\x08\x01"s + "d\x01\x07\x00\x06"s;
  ExpectEncoding(result, level_1);
  result.values = {""};
  ExpectEncoding(result, level_1 + "\x01\x00"s);
  result.values = {"x", "yz"};
  ExpectEncoding(result, level_1 + "\x02\x01x\x02yz");
}

TEST(GoldenLevel2Test, AnEmptyOrTruncatedListOfValuesIsMalformed) {
  for (const std::string& values : {"\x00"s, "\x01"s, "\x02\x01x"s, "\x01\x01xy"s}) {
    EXPECT_FALSE(Decode<CommandResult>(Encode(CommandResult{}) + values))
        << testing::PrintToString(values);
  }
}

TEST(GoldenLevel2Test, AStepHasItsKindBeforeItsFields) {
  const txn::LogPosition position{Epoch{9}, Slot{10}};
  const CommandResult others{.ops = {{12}}, .values = {"v"}};
  ExpectEncoding<txn::Step>(txn::Prepare{SomeAttempt(), {8, 9}, 10},
                            "\x00"s + kAttemptBytes + "\x02\x08\x09\x0a");
  ExpectEncoding<txn::Step>(txn::Decide{SomeAttempt(), {{ShardId{8}, position}}, {11}, others},
                            "\x01"s + kAttemptBytes + "\x01\x08\x09\x0a\x01\x0b" + Encode(others));
  ExpectEncoding<txn::Step>(txn::Resolve{{3, 4}, position}, "\x02\x03\x04\x01\x09\x0a");
  ExpectEncoding<txn::Step>(txn::Resolve{{3, 4}, std::nullopt}, "\x02\x03\x04\x00"s);
  ExpectEncoding<txn::Step>(txn::Query{{1, 2}, 4}, "\x03\x01\x02\x04");
  ExpectEncoding<txn::Step>(txn::Forget{{{5, 6}, {7, 8}}}, "\x04\x02\x05\x06\x07\x08");
}

TEST(GoldenLevel2Test, ReadsAndFencesHaveTheirFieldsInOrder) {
  ExpectEncoding(txn::ReadBatch{{{BatchOpKind::kGet, "k"}}, {7}, false},
                 "\x01\x03\x01k\x00\x00\x00\x00\x00\x01\x07\x00"s);
  ExpectEncoding(txn::Fence{1, 2}, "\x01\x02");
  ExpectEncoding(txn::FenceState{Slot{1}, 2, 3}, "\x01\x02\x03");
}

class GoldenTransactionRowsTest : public testing::Test, protected store::MachineOnDisk {
 protected:
  GoldenTransactionRowsTest() {
    time_ms() = 3;
    Do(store::PutCommand("n", "40", 20));
  }
  // In slot 2.
  void PrepareAdd() {
    Do(txn::StepCommand(txn::Prepare{SomeAttempt(), {8}, 9}, {{BatchOpKind::kAdd, "n", "2"}}));
  }
  std::string Row(const std::string& key) { return engine().Get(key).value().value_or("(none)"); }
};

TEST_F(GoldenTransactionRowsTest, AnIntentIsStoredUnderItsAttempt) {
  PrepareAdd();
  const std::string position_time_and_keep = "\x01\x02\x03\x09";
  const std::string ops = "\x01\x04\x01n\x01"s + "2\x00\x00\x00\x00"s;
  const std::string found = "\x01\x01\x01\x17\x02\x01\x02"s + "42";
  const std::string answer = "\x00\x00\x00\x00\x02\x01\x02\x01\x01\x00\x00\x01\x02"s + "42";
  EXPECT_EQ(Row("t\x01\x02"), kAttemptBytes + position_time_and_keep + ops + found + answer);
}

TEST_F(GoldenTransactionRowsTest, TheResultsOfACommitAreStoredAsAnIdempotentAnswer) {
  PrepareAdd();
  Do(txn::StepCommand(txn::Resolve{{1, 2}, txn::LogPosition{Epoch{1}, Slot{2}}}));
  EXPECT_EQ(Row("i\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02"s),
            "\xa0\x1f\x00\x00\x00\x00\x00\x00\x01\x02\x00\x17"s);  // it expires at 4000
}

TEST_F(GoldenTransactionRowsTest, ADecisionIsStoredUnderItsAttempt) {
  const txn::Prepared prepared{ShardId{8}, {Epoch{9}, Slot{10}}};
  Do(txn::StepCommand(txn::Decide{SomeAttempt(), {prepared}, {1}, {.ops = {{}, {}}}},
                      {{BatchOpKind::kGet, "n"}}));
  Do(txn::StepCommand(txn::Query{{5, 6}, 7}));
  EXPECT_EQ(Row("u\x01\x02"), "\x01\x02\x04\x01\x08\x09\x0a");
  EXPECT_EQ(Row("u\x05\x06"), "\x05\x06\x07\x00"s);
}

TEST_F(GoldenTransactionRowsTest, FencesShareOneRow) {
  Do(txn::FenceCommand({7, 10}));
  Do(txn::FenceCommand({8, 11}));
  EXPECT_EQ(Row("mfences"), "\x02\x07\x02\x0d\x08\x03\x0e");
}

}  // namespace
}  // namespace decree::formats
