// What an idempotency key counts for, and what comes before a batch that has one.
#include "kv/routing/idempotency.h"

#include <set>

#include "kv/base/codec.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

Operation Keyed(Operation operation, std::string key = "key") {
  operation.idempotency_key = std::move(key);
  return operation;
}

Operation DeleteOperation(std::string key) {
  Operation operation;
  operation.kind = OperationKind::kDelete;
  operation.key = std::move(key);
  return operation;
}

Operation BatchOfOne(std::string value) {
  Operation operation;
  operation.kind = OperationKind::kBatch;
  operation.ops = {{BatchOpKind::kPut, "a", std::move(value), {}, 0}};
  return operation;
}

std::pair<std::uint64_t, std::uint64_t> NameOf(const Operation& operation) {
  const OnceToken token = TokenOf(operation).value();
  return {token.name_high, token.name_low};
}

TEST(IdempotencyKeyTest, CountsForOneKindOfWriteAndOneKey) {
  const std::set names = {
      NameOf(Keyed(PutOperation("a"))),          NameOf(Keyed(PutOperation("b"))),
      NameOf(Keyed(PutOperation("a"), "other")), NameOf(Keyed(PutOperation("ak"), "ey")),
      NameOf(Keyed(DeleteOperation("a"))),       NameOf(Keyed(BatchOfOne("1"))),
      NameOf(ClaimOf(Keyed(BatchOfOne("1"))))};
  EXPECT_EQ(names.size(), 7u);
  EXPECT_EQ(NameOf(Keyed(PutOperation("a", "1"))), NameOf(Keyed(PutOperation("a", "2"))));
  EXPECT_FALSE(TokenOf(PutOperation("a")));
}

TEST(IdempotencyKeyTest, WhatIsAskedIsValueConditionAndTimeToLiveAndNotHowLongToWait) {
  const Operation put = Keyed(PutOperation("a"));
  const auto asked = [](const Operation& operation) { return TokenOf(operation)->asked; };
  Operation other = put;
  other.timeout = 5ms;
  EXPECT_EQ(asked(other), asked(put));
  other.ttl_ms = 5;
  EXPECT_NE(asked(other), asked(put));
  other = put;
  other.condition.kind = ConditionKind::kAbsent;
  EXPECT_NE(asked(other), asked(put));
  EXPECT_NE(asked(Keyed(PutOperation("a", "w"))), asked(put));
  EXPECT_NE(asked(Keyed(BatchOfOne("1"))), asked(Keyed(BatchOfOne("2"))));
}

// Nodes of different versions compute the same (docs/internals/storage-formats.md): this one must
// not change.
TEST(IdempotencyKeyTest, TheTokenIsWrittenInStone) {
  const OnceToken token = TokenOf(Keyed(PutOperation("a", "v"))).value();
  EXPECT_EQ(token.name_high, 0x2342c9f74212e124u);
  EXPECT_EQ(token.name_low, 0xc7e2ccb491388bfbu);
  EXPECT_EQ(token.asked, 0x3e34750a78ca6fe3u);
}

class IdempotencyKeyCallerTest : public CallerTest {
 protected:
  std::vector<CommandKind> Sent() const {
    std::vector<CommandKind> kinds;
    for (const SeenCall& call : courier_.calls) {
      const CommandKind kind = call.command().kind;
      if (kind != CommandKind::kOpenSession) kinds.push_back(kind);
    }
    return kinds;
  }
};

TEST_F(IdempotencyKeyCallerTest, EveryAttemptOfAWriteCarriesItsToken) {
  courier_.on_call = [this](const SeenCall& call) -> std::optional<RpcResponse> {
    if (courier_.calls.size() < 4) return Refuses(Errc::kUnavailable);
    return Serves(call);
  };
  const Operation put = Keyed(PutOperation("a"));
  EXPECT_EQ(Do(put).code, Errc::kOk);
  const auto puts = courier_.CallsOf(CommandKind::kPut);
  ASSERT_GT(puts.size(), 1u);
  for (const SeenCall& call : puts) {
    ASSERT_TRUE(call.command().once);
    EXPECT_EQ(Encode(*call.command().once), Encode(*TokenOf(put)));
  }
}

TEST_F(IdempotencyKeyCallerTest, ABatchClaimsItsKeyThenGoes) {
  const Operation batch = Keyed(BatchOfOne("1"));
  EXPECT_EQ(Do(batch).code, Errc::kOk);
  EXPECT_EQ(Sent(), (std::vector{CommandKind::kClaim, CommandKind::kBatch}));
  const Command claim = courier_.CallsOf(CommandKind::kClaim)[0].command();
  EXPECT_EQ(claim.once->asked, TokenOf(batch)->asked) << "for what the batch asks";
  EXPECT_EQ(Do(BatchOfOne("1")).code, Errc::kOk);
  EXPECT_EQ(Sent().size(), 3u) << "without a key there is nothing to claim";
}

TEST_F(IdempotencyKeyCallerTest, ABatchWhoseKeyIsTakenIsNotSent) {
  courier_.on_call = [](const SeenCall& call) {
    CommandResult refused;
    refused.code = Errc::kImpossible;
    refused.detail = "used";
    return Executes(refused, call.node);
  };
  const OperationResult result = Do(Keyed(BatchOfOne("1")));
  EXPECT_EQ(result.code, Errc::kImpossible);
  EXPECT_EQ(result.detail, "used");
  EXPECT_EQ(Sent(), std::vector{CommandKind::kClaim});
}

TEST_F(IdempotencyKeyCallerTest, AnUnansweredClaimLeavesNoDoubtAboutTheBatch) {
  courier_.on_call = nullptr;
  const OperationResult result = Do(Keyed(BatchOfOne("1")));
  EXPECT_FALSE(MaybeApplied(result.code)) << ErrcName(result.code);
  EXPECT_TRUE(IsRetryable(result.code));
  EXPECT_EQ(caller_->under_way(), 0u);
}

TEST_F(IdempotencyKeyCallerTest, ACancelledBatchIsAnsweredOnceAndStaysHome) {
  const auto place = Start(Keyed(BatchOfOne("1")));
  const std::uint64_t id = last_id_;
  while (courier_.CallsOf(CommandKind::kClaim).empty()) executor_.RunFor(1ms);
  caller_->Cancel(id);
  executor_.RunFor(3s);
  ASSERT_TRUE(place->has_value());
  EXPECT_EQ((*place)->code, Errc::kCancelled);
  EXPECT_TRUE(courier_.CallsOf(CommandKind::kBatch).empty());
}

TEST_F(IdempotencyKeyCallerTest, KeysThatMakeNoSenseAreRefused) {
  EXPECT_EQ(Do(Keyed(PutOperation("a"), std::string(255, 'k'))).code, Errc::kOk);
  EXPECT_EQ(Do(Keyed(PutOperation("a"), std::string(256, 'k'))).code, Errc::kInvalidArgument);
  EXPECT_EQ(Do(Keyed(GetOperation("a"))).code, Errc::kInvalidArgument);
}

}  // namespace
}  // namespace decree
