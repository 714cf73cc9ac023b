#include "kv/txn/batch.h"

#include "tests/txn/shard_fixture.h"

namespace decree::txn {
namespace {

class BatchTest : public ShardTest {
 protected:
  // The sum, or the name of the error.
  std::string Sum(const std::string& stored, const std::string& delta) {
    Do(PutCommand("n", stored));
    const CommandResult result = Do(BatchOf({AddOp("n", delta)}));
    const bool added = result.code == Errc::kOk;
    EXPECT_EQ(ValueOf("n"), added ? result.values.at(0) : stored);
    return added ? result.values.at(0) : std::string(ErrcName(result.code));
  }
  void StoreTheReadLimitAndOneByte() {
    Do(PutCommand("big1", std::string(kMaxValueBytes, 'x')));
    Do(PutCommand("big2", std::string(kMaxValueBytes, 'y')));
    Do(PutCommand("byte", "z"));
  }
};

TEST_F(BatchTest, AnAbsentCounterStartsAtZero) {
  const CommandResult result = Do(BatchOf({AddOp("n", "-5")}));
  EXPECT_THAT(result.values, ElementsAre("-5"));
  EXPECT_TRUE(result.ops.at(0).created);
  EXPECT_EQ(result.ops.at(0).version, Read("n").value().version);
}

TEST_F(BatchTest, AnExpiredCounterStartsAtZeroAndDoesNotExpire) {
  Do(PutCommand("n", "41", 10));
  time_ms() += 10;
  EXPECT_THAT(Do(BatchOf({AddOp("n")})).values, ElementsAre("1"));
  EXPECT_EQ(Read("n").value().expires_at_ms, 0U);
}

TEST_F(BatchTest, ASumIsStoredInItsShortestForm) {
  EXPECT_EQ(Sum("-0", "0"), "0");
  EXPECT_EQ(Sum("007", "-0"), "7");
  EXPECT_EQ(Sum("5", "-5"), "0");
}

TEST_F(BatchTest, OnlyAPlainDecimalNumberIsACounter) {
  for (const char* text :
       {"", "-", "+1", " 1", "1 ", "1\n", "1.0", "1e3", "0x1", "one", "9223372036854775808"}) {
    EXPECT_EQ(Sum(text, "1"), "impossible") << "value '" << text << "'";
    EXPECT_EQ(Sum("1", text), "invalid_argument") << "delta '" << text << "'";
  }
  EXPECT_EQ(Sum(std::string("1\0", 2), "1"), "impossible");
}

TEST_F(BatchTest, ACounterReachesBothLimitsAndDoesNotOverflow) {
  const std::string max = std::to_string(INT64_MAX);
  const std::string min = std::to_string(INT64_MIN);
  EXPECT_EQ(Sum("9223372036854775806", "1"), max);
  EXPECT_EQ(Sum("-9223372036854775807", "-1"), min);
  EXPECT_EQ(Sum("0", min), min);
  EXPECT_EQ(Sum(min, max), "-1");
  EXPECT_EQ(Sum(max, "1"), "impossible");
  EXPECT_EQ(Sum(min, "-1"), "impossible");
  EXPECT_EQ(Sum("-1", min), "impossible");
}

TEST_F(BatchTest, AnAddKeepsTheExpiryUnlessItHasATimeToLive) {
  Do(PutCommand("n", "1", 100));
  PassTime(10);
  EXPECT_EQ(Do(BatchOf({AddOp("n")})).ops.at(0).expires_at_ms, kStart + 100);
  EXPECT_EQ(Do(BatchOf({AddOp("n", "1", 500)})).ops.at(0).expires_at_ms, kStart + 510);
  PassTime(499);
  EXPECT_EQ(ValueOf("n"), "3");
  PassTime(1);
  EXPECT_FALSE(Has("n"));
}

TEST_F(BatchTest, AFailedAddNamesItsOperationAndNothingIsWritten) {
  Do(PutCommand("text", "abc"));
  const CommandResult result = Do(BatchOf({PutOp("k"), AddOp("n"), AddOp("text")}));
  EXPECT_EQ(result.code, Errc::kImpossible);
  EXPECT_EQ(result.ops.size(), 2U);
  EXPECT_EQ(result.detail, "operation 2: the value is not a signed 64-bit decimal number");
  EXPECT_THAT(result.values, IsEmpty());
  EXPECT_EQ(facts().keys, 1U);
}

TEST_F(BatchTest, ATouchKeepsTheValueAndGivesANewVersionAndExpiry) {
  const std::uint64_t version = Do(PutCommand("k", "kept", 10)).version;
  const CommandResult result = Do(BatchOf({TouchOp("k", 100)}));
  EXPECT_GT(result.ops.at(0).version, version);
  EXPECT_FALSE(result.ops.at(0).created);
  EXPECT_THAT(result.values, IsEmpty());
  PassTime(99);
  EXPECT_EQ(ValueOf("k"), "kept");
  PassTime(1);
  EXPECT_FALSE(Has("k"));
}

TEST_F(BatchTest, ATouchWithoutATimeToLiveRemovesTheExpiry) {
  Do(PutCommand("k", "kept", 10));
  Do(BatchOf({TouchOp("k", 0)}));
  PassTime(10);
  EXPECT_EQ(ValueOf("k"), "kept");
  EXPECT_EQ(RowsWith("e"), 0U);
}

TEST_F(BatchTest, ATouchOfAnAbsentOrExpiredKeyIsAFalseCondition) {
  Do(PutCommand("expired", "v", 10));
  time_ms() += 10;
  for (const char* key : {"expired", "absent"}) {
    EXPECT_EQ(Do(BatchOf({TouchOp(key, 100)})).code, Errc::kPreconditionFailed) << key;
    EXPECT_FALSE(Has(key));
  }
}

TEST_F(BatchTest, AGetSeesTheKeyAsItWasBeforeTheBatch) {
  const std::uint64_t version = Do(PutCommand("k", "old", 100)).version;
  const CommandResult result = Do(BatchOf({PutOp("k", "new"), GetOp("k"), GetOp("absent")}));
  EXPECT_THAT(result.values, ElementsAre("", "old", ""));
  EXPECT_EQ(result.ops.at(1).version, version);
  EXPECT_EQ(result.ops.at(1).expires_at_ms, kStart + 100);
  EXPECT_EQ(result.ops.at(2).version, 0U);
  EXPECT_EQ(ValueOf("k"), "new");
}

TEST_F(BatchTest, ABatchReadsUpToTheLimitAndNoByteMore) {
  StoreTheReadLimitAndOneByte();
  EXPECT_EQ(Do(BatchOf({GetOp("big1"), GetOp("big2")})).code, Errc::kOk);
  const CommandResult over = Do(BatchOf({PutOp("k"), GetOp("big1"), GetOp("big2"), GetOp("byte")}));
  EXPECT_EQ(over.code, Errc::kTooLarge);
  EXPECT_EQ(over.ops.size(), 3U);
  EXPECT_TRUE(over.values.empty());
  EXPECT_FALSE(Has("k"));
}

TEST_F(BatchTest, TouchedValuesCountAgainstTheReadLimitButReplacedOnesDoNot) {
  StoreTheReadLimitAndOneByte();
  EXPECT_EQ(Do(BatchOf({TouchOp("big1", 9), TouchOp("big2", 9), GetOp("byte")})).code,
            Errc::kTooLarge);
  EXPECT_EQ(Do(BatchOf({PutOp("big1"), DeleteOp("big2"), GetOp("byte")})).code, Errc::kOk);
}

TEST(MergeResultTest, ResultsGoToTheirPositions) {
  CommandResult whole{.ops = std::vector<BatchOpResult>(3)};
  MergeResult(whole, {.ops = {{7}, {8}}, .values = {"first", "last"}}, Positions{0, 2});
  MergeResult(whole, {.ops = {{9}}}, Positions{1});
  EXPECT_THAT(whole.values, ElementsAre("first", "", "last"));
  EXPECT_EQ(Encode(whole.ops), Encode(std::vector<BatchOpResult>{{7}, {9}, {8}}));
}

TEST(MergeResultTest, TheFailureAtTheLowestPositionStands) {
  const auto failure = [](Errc code, std::size_t position) {
    return CommandResult{.code = code, .ops = std::vector<BatchOpResult>(position)};
  };
  CommandResult whole{.ops = std::vector<BatchOpResult>(4)};
  MergeResult(whole, failure(Errc::kTooLarge, 2), Positions{2});
  MergeResult(whole, failure(Errc::kImpossible, 1), Positions{1});
  MergeResult(whole, failure(Errc::kPreconditionFailed, 3), Positions{3});
  MergeResult(whole, {.ops = {{9}}}, Positions{0});
  EXPECT_EQ(whole.code, Errc::kImpossible);
  EXPECT_EQ(whole.ops.size(), 1U);
}

TEST(MergeResultTest, TheReadLimitHoldsForAllShardsTogether) {
  CommandResult whole{.ops = std::vector<BatchOpResult>(3)};
  MergeResult(whole, {.ops = {{1}}, .values = {std::string(kMaxBatchReadBytes, 'x')}},
              Positions{0});
  EXPECT_EQ(whole.code, Errc::kOk);
  MergeResult(whole, {.ops = {{1}}, .values = {"y"}}, Positions{1});
  EXPECT_EQ(whole.code, Errc::kTooLarge);
  EXPECT_EQ(whole.ops.size(), 1U);
  EXPECT_TRUE(whole.values.empty());
}

TEST(ExpiryAfterTest, ZeroNeverExpiresAndALateExpiryDoesNotWrap) {
  EXPECT_EQ(ExpiryAfter(5, 0), 0U);
  EXPECT_EQ(ExpiryAfter(5, 2), 7U);
  EXPECT_EQ(ExpiryAfter(UINT64_MAX - 3, 10), UINT64_MAX - 1);
}

}  // namespace
}  // namespace decree::txn
