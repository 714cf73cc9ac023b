// The caller's sessions: opening, acknowledging, expiry and the sequence window.
#include <gtest/gtest.h>

#include <set>

#include "kv/api/implicit_session.h"
#include "kv/routing/operation.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

TEST_F(CallerTest, FirstWriteOpensASessionAndOthersWaitForIt) {
  std::vector<std::shared_ptr<std::optional<OperationResult>>> results;
  results.reserve(5);
  for (int i = 0; i < 5; ++i) results.push_back(Start(PutOperation("k" + std::to_string(i))));
  executor_.RunFor(100ms);
  EXPECT_EQ(courier_.CallsOf(CommandKind::kOpenSession).size(), 1u);
  const auto puts = courier_.CallsOf(CommandKind::kPut);
  ASSERT_EQ(puts.size(), 5u);
  const std::uint64_t client = courier_.calls[0].command().session.client;
  EXPECT_NE(client, 0u);
  for (std::size_t i = 0; i < puts.size(); ++i) {
    const SessionRef session = puts[i].command().session;
    EXPECT_EQ(session.client, client);
    EXPECT_EQ(session.sequence, i + 1);
    EXPECT_EQ(session.opened, 77u);
    EXPECT_EQ((*results[i])->code, Errc::kOk);
  }
}

TEST_F(CallerTest, AcknowledgesBelowTheOldestUnansweredSequence) {
  Do(PutOperation("a"));
  Do(PutOperation("b"));
  EXPECT_EQ(courier_.calls.back().command().session.acked_below, 2u);
  courier_.on_call = [](const SeenCall& call) -> std::optional<RpcResponse> {
    if (call.command().key == "slow") return std::nullopt;
    return Serves(call);
  };
  Start(PutOperation("slow"));  // sequence 3
  for (int i = 0; i < 3; ++i) Start(PutOperation("c"));
  executor_.RunFor(100ms);
  EXPECT_EQ(courier_.calls.back().command().session.sequence, 6u);
  EXPECT_EQ(courier_.calls.back().command().session.acked_below, 3u);
}

TEST_F(CallerTest, ARelayedWriteKeepsItsSessionAndReportsItsExpiry) {
  Operation put = PutOperation("a");
  put.session = {7, 3, 2, ImplicitlyOpened(100)};
  courier_.on_call = [](const SeenCall& call) {
    return Executes(FailedResult(Errc::kSessionExpired, "", 200), call.node);
  };
  const OperationResult result = Do(put);
  EXPECT_EQ(result.code, Errc::kSessionExpired);
  EXPECT_EQ(result.command.version, 200U);
  ASSERT_EQ(courier_.calls.size(), 1U);
  EXPECT_EQ(Encode(courier_.calls[0].command().session), Encode(put.session));
}

TEST_F(CallerTest, ARelayedWriteThatExpiresAfterALostResponseHasAnUnknownOutcome) {
  Operation put = PutOperation("a");
  put.session = {7, 3, 2, ImplicitlyOpened(100)};
  courier_.on_call = [this](const SeenCall& call) {
    if (courier_.calls.size() == 1) return Refuses(Errc::kOutcomeUnknown);
    return Executes(FailedResult(Errc::kSessionExpired, ""), call.node);
  };
  EXPECT_EQ(Do(put).code, Errc::kOutcomeUnknown);
  EXPECT_EQ(courier_.calls.size(), 2U);
}

TEST_F(CallerTest, ExpiredSessionIsReplacedUnderANewIdAndTheWriteSentAgain) {
  Do(PutOperation("a"));
  const std::uint64_t first = courier_.calls[0].command().session.client;
  courier_.on_call = [first](const SeenCall& call) {
    CommandResult result;
    if (call.command().session.client == first) result.code = Errc::kSessionExpired;
    return Executes(result, call.node);
  };
  EXPECT_EQ(Do(PutOperation("b")).code, Errc::kOk);
  const SessionRef last = courier_.calls.back().command().session;
  EXPECT_NE(last.client, first);
  EXPECT_EQ(last.sequence, 1u);
  EXPECT_EQ(courier_.CallsOf(CommandKind::kOpenSession).size(), 2u);
}

TEST_F(CallerTest, ExpiredSessionAfterAnUnansweredAttemptIsUnknown) {
  int attempts = 0;
  courier_.on_call = [&](const SeenCall& call) -> std::optional<RpcResponse> {
    if (++attempts == 1) return std::nullopt;
    CommandResult expired;
    expired.code = Errc::kSessionExpired;
    return Executes(expired, call.node);
  };
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kOutcomeUnknown);
  EXPECT_EQ(attempts, 2) << "not sent under another session";
}

TEST_F(CallerTest, SessionsThatAreLostAtOnceAreReopenedWithPauses) {
  courier_.on_call = [](const SeenCall& call) {
    CommandResult expired;
    expired.code = Errc::kSessionExpired;
    return Executes(expired, call.node);
  };
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kUnavailable);
  EXPECT_LT(courier_.calls.size(), 120u);
}

TEST_F(CallerTest, RefusedSessionEndsTheWritesThatWaitForIt) {
  courier_.on_open = [](const SeenCall&) { return Refuses(Errc::kUnauthorized); };
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kUnauthorized);
  EXPECT_EQ(courier_.calls.size(), 1u);
}

TEST_F(CallerTest, SessionThatCannotBeOpenedMakesWritesUnavailable) {
  courier_.on_open = [](const SeenCall&) { return Refuses(Errc::kNotLeader); };
  const OperationResult result = Do(PutOperation("k"));
  EXPECT_EQ(result.code, Errc::kUnavailable);
  EXPECT_EQ(result.detail, "shard " + ToString(result.shard.value_or(ShardId{})) +
                               " has no leader: a quorum of its voters is not reachable");
  courier_.on_open = nullptr;
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kOk);
}

TEST_F(CallerTest, WindowBoundsHowFarSequencesRunAhead) {
  courier_.on_call = nullptr;
  for (int i = 0; i < 3000; ++i) Start(PutOperation("k"));
  executor_.RunFor(100ms);
  EXPECT_EQ(courier_.CallsOf(CommandKind::kPut).size(), 1025u);
  EXPECT_EQ(courier_.CallsOf(CommandKind::kOpenSession).size(), 1u);
}

TEST_F(CallerTest, WritesContinueInOtherSessionsWhileOneWaits) {
  courier_.on_call = [](const SeenCall& call) -> std::optional<RpcResponse> {
    if (call.command().key == "waits") return std::nullopt;
    return Serves(call);
  };
  int done = 0;
  for (int round = 1; round <= 5; ++round) {
    Start(PutOperation("waits"));
    for (int i = 0; i < 3000; ++i) {
      caller_->Start(PutOperation("k"),
                     [&done](const OperationResult& result) { done += result.code == Errc::kOk; });
    }
    executor_.RunFor(100ms);
    EXPECT_EQ(done, round * 3000);
    executor_.RunFor(3s);
  }
  EXPECT_LE(courier_.CallsOf(CommandKind::kOpenSession).size(), 3u) << "sessions are reused";
  std::set<std::pair<std::uint64_t, std::uint64_t>> sequences;
  for (const SeenCall& call : courier_.CallsOf(CommandKind::kPut)) {
    const SessionRef session = call.command().session;
    sequences.emplace(session.client, session.sequence);
    EXPECT_LE(session.sequence - session.acked_below, 1024u);
  }
  EXPECT_EQ(sequences.size(), 5u * 3001) << "one for each write, however often it was sent";
}

}  // namespace
}  // namespace decree
