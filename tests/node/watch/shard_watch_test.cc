// Those who watch a shard, at the hosts of its replicas.
#include <gtest/gtest.h>

#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

constexpr std::uint64_t kPlenty = std::uint64_t{1} << 20;

WatchRequest After(std::uint64_t version, std::uint64_t wait_ms = 0, std::string prefix = {}) {
  return {std::move(prefix), WatchFrom::kVersion, version, wait_ms, kPlenty};
}

// A poll that may stay without an answer for a while.
struct Asked {
  std::optional<RpcResponse> response;
  bool ok() const { return response && response->code == Errc::kOk; }
  WatchResult result() const {
    EXPECT_TRUE(ok()) << (response ? response->detail : "no answer");
    return ok() ? Decode<WatchResult>(response->body).value() : WatchResult{};
  }
};
using AskedPtr = std::shared_ptr<Asked>;

AskedPtr Ask(KvShard& host, WatchRequest request) {
  auto asked = std::make_shared<Asked>();
  host.watches().Watch(std::move(request),
                       [asked](RpcResponse response) { asked->response = response; });
  return asked;
}

class WatchTest : public testing::Test {
 protected:
  explicit WatchTest(std::uint32_t voters = 3) : cluster_(voters) {}

  bool Answered(const AskedPtr& asked, Duration limit = 20s) {
    return cluster_.executor().RunUntil([&] { return asked->response.has_value(); }, limit);
  }
  // Where the watch of this shard begins.
  std::uint64_t Begin() {
    const AskedPtr asked = Ask(*cluster_.AwaitLeader(), WatchRequest{});
    EXPECT_TRUE(Answered(asked));
    return asked->result().after;
  }
  HostCluster cluster_;
};

TEST_F(WatchTest, IsToldWhatIsWrittenToItsKeys) {
  cluster_.OpenVoters(3);
  Verdict(cluster_.Put("a", "before"));
  const std::uint64_t start = Begin();
  const AskedPtr ours = Ask(*cluster_.Leader(), After(start, 5000, "a"));
  const AskedPtr others = Ask(*cluster_.Leader(), After(start, 5000, "b"));
  Verdict(cluster_.Put("x", "1"));
  cluster_.executor().RunFor(1s);
  EXPECT_FALSE(ours->response || others->response);
  const std::uint64_t version = Verdict(cluster_.Put("a1", "2")).version;
  ASSERT_TRUE(Answered(ours, 10ms));
  const WatchResult result = ours->result();
  ASSERT_EQ(result.events.size(), 1u);
  EXPECT_EQ(result.events[0].key, "a1");
  EXPECT_EQ(result.events[0].value, "2");
  EXPECT_EQ(result.after, version);
  EXPECT_FALSE(others->response);
  ASSERT_TRUE(Answered(others, 5s));
  EXPECT_TRUE(others->result().events.empty()) << "its wait is over";
  EXPECT_EQ(others->result().after, version);
}

TEST_F(WatchTest, ALargeValueReachesManyWatchersInSeveralTasks) {
  cluster_.OpenVoters(3);
  const std::uint64_t start = Begin();
  std::vector<AskedPtr> polls;
  for (int i = 0; i < 40; ++i) polls.push_back(Ask(*cluster_.Leader(), After(start, 5000)));
  const Command put{CommandKind::kPut, {}, "k", std::string(kPlenty / 2, 'v'), {}, 0};
  cluster_.Leader()->Write(put, [](const RpcResponse&) {});
  std::ptrdiff_t answered = 0;
  ASSERT_TRUE(cluster_.executor().RunUntil(
      [&] {
        const auto before = std::exchange(answered, std::ranges::count_if(polls, &Asked::ok));
        EXPECT_LE(answered - before, 8);
        return answered == std::ssize(polls);
      },
      100ms));
  for (const AskedPtr& poll : polls) EXPECT_EQ(poll->result().events.size(), 1u);
}

TEST_F(WatchTest, WhatWasWrittenBeforeItAsksAgainIsThere) {
  cluster_.OpenVoters(3);
  const std::uint64_t start = Begin();
  Verdict(cluster_.Put("a", "1"));
  Verdict(cluster_.Put("b", "2"));
  const AskedPtr asked = Ask(*cluster_.Leader(), After(start, 5000));
  ASSERT_TRUE(Answered(asked, 10ms));
  EXPECT_EQ(asked->result().events.size(), 2u);
}

