// What a RetryPolicy makes of an operation: how often it is sent, how soon, and what its end says.
#include <gtest/gtest.h>

#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class RetryTest : public CallerTest {
 protected:
  Operation With(Operation operation, const RetryPolicy& retry) {
    operation.retry = retry;
    return operation;
  }
  // How often it was sent within its two seconds.
  std::size_t Sends(const Operation& operation) {
    courier_.calls.clear();
    Do(operation);
    return courier_.calls.size();
  }
};

TEST_F(RetryTest, TheLastAttemptThatFailsEndsIt) {
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kBusy); };
  const auto result = Start(With(GetOperation("k"), {.max_attempts = 3}));
  executor_.RunFor(300ms);
  ASSERT_TRUE(result->has_value()) << "long before its time is over";
  EXPECT_EQ((*result)->code, Errc::kBusy);
  EXPECT_EQ((*result)->attempts, 3u);
  EXPECT_GT(Sends(GetOperation("k")), 10u) << "by default as often as there is time for";
}

TEST_F(RetryTest, AnAttemptElsewhereCountsAndARedirectDoesNot) {
  courier_.on_call = courier_.on_open = [](const SeenCall& call) {
    return call.node == NodeId{3} ? Serves(call) : Refuses(Errc::kNotLeader, NodeId{3});
  };
  EXPECT_EQ(Do(With(PutOperation("k"), {.max_attempts = 1})).code, Errc::kOk);
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kUnavailable); };
  EXPECT_EQ(Sends(With(PutOperation("k"), {.max_attempts = 2})), 2u);
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kNotLeader); };
  const OperationResult without = Do(With(PutOperation("k"), {.max_attempts = 1}));
  EXPECT_EQ(without.code, Errc::kUnavailable) << "certainly not done";
  EXPECT_EQ(without.attempts, 1u);
}

TEST_F(RetryTest, TheAnswerOfTheLastAttemptIsWaitedFor) {
  ASSERT_EQ(Do(PutOperation("k")).code, Errc::kOk);  // opens the session
  courier_.delay = 1500ms;
  const OperationResult late = Do(With(PutOperation("k"), {.max_attempts = 1}));
  EXPECT_EQ(late.code, Errc::kOk);
  EXPECT_EQ(late.attempts, 1u);
  courier_.on_call = nullptr;
  const OperationResult never = Do(With(PutOperation("k"), {.max_attempts = 1}));
  EXPECT_EQ(never.code, Errc::kOutcomeUnknown);
  EXPECT_EQ(never.attempts, 1u);
}

TEST_F(RetryTest, AnUnknownOutcomeCanBeTheEnd) {
  const RetryPolicy once_unknown{.when_outcome_unknown = false};
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kOutcomeUnknown); };
  const auto broken = Start(With(PutOperation("k"), once_unknown));
  executor_.RunFor(100ms);
  ASSERT_TRUE(broken->has_value()) << "at once";
  EXPECT_EQ((*broken)->code, Errc::kOutcomeUnknown);
  EXPECT_EQ((*broken)->attempts, 1u);
  EXPECT_GT(Sends(With(GetOperation("k"), once_unknown)), 1u) << "a read has no outcome";
  // What certainly did nothing is another matter.
  courier_.on_call = [this](const SeenCall& call) {
    return courier_.calls.size() < 4 ? Refuses(Errc::kBusy) : Serves(call);
  };
  courier_.calls.clear();
  EXPECT_EQ(Do(With(PutOperation("k"), once_unknown)).code, Errc::kOk);
}

TEST_F(RetryTest, ThePausesAreItsOwn) {
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kBusy); };
  const std::size_t eager = Sends(With(GetOperation("k"), {.backoff_max = 5ms}));
  const std::size_t usual = Sends(GetOperation("k"));
  const std::size_t calm =
      Sends(With(GetOperation("k"), {.backoff_first = 1000ms, .backoff_max = 1000ms}));
  EXPECT_GT(eager, 4 * usual);
  EXPECT_GT(usual, 2 * calm);
}

// ---- several keys of a shard ----

TEST_F(RetryTest, AReadOfManyKeysIsOneRequestAndIsRepeatedAsAny) {
  map_ = MapOf({1, 2, 3}, 1, 16);
  courier_.on_call = [this](const SeenCall& call) {
    if (courier_.calls.size() < 3) return Refuses(Errc::kUnavailable);
    RpcResponse response;
    response.body = Encode(ReadManyResult{{{"v", 7, 0}, {}}});
    response.served_by = call.node;
    return response;
  };
  Operation many;
  many.kind = OperationKind::kGetMany;
  many.keys = {"{t}a", "{t}b"};
  many.shard = ShardOf("t", 16);
  const OperationResult read = Do(many);
  EXPECT_EQ(read.code, Errc::kOk);
  ASSERT_EQ(read.many.rows.size(), 2u);
  EXPECT_EQ(read.many.rows[0].version, 7u);
  ASSERT_EQ(courier_.calls.size(), 3u);
  EXPECT_EQ(courier_.calls[2].request.method, Method::kReadMany);
  EXPECT_EQ(courier_.calls[2].request.shard, many.shard);
  courier_.on_call = nullptr;
  EXPECT_EQ(Do(many).code, Errc::kUnavailable) << "it changes nothing: no outcome is unknown";
  many.keys = {""};
  EXPECT_EQ(Do(many).code, Errc::kInvalidArgument);
}

}  // namespace
}  // namespace decree
