#include "server/node/clock/clock_monitor.h"

#include <gtest/gtest.h>

#include <utility>

#include "kv/base/codec.h"

namespace decree::node {
namespace {

class ClockMonitorTest : public testing::Test, public Executor {
 protected:
  void Post(Task task) override { task(); }
  TimerId RunAt(Instant when, Task task) override {
    tick_ = {when, std::move(task)};
    return {};
  }
  void Cancel(TimerId /*timer*/) override { tick_ = {}; }
  Instant Now() override { return now_; }
  WallMs WallNow() override { return 1'700'000'000'000 + static_cast<WallMs>(now_.ns / 1'000'000); }
  std::uint64_t RandomWord() override { return 4; }

  void SetUp() override { monitor_.SetMembers(NodeId{1}, {NodeId{1}, NodeId{2}, NodeId{3}}); }
  void Reply(std::uint32_t node, Errc code, std::int64_t ahead_ms = 0) {
    RpcResponse response;
    response.code = code;
    response.body = Encode(AddMs(WallNow(), ahead_ms));
    calls_.extract(NodeId{node}).mapped()(response);
  }
  void RunTick() {
    now_ = tick_.first;
    std::exchange(tick_.second, nullptr)();
  }

  Instant now_{0};
  std::pair<Instant, Task> tick_;
  std::map<NodeId, RpcReply> calls_;
  int moves_ = 0;
  ClockMonitor monitor_{
      *this,
      {[this](NodeId to, const RpcRequest&, RpcReply reply) { calls_[to] = std::move(reply); },
       [this](const ClusterClock&, bool moved) { moves_ += moved ? 1 : 0; },
       [](LogLevel, std::string_view) {}}};
};

TEST_F(ClockMonitorTest, MeasuresItsOwnSkewAgainstThePeers) {
  Reply(2, Errc::kOk, 60'000);
  Reply(3, Errc::kOk, 60'000);
  const std::map<NodeId, std::int64_t> skews{{NodeId{1}, -60'000}, {NodeId{2}, 0}, {NodeId{3}, 0}};
  EXPECT_EQ(monitor_.Report().skew_ms, skews);
}

TEST_F(ClockMonitorTest, WakesShardsOnlyWhenTheTimeMoves) {
  Reply(2, Errc::kOk);
  Reply(3, Errc::kOk);
  const int known = moves_;
  RunTick();
  Reply(2, Errc::kOk, 60'000);
  EXPECT_EQ(moves_, known);
  Reply(3, Errc::kOk, 60'000);
  EXPECT_EQ(moves_, known + 1);
}

TEST_F(ClockMonitorTest, DropsLateAnswersAndOldSamples) {
  Reply(3, Errc::kOk);
  now_ = now_ + 2s;
  Reply(2, Errc::kOk);
  EXPECT_FALSE(monitor_.Report().skew_ms.contains(NodeId{2}));
  while (now_ < Instant{0} + 15s) RunTick();
  EXPECT_FALSE(monitor_.Report().cluster.from_majority);
}

}  // namespace
}  // namespace decree::node
