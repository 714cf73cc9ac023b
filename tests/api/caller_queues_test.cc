// A Router whose nodes have more to do than they can.
#include <gtest/gtest.h>

#include "kv/api/transaction.h"
#include "kv/routing/send_window.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class BusyLeaderTest : public CallerTest {
 protected:
  BusyLeaderTest() {
    Do(PutOperation("k"));
    courier_.on_call = [this](const SeenCall& call) -> std::optional<RpcResponse> {
      if (call.request.body.find("waits") == std::string::npos) return Serves(call);
      ++attempts_;
      return std::nullopt;
    };
    Start(PutOperation("waits"));
  }
  void ServeForASecond(const Operation& operation) {
    for (int i = 0; i < 10; ++i) {
      Start(operation);
      executor_.RunFor(100ms);
    }
  }
  int attempts_ = 0;
};

TEST_F(BusyLeaderTest, AWriteIsNotRepeatedWhileOthersOfItsShardAreServed) {
  ServeForASecond(PutOperation("k"));
  EXPECT_EQ(attempts_, 1);
  executor_.RunFor(600ms);
  EXPECT_EQ(attempts_, 2) << "now the leader is silent";
}

TEST_F(BusyLeaderTest, ReadsSayNothingOfWrites) {
  ServeForASecond(GetOperation("k"));
  EXPECT_EQ(attempts_, 2);
}

TEST_F(CallerTest, WritesToACrowdedNodeWaitWithoutASequenceAndTheLateGiveWay) {
  UseWindow(1);
  Do(PutOperation("0"));
  courier_.delay = 450ms;
  std::map<char, std::shared_ptr<std::optional<OperationResult>>> results;
  for (char key = '1'; key <= '8'; ++key) {
    results[key] = Start(PutOperation({key}));
    executor_.RunFor(1ms);
  }
  executor_.RunFor(3s);
  std::string sent;
  for (const SeenCall& call : courier_.CallsOf(CommandKind::kPut)) {
    sent += call.command().key;
    EXPECT_EQ(call.command().session.acked_below, sent.size());
  }
  EXPECT_EQ(sent, "012387");
  EXPECT_EQ(results['4']->value().code, Errc::kBusy) << "certainly not applied";
}

TEST_F(CallerTest, AWriteThatWaitsForALockLeavesTheWindowToOthers) {
  UseWindow(1);
  Do(PutOperation("k"));
  int attempts = 0;
  courier_.on_call = [&](const SeenCall& call) -> std::optional<RpcResponse> {
    if (call.command().key != "locked") return Serves(call);
    if (++attempts > 1) return std::nullopt;
    return RpcResponse{.code = Errc::kBusy, .info = {{RefusalCause::kKeyLocked}}};
  };
  Start(PutOperation("locked"));
  executor_.RunFor(100ms);
  ASSERT_EQ(attempts, 2);
  const auto other = Start(PutOperation("k"));
  executor_.RunFor(10ms);
  EXPECT_TRUE(other->has_value());
}