TEST_F(WatchTest, GoesOnAtTheNextLeader) {
  cluster_.OpenVoters(3);
  const std::uint64_t start = Begin();
  KvShard* old = cluster_.AwaitLeader();
  const AskedPtr waiting = Ask(*old, After(start, 60'000));
  HostNode& cut = cluster_.NodeOf(*old);
  cut.cut_off = true;
  ASSERT_TRUE(Answered(waiting, 5s)) << "it notices that it leads no more";
  EXPECT_EQ(waiting->response->code, Errc::kNotLeader);
  Verdict(cluster_.Put("a", "1"));
  const AskedPtr asked = Ask(*cluster_.Leader(), After(start, 5000));
  ASSERT_TRUE(Answered(asked));
  ASSERT_EQ(asked->result().events.size(), 1u);
  EXPECT_EQ(Ask(*cluster_.Follower().shard, After(start))->response->code, Errc::kNotLeader);
}

TEST_F(WatchTest, ACloseAnswersEverybody) {
  cluster_.OpenVoters(3);
  const AskedPtr waiting = Ask(*cluster_.AwaitLeader(), After(Begin(), 60'000));
  cluster_.executor().RunFor(100ms);
  ASSERT_FALSE(waiting->response);
  cluster_.Leader()->host().Close();
  EXPECT_EQ(waiting->response->code, Errc::kUnavailable);
}

// Without a majority nobody can say that the shard is watched.
TEST_F(WatchTest, DoesNotBeginWithoutAMajority) {
  cluster_.OpenVoters(3);
  KvShard* leader = cluster_.AwaitLeader();
  cluster_.NodeOf(*leader).cut_off = true;
  const AskedPtr asked = Ask(*leader, WatchRequest{});
  ASSERT_TRUE(Answered(asked, 5s));
  EXPECT_NE(asked->response->code, Errc::kOk);
}

class ShortHistoryTest : public WatchTest {
 protected:
  ShortHistoryTest() {
    for (auto& [id, node] : cluster_.nodes()) {
      node->config_.history = limits_;
      node->factory =
          [this](store::Engine& engine,
                 const consensus::Config& genesis) -> Result<std::unique_ptr<store::KvMachine>> {
        auto machine = store::KvMachine::OpenWith({}, engine, genesis, limits_);
        if (!machine) return machine.error();
        return std::unique_ptr<store::KvMachine>(std::move(*machine));
      };
    }
    cluster_.OpenVoters(3);
  }
  const store::KvMachine& machine() {
    return cluster_.AwaitLeader()->machine();
  }
  const store::HistoryLimits limits_{.keep_ms = 3000, .renew_ms = 500};
};

TEST_F(ShortHistoryTest, LastsAsLongAsSomebodyAsksAndThenGoes) {
  const std::uint64_t start = Begin();
  Verdict(cluster_.Put("a", "1"));
  WallMs before = cluster_.Leader()->host().facts().time_ms;
  for (int i = 0; i < 20; ++i) {
    const AskedPtr asked = Ask(*cluster_.AwaitLeader(), After(start + 1, 1000));
    ASSERT_TRUE(Answered(asked));
    EXPECT_FALSE(asked->result().reset);
    EXPECT_GT(asked->result().time_ms, before) << "time moves on without writes";
    before = asked->result().time_ms;
  }
  const std::uint64_t last = cluster_.Leader()->host().facts().last_version;
  EXPECT_EQ(machine().history().first, 0u) << "older than the history reaches back";
  Verdict(cluster_.Put("a", "2"));
  cluster_.executor().RunFor(2900ms);
  const AskedPtr young = Ask(*cluster_.AwaitLeader(), After(last));
  ASSERT_TRUE(Answered(young));
  EXPECT_EQ(young->result().events.size(), 1u);
  cluster_.executor().RunFor(8s);
  EXPECT_EQ(machine().history().first, 0u) << "nobody needs it any more";
  const AskedPtr late = Ask(*cluster_.AwaitLeader(), After(last));
  ASSERT_TRUE(Answered(late));
  EXPECT_TRUE(late->result().reset);
}

}  // namespace
}  // namespace decree::node
