// Watches through the hub of a node, with real subscriptions to the others.
#include <gtest/gtest.h>

#include <deque>
#include <string>

#include "kv/api/split.h"
#include "kv/api/subscription.h"
#include "kv/routing/watch/watch_hub.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

using WatchedKeys = std::multiset<std::string>;  // "reset" stands for a reset

class WatchScenarioTest : public ScenarioTest {
 protected:
  struct Watcher {
    std::shared_ptr<const WatchSpec> spec;
    bool reads = true;
    WatchedKeys keys;
    std::uint64_t cursor = 0;
    Errc end = Errc::kOk;
  };
  // At machine 1.
  Watcher& Watch(const std::string& prefix, std::optional<std::uint64_t> cursor = std::nullopt) {
    watchers_.push_back({std::make_shared<WatchSpec>(WatchSpec{{prefix}, cursor, true})});
    Watcher& watcher = watchers_.back();
    Ask(watcher);
    world_.RunUntil([&] { return watcher.cursor != 0 || watcher.end != Errc::kOk; }, 5 * kSeconds);
    return watcher;
  }
  void Ask(Watcher& watcher) {
    cluster_->Start(1, {.kind = OperationKind::kWatch, .watch = watcher.spec},
                    [this, &watcher](const OperationResult& result) {
                      watcher.end = result.code;
                      if (result.code != Errc::kOk) return;
                      watcher.cursor = result.watch.cursor;
                      for (const auto& [item, cursor] : result.watch.entries) {
                        watcher.keys.insert(item->key.empty() ? "reset" : item->key);
                      }
                      if (watcher.reads) Ask(watcher);
                    });
  }
  // Returns soon enough that no keep-alive could have brought the events.
  WatchedKeys Write(const std::string& prefix, int count, std::size_t bytes = 1) {
    WatchedKeys keys;
    for (int i = 0; i < count; ++i) {
      const std::string key = *keys.insert(prefix + std::to_string(i));
      EXPECT_EQ(cluster_->Do(1, {OperationKind::kPut, key, std::string(bytes, 'v')}).code,
                Errc::kOk);
    }
    world_.RunFor(100 * kMillis);
    return keys;
  }
  RpcResponse& Call(Method method, std::string body) {
    RpcResponse& response = responses_.emplace_back(RpcResponse{Errc::kOutcomeUnknown});
    cluster_->node(1).core().OnRequest({}, {method, {}, 60'000, std::move(body)},
                                       [&](RpcResponse answer) { response = std::move(answer); });
    world_.RunFor(100 * kMillis);
    return response;
  }
  void Split() {
    cluster_->Admin(1, "POST", "/v1/admin/shards/0:split");
    EXPECT_TRUE(WaitUntil([&] { return cluster_->ranges().splits() == 1; }, 10 * kSeconds));
  }
  void TearDown() override {
    for (const std::string& failure : world_.failures()) ADD_FAILURE() << failure;
    cluster_.reset();  // it answers what is still open
  }

  std::deque<Watcher> watchers_;
  std::deque<RpcResponse> responses_;
};

TEST_F(WatchScenarioTest, EachWatcherGetsOnlyItsLaterKeysFromMoreThan64Shards) {
  Form(1, {.shards = 128});
  const Watcher& all = Watch("");
  Write("a/before", 1);
  const Watcher& a = Watch("a/");
  const Watcher& tagged = Watch("{t}");
  EXPECT_EQ(a.keys, Write("a/", 30));
  EXPECT_EQ(tagged.keys, Write("{t}", 2));
  EXPECT_EQ(all.keys.size(), 33U);
}

TEST_F(WatchScenarioTest, IdleWatchersCauseNoRequests) {
  Form(3, {.network = {.ordered = true}, .shards = 16});  // reordered calls restart a subscription
  const auto events_in_a_minute = [this] {
    world_.RunFor(20 * kSeconds);  // a new watch wakes the shards, whose heartbeats would count
    const std::uint64_t before = world_.events();
    world_.RunFor(60 * kSeconds);
    return world_.events() - before;
  };
  const Watcher& first = Watch("p");
  const std::uint64_t began = first.cursor;
  const std::uint64_t alone = events_in_a_minute();
  for (int i = 0; i < 600; ++i) ASSERT_EQ(Watch("p" + std::to_string(i)).end, Errc::kOk);
  // Each keep-alive is one event. A poll of each shard would be at least 32 more.
  EXPECT_LT(events_in_a_minute(), alone + std::uint64_t{600} * 14 * 3);
  EXPECT_GT(first.cursor, began);
}

TEST_F(WatchScenarioTest, IdleShardsWriteNoMoreOftenBesideABusyOne) {
  Form(1, {.shards = 2});
  Watch("");
  const ShardId idle{1 - ShardOf("{busy}", 2).value};
  const auto slots = [&] {
    return cluster_->Status(1, idle).value_or(rebalance::ReplicaStatus()).applied.value;
  };
  const std::uint64_t before = slots();
  for (int i = 0; i < 650; ++i) Write("{busy}", 1);
  EXPECT_EQ(slots() - before, 3U) << "one renewal every 20 s";
}

TEST_F(WatchScenarioTest, ABusyWatchDoesNotDelayAQuietOneOverASlowLink) {
  Form(3, {.network = {.ordered = true}, .shards = 32});
  Patch(R"({"rebalance":"off"})");
  const std::uint32_t shard = ShardOf("{t}", 32).value;
  cluster_->Admin(1, "POST", "/v1/admin/shards/" + std::to_string(shard) + ":transfer-leader",
                  R"({"to":2})");
  ASSERT_TRUE(WaitUntil([&] { return AwaitLeader(shard) == 2; }, 10 * kSeconds));
  cluster_->network().Slow(LinksBetween({1}, {2, 3}), 15 * kMillis);
  const Watcher& all = Watch("");
  const Watcher& quiet = Watch("{t}quiet");
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(cluster_->Put(2, "{t}busy", std::string(26'000, 'v')).code, Errc::kOk);
    world_.RunFor(9 * kMillis);
  }
  ASSERT_EQ(cluster_->Put(2, "{t}quiet", "v").code, Errc::kOk);
  world_.RunFor(80 * kMillis);
  EXPECT_EQ(quiet.keys, WatchedKeys{"{t}quiet"});
  EXPECT_EQ(all.keys.size(), 101U);
}

TEST_F(WatchScenarioTest, NoEventIsLostWhenTheClockStepsBackDuringARestart) {
  Form(1, {.shards = 2});
  const Watcher& first = Watch("");
  world_.RunFor(15 * kSeconds);
  const std::uint64_t cursor = first.cursor;
  cluster_->node(1).Crash();
  cluster_->node(1).JumpWall(-14'000);
  cluster_->BootAll();
  ASSERT_TRUE(cluster_->WaitReady(10 * kSeconds));
  const WatchedKeys written = Write("k", 4);
  const Watcher& resumed = Watch("", cursor);
  world_.RunFor(kSeconds);
  EXPECT_EQ(resumed.keys, written);
}

TEST_F(WatchScenarioTest, AfterARestartTheCursorOfAReleasedClientStillMoves) {
  Form(1, {.shards = 1});
  const auto poll = [this](const WatchRequest& request) {
    return Decode<WatchResult>(Call(Method::kWatch, Encode(request)).body).value();
  };
  poll({});
  cluster_->node(1).Crash();
  cluster_->BootAll();
  ASSERT_TRUE(cluster_->WaitReady(10 * kSeconds));
  Write("k", 1);
  poll({});
  for (int i = 0; i < 30; ++i) Write("k", 1);
  EXPECT_LE(poll({"", WatchFrom::kTime, poll({}).time_ms, 0, 10'000}).events.size(), 3U);
}

TEST_F(WatchScenarioTest, AShardWhoseTimeStaysBehindDoesNotWriteForEveryAdvance) {
  Form(1, {.shards = 1});
  const WallMs ahead = Watch("").cursor / kCursorTags + 30'000;
  const auto slots = [&] {
    return cluster_->Status(1, {}).value_or(rebalance::ReplicaStatus()).applied.value;
  };
  const std::uint64_t before = slots();
  for (std::uint64_t i = 0; i < 150; ++i) {
    const SubscribeRequest advance{
        .id = i, .with_times = {true}, .advances = {{{}, ahead + 100 * i}}};
    Call(Method::kSubscribe, Encode(advance));
  }
  EXPECT_EQ(slots() - before, 9U);
}

TEST_F(WatchScenarioTest, ASubscriberCannotAdvanceTheTimeFarAhead) {
  Form(1, {.shards = 1});
  const std::uint64_t before = Watch("").cursor / kCursorTags;
  const SubscribeRequest far{.id = 7, .with_times = {true}, .advances = {{{}, before + 600'000}}};
  Call(Method::kSubscribe, Encode(far));
  Write("k", 1);
  EXPECT_LT(Watch("").cursor / kCursorTags, before + 1000);
}

TEST_F(WatchScenarioTest, ASlowWatcherDelaysNoOtherAndCatchesUpAcrossASplit) {
  Form(1, {.shards = 1, .splits = true});
  Watcher& slow = Watch("k");
  slow.reads = false;
  const Watcher& fast = Watch("k");
  WatchedKeys written = Write("k", 5, 700'000);
  Split();
  written.merge(Write("k-split", 10));
  EXPECT_EQ(fast.keys, written);
  EXPECT_EQ(slow.keys.size(), 1U);
  slow.reads = true;
  Ask(slow);
  written.merge(Write("k-last", 10));
  EXPECT_EQ(slow.keys, written);
}

TEST_F(WatchScenarioTest, WritesDuringASplitReachTheWatcher) {
  Form(3, {.shards = 1, .splits = true});
  const Watcher& watcher = Watch("k");
  cluster_->StartAdmin(1, {"POST", "/v1/admin/shards/0:split", ""}, [](const AdminResponse&) {});
  WatchedKeys written;
  for (int i = 0; i < 10'000 && cluster_->ranges().splits() == 0; ++i) {
    const std::string key = *written.insert("k" + std::to_string(i));
    cluster_->Start(static_cast<MachineId>(1 + i % 3), {OperationKind::kPut, key, "v"},
                    [](const OperationResult& result) { EXPECT_EQ(result.code, Errc::kOk); });
    world_.RunFor(kMillis);
  }
  world_.RunFor(5 * kSeconds);
  EXPECT_EQ(cluster_->ranges().splits(), 1U);
  EXPECT_EQ(watcher.keys, written);
}

TEST_F(WatchScenarioTest, AFeedThatFallsBehindResetsOnlyTheBusyPrefix) {
  Form(1, {.shards = 1, .history = {.bytes = 100}});
  const Watcher& busy = Watch("busy");
  const Watcher& quiet = Watch("quiet");
  Operation batch{.kind = OperationKind::kBatch, .ops = {{.key = "quiet"}}};
  batch.ops.push_back({.key = "busy", .value = std::string(20'000, 'v')});
  ASSERT_EQ(cluster_->Do(1, batch).code, Errc::kOk);
  world_.RunFor(100 * kMillis);
  EXPECT_EQ(busy.keys, WatchedKeys{"reset"});
  EXPECT_EQ(quiet.keys, WatchedKeys{"quiet"});
}

TEST_F(WatchScenarioTest, AStreamSurvivesOneLostNodeAndEndsWithoutAQuorum) {
  Form(3);
  const Watcher& watcher = Watch("");
  cluster_->node(2).Crash();
  world_.RunFor(20 * kSeconds);
  EXPECT_EQ(watcher.keys, Write("k", 20));
  cluster_->node(3).Crash();
  world_.RunFor(30 * kSeconds);
  EXPECT_EQ(watcher.end, Errc::kUnavailable);
}

TEST_F(WatchScenarioTest, ACursorOfAnotherClusterOrFromBeforeARestoreResets) {
  Form(1, {.shards = 1});
  const Watcher& live = Watch("");
  const std::uint64_t cursor = live.cursor;
  ASSERT_GE(cursor, kFirstTaggedCursor);
  const auto resumed = [this](std::uint64_t from) {
    const Watcher& watcher = Watch("", from);
    world_.RunFor(100 * kMillis);
    return watcher.keys;
  };
  const WatchedKeys written = Write("k", 1);
  EXPECT_EQ(resumed(cursor), written);
  EXPECT_EQ(resumed(cursor / kCursorTags), written) << "as a release gave it out";
  EXPECT_EQ(resumed(cursor ^ 1), WatchedKeys{"reset"});
  const WatchRequest released{"", WatchFrom::kTime, cursor, 0, 1000};
  EXPECT_EQ(Decode<WatchResult>(Call(Method::kWatch, Encode(released)).body)->events.size(), 1U);
  const Operation skip{.kind = OperationKind::kSkip, .condition = {.version = cursor}};
  ASSERT_EQ(cluster_->Do(1, skip).code, Errc::kOk);
  EXPECT_EQ(resumed(cursor), WatchedKeys{"reset"});
  EXPECT_EQ(live.keys.count("reset"), 1U);
  EXPECT_EQ(resumed(live.cursor), WatchedKeys{});
}

// An answer of one half would move the watcher past the events of the other.
TEST_F(WatchScenarioTest, APollThatWaitsDuringASplitIsRefused) {
  Form(1, {.shards = 1, .splits = true});
  const WatchRequest poll{"", WatchFrom::kVersion, 0, 50'000, 1000};
  const RpcResponse& response = Call(Method::kWatch, Encode(poll));
  ASSERT_EQ(response.code, Errc::kOutcomeUnknown) << "it waits";
  Split();
  Write("k", 10);
  EXPECT_TRUE(RangeInRefusal(response)) << ErrcName(response.code);
}

TEST_F(WatchScenarioTest, ASubscriptionEndsWithAMissedCallAndIsHiddenFromOtherTokens) {
  Form(1, {.shards = 1});
  const auto subscribe = [this](const SubscribeRequest& request) -> const RpcResponse& {
    return Call(Method::kSubscribe, Encode(request));
  };
  const ShardPoll poll{.max_bytes = 1000, .waits = true};
  const RpcResponse& first = subscribe({7, 0, "t/", {{""}}, {}, {poll}});
  EXPECT_EQ(subscribe({7, 1, "u/"}).code, Errc::kNotFound);
  Write("u/", 1);
  Write("t/", 1);
  const ShardUpdate update = Decode<SubscribeResult>(first.body).value().updates.at(0);
  EXPECT_EQ(Decode<ShardChanges>(update.body).value().result.events.at(0).key, "t/0");
  EXPECT_EQ(subscribe({7, 2, "t/"}).code, Errc::kNotFound);
  EXPECT_EQ(subscribe({7, 1, "t/"}).code, Errc::kNotFound);
  EXPECT_EQ(subscribe({.flushes = {kPlacementShard}}).code, Errc::kInvalidArgument);
  subscribe({8});
  world_.RunFor(30 * kSeconds);
  EXPECT_EQ(subscribe({8, 1}).code, Errc::kNotFound) << "it has expired";
}

}  // namespace
}  // namespace decree::sim