// They fill their window, and each is followed by more puts than a session has room for.
TEST_F(CallerTest, BatchesThatWaitForALostShardDelayNoPut) {
  UseWindow(4);
  map_ = MapOf({1, 2, 3}, 1, 2);
  std::map<ShardId, std::string> keys;
  for (char key = 'a'; keys.size() < 2; ++key) keys[map_->Locate({&key, 1})] = key;
  courier_.on_call = [&](const SeenCall& call) -> std::optional<RpcResponse> {
    if (call.command().kind == CommandKind::kCrossShardBatch) return std::nullopt;
    return Serves(call);
  };
  courier_.delay = 1us;
  const Operation batch{.kind = OperationKind::kBatch,
                        .ops = {{.key = keys[ShardId{0}]}, {.key = keys[ShardId{1}]}},
                        .timeout = 1h};
  for (int round = 0; round < 6; ++round) {
    Start(batch);
    std::shared_ptr<std::optional<OperationResult>> last;
    for (int i = 0; i < 1'100; ++i) last = Start(PutOperation(keys[ShardId{1}]));
    executor_.RunFor(10ms);
    ASSERT_TRUE(last->has_value()) << round;
  }
  EXPECT_EQ(courier_.CallsOf(CommandKind::kOpenSession).size(), 2U);
}

TEST_F(CallerTest, QuickAnswersKeepTheWindowOpen) {
  UseWindow(64);
  for (int i = 0; i < 20; ++i) Do(GetOperation("k"));
  courier_.on_call = nullptr;
  courier_.calls.clear();
  for (int i = 0; i < 100; ++i) Start(GetOperation("k"));
  EXPECT_EQ(courier_.calls.size(), 64U);
}

TEST_F(CallerTest, OperationsBeyondTheLimitOfBytesAreRefused) {
  courier_.on_map = nullptr;
  std::vector<std::shared_ptr<std::optional<OperationResult>>> results(260);
  for (auto& result : results) result = Start(PutOperation("k", std::string(kMaxValueBytes, 'v')));
  executor_.RunFor(1ms);
  EXPECT_FALSE(results[250]->has_value());
  EXPECT_EQ(results.back()->value().code, Errc::kBusy);
}

TEST_F(CallerTest, NobodyStaysInTheQueueOfANodeThatHangs) {
  UseWindow(1);
  const NodeId hangs = Do(PutOperation("k")).node;
  const Instant elected = executor_.Now() + 650ms;
  courier_.on_call = [&](const SeenCall& call) -> std::optional<RpcResponse> {
    if (call.node == hangs) return std::nullopt;
    return call.at < elected ? Refuses(Errc::kNotLeader, hangs) : Serves(call);
  };
  Start(PutOperation("fills the window"));
  Operation put = PutOperation("k");
  put.timeout = 1100ms;  // too little to wait there twice
  const OperationResult result = Do(put);
  EXPECT_EQ(result.code, Errc::kOk);
  EXPECT_NE(result.node, hangs);
}

TEST_F(CallerTest, WhoseTurnComesAtTheLastMomentIsNotSent) {
  UseWindow(1);
  Do(PutOperation("k"));
  courier_.delay = 480ms;
  Start(PutOperation("k"));
  Operation impatient = PutOperation("k");
  impatient.timeout = 500ms;
  EXPECT_EQ(Do(impatient).code, Errc::kBusy);
}

TEST_F(CallerTest, TheQueueSurvivesAPauseOfTheNode) {
  map_ = MapOf({1});
  UseWindow(SendWindow::kMost);
  Do(PutOperation("k"));
  Operation put = PutOperation("k");
  put.timeout = 5s;
  courier_.delay = 3s;
  std::vector<std::shared_ptr<std::optional<OperationResult>>> results(2 * SendWindow::kFirst);
  for (auto& result : results) result = Start(put);
  courier_.delay = 1ms;
  executor_.RunFor(5s);
  for (const auto& result : results) ASSERT_EQ(result->value().code, Errc::kOk);
}

TEST_F(CallerTest, ReadsBeyondTheWindowWaitAndWereNeverSent) {
  UseWindow(SendWindow::kMost);
  Do(GetOperation("k"));
  courier_.calls.clear();
  courier_.delay = 400ms;
  Operation get = GetOperation("k");
  for (std::size_t i = 0; i < SendWindow::kFirst; ++i) Start(get);
  get.timeout = 300ms;
  const auto waits = Start(get);
  const auto write = Start(PutOperation("k"));
  executor_.RunFor(900ms);
  EXPECT_EQ(waits->value().code, Errc::kBusy);
  EXPECT_EQ(waits->value().attempts, 0u);
  EXPECT_EQ(write->value().code, Errc::kOk) << "writes have a window of their own";
  EXPECT_EQ(courier_.calls.size(), SendWindow::kFirst + 2);  // with the session's opening
}

}  // namespace
}  // namespace decree
