#include "server/node/control/recovery/last_resort.h"

#include <gtest/gtest.h>

#include "server/node/control/recovery/last_resort_copy.h"
#include "tests/node/node_world.h"

namespace decree::node {
namespace {

class LastResortTest : public ::testing::Test {
 protected:
  LastResortTest() {
    for (int i = 0; i < 3; ++i) Join(0);
    AwaitCopies(0);
  }
  void Join(std::size_t at) {
    WorldNode& node = world_.Add("n:" + std::to_string(nodes_.size() + 1));
    if (!nodes_.empty()) node.config.join = {nodes_[at]->config.advertise_rpc};
    node.Start();
    EXPECT_TRUE(world_.RunUntilReady());
    nodes_.push_back(&node);
  }
  void AwaitCopies(std::size_t at) {
    const auto says = [&](const char* fact) {
      return world_.Admin(*nodes_[at], "GET", "cluster").body.find(fact) != std::string::npos;
    };
    const auto whole = [&] {
      world_.clock().RunFor(1s);
      return says("\"shards_under_replicated\":0") && says("\"moves_active\":0");
    };
    EXPECT_TRUE(world_.clock().RunUntil(whole, 120s));
  }
  // Node 1 is away while a fourth takes its place in every shard, and "k" is written again.
  void LeaveTheFirstBehind() {
    ASSERT_EQ(world_.Put(*nodes_[0], "k", "old").code, Errc::kOk);
    world_.clock().RunFor(1s);
    nodes_[0]->Kill();
    Join(1);
    ASSERT_EQ(world_.Admin(*nodes_[1], "PATCH", "settings", R"({"dead_node_delay_s":1})").status,
              200u);
    world_.clock().RunFor(30s);
    AwaitCopies(1);
    ASSERT_EQ(world_.Put(*nodes_[1], "k", "new").code, Errc::kOk);
    world_.clock().RunFor(1s);
  }
  std::size_t Recovered() {
    const std::string log = world_.Admin(*nodes_[0], "GET", "decrees").body;
    std::size_t count = 0;
    for (std::size_t at = log.find("shard_recovered"); at != std::string::npos;
         at = log.find("shard_recovered", at + 1)) {
      ++count;
    }
    return count;
  }
  // All stop; those that are not lost survey what they have.
  Loss Lose(const std::set<std::uint32_t>& lost, std::optional<std::set<ShardId>> only = {}) {
    Loss loss{.only = std::move(only), .now_ms = world_.clock().WallNow()};
    for (std::uint32_t id = 1; id <= nodes_.size(); ++id) {
      nodes_[id - 1]->Kill();
      if (lost.contains(id)) {
        loss.nodes.insert(NodeId{id});
        continue;
      }
      loss.surveys.push_back({NodeId{id}});
      EXPECT_TRUE(AddToSurvey(nodes_[id - 1]->disk(0), loss, loss.surveys.back()));
    }
    return loss;
  }
  // Node 1 has shard 0 from before its splits into 0, 4, 8 and 12. Node 4 has all four.
  void SplitBehindTheFirst() {
    PutKeys(0, "old");
    LeaveTheFirstBehind();
    for (const char* split : {"shards/0:split", "shards/0:split", "shards/4:split"}) {
      const AdminResponse answer = world_.Admin(*nodes_[1], "POST", split);
      ASSERT_EQ(answer.status, 202u) << answer.body;
      world_.clock().RunFor(15s);
    }
    PutKeys(1, "new");
    world_.clock().RunFor(1s);
  }
  void PutKeys(std::size_t at, const std::string& value) {
    for (int i = 0; i < kKeys; ++i) {
      ASSERT_EQ(world_.Put(*nodes_[at], std::to_string(i), value).code, Errc::kOk);
    }
  }
  void ExpectOldValuesIn(const std::set<ShardId>& shards) {
    world_.clock().RunFor(60s);
    std::set<ShardId> seen;
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = std::to_string(i);
      const ShardId shard = nodes_[3]->core().router(0).map()->Locate(key);
      EXPECT_EQ(world_.Get(*nodes_[3], key).read.value, shards.contains(shard) ? "old" : "new");
      seen.insert(shard);
    }
    EXPECT_TRUE(std::ranges::includes(seen, shards));
  }
  // `waits`: how many of its waits for the disk succeed.
  Status Copy(store::Disk& disk, const LoneReplica& lone, int waits = 2) {
    return CopyFromSource(disk, lone, [&](const auto& start) {
      std::optional<Status> outcome;
      start([&](Status status) { outcome = std::move(status); });
      world_.clock().RunUntil([&] { return outcome.has_value(); });
      return outcome && waits-- > 0 ? *outcome : Status(Errc::kIo);
    });
  }
  // How many replicas go on alone, at each node that is left.
  using Counts = std::vector<std::size_t>;
  Counts GoOn(const Loss& loss) {
    Counts counts;
    for (const Survey& survey : loss.surveys) {
      store::Disk& disk = nodes_[survey.node.value - 1]->disk(0);
      const std::vector<LoneReplica> lone = FindLone(disk, loss).value();
      for (const LoneReplica& each : lone) EXPECT_TRUE(!each.source || Copy(disk, each));
      std::size_t written = 0;
      GoOnAlone(disk, lone, [&](const Status& status) { written += !!status; });
      EXPECT_TRUE(world_.clock().RunUntil([&] { return written == lone.size(); }));
      counts.push_back(written);
    }
    for (const Survey& survey : loss.surveys) nodes_[survey.node.value - 1]->Start();
    EXPECT_TRUE(world_.RunUntilReady());
    return counts;
  }
  static constexpr int kKeys = 100;
  NodeWorld world_;
  std::vector<WorldNode*> nodes_;
};

TEST_F(LastResortTest, AWatcherThatSawALostWriteIsResetAndItsVersionIsNotUsedAgain) {
  const auto watch = [](std::optional<std::uint64_t> cursor) {
    const WatchSpec spec{{"k", WatchScope::Kind::kKey}, cursor};
    return Operation{.kind = OperationKind::kWatch, .watch = std::make_shared<WatchSpec>(spec)};
  };
  const Operation first = watch(std::nullopt);
  ASSERT_EQ(world_.Do(*nodes_[1], first).code, Errc::kOk);
  world_.clock().RunFor(1s);
  nodes_[0]->Kill();
  world_.clock().RunFor(5s);
  ASSERT_EQ(world_.Put(*nodes_[1], "k", "lost").code, Errc::kOk);
  const WatchEntry seen = world_.Do(*nodes_[1], first).watch.entries.at(0);
  world_.clock().RunFor(1s);
  GoOn(Lose({2, 3}));
  EXPECT_GT(world_.Put(*nodes_[0], "k", "new").command.version, seen.item->version);
  const Operation resumed = watch(seen.cursor);
  ASSERT_EQ(world_.Do(*nodes_[0], resumed).code, Errc::kOk);
  EXPECT_EQ(world_.Do(*nodes_[0], resumed).watch.entries.at(0).item->kind, WatchItemKind::kReset);
}

TEST_F(LastResortTest, OneOfThreeServesAllShardsAndTheLogSaysSo) {
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    ASSERT_EQ(world_.Put(*nodes_[0], key, key).code, Errc::kOk);
  }
  ASSERT_EQ(GoOn(Lose({2, 3})), Counts{5}) << "four shards and the placement group";
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    EXPECT_EQ(world_.Get(*nodes_[0], key).read.value, key);
    EXPECT_EQ(world_.Put(*nodes_[0], key, "new").code, Errc::kOk);
  }
  EXPECT_TRUE(world_.clock().RunUntil([&] { return Recovered() == 5; }, 20s));
  world_.clock().RunFor(5s);
  EXPECT_EQ(Recovered(), 5u) << "once each";
  EXPECT_EQ(GoOn(Lose({2, 3})), Counts{0});
}

TEST_F(LastResortTest, OnlyTheShardsThatAreNamed) {
  const Loss loss = Lose({2, 3}, std::set{ShardId{2}, ShardId{77}});
  const auto lone = FindLone(nodes_[0]->disk(0), loss);
  ASSERT_TRUE(lone);
  ASSERT_EQ(lone->size(), 1u);
  EXPECT_EQ(lone->front().key.shard, ShardId{2});
  EXPECT_EQ(lone->front().epoch.former.voters.size(), 3u);
}

TEST_F(LastResortTest, AShardThatHasAMajorityIsLeftAlone) {
  EXPECT_EQ(GoOn(Lose({3})), (Counts{0, 0}));
}

TEST_F(LastResortTest, EveryNodeIsLostOrHeard) {
  Loss loss = Lose({3});
  EXPECT_TRUE(Unheard(loss).empty());
  loss.surveys.pop_back();
  EXPECT_EQ(Unheard(loss), std::set{NodeId{2}});
  loss.left = {NodeId{1}, NodeId{7}};
  EXPECT_EQ(Unheard(loss), (std::set{NodeId{2}, NodeId{7}})) << "of which no map here knows";
}

// Each of them is the last of the three voters that it knows.
TEST_F(LastResortTest, OfAnOldCopyAndANewOneOnlyTheNewOneGoesOn) {
  LeaveTheFirstBehind();
  ASSERT_EQ(GoOn(Lose({2, 3})), (Counts{0, 5}));
  world_.clock().RunFor(30s);
  EXPECT_EQ(world_.Get(*nodes_[3], "k").read.value, "new");
}

TEST_F(LastResortTest, ALastCopyThatTheMapHadGivenUpIsKept) {
  LeaveTheFirstBehind();
  Loss loss = Lose({2, 3});
  const ShardId shard = ShardOf("k", 4);
  loss.surveys[1].voters.erase(shard);  // as if node 4 had no copy of it
  ASSERT_EQ(GoOn(loss), (Counts{1, 4}));
  world_.clock().RunFor(60s);
  EXPECT_EQ(world_.Get(*nodes_[3], "k").read.value, "old");
  EXPECT_EQ(Recovered(), 5u);
}

TEST_F(LastResortTest, AReplicaFromBeforeThreeSplitsRebuildsEveryPart) {
  SplitBehindTheFirst();
  Loss loss = Lose({2, 3});
  const std::set<ShardId> parts{{0}, {4}, {8}, {12}};
  for (const ShardId part : parts) loss.surveys[1].voters.erase(part);
  EXPECT_TRUE(FindMissing(loss).empty());
  ASSERT_EQ(GoOn(loss), (Counts{4, 4}));
  ExpectOldValuesIn(parts);
  Join(0);
  AwaitCopies(0);
  PutKeys(0, "newer");
}

TEST_F(LastResortTest, AnInterruptedRebuildOfOneHalfCanBeRepeated) {
  SplitBehindTheFirst();
  Loss loss = Lose({2, 3}, std::set{ShardId{4}});
  loss.surveys[1].voters.erase(ShardId{4});
  const std::vector<LoneReplica> lone = FindLone(nodes_[0]->disk(0), loss).value();
  ASSERT_EQ(lone.size(), 1u);
  EXPECT_FALSE(Copy(nodes_[0]->disk(0), lone.front(), 0));
  loss = Lose({2, 3});
  EXPECT_FALSE(loss.surveys[0].voters.contains(ShardId{4}));
  loss.surveys[1].voters.erase(ShardId{4});
  ASSERT_EQ(GoOn(loss), (Counts{1, 7}));
  ExpectOldValuesIn({ShardId{4}});
}

TEST_F(LastResortTest, NoRebuildUsesAReplicaThatHasSplit) {
  SplitBehindTheFirst();
  Loss loss = Lose({1, 2, 3});
  for (const ShardId part : {ShardId{8}, ShardId{12}}) loss.surveys[0].voters.erase(part);
  EXPECT_EQ(FindMissing(loss), (std::vector{ShardId{8}, ShardId{12}}));
}

// It knows neither node 4, nor the maps which that one has, nor the moves that its shards ended.
TEST_F(LastResortTest, AnOldPlacementGroupTakesInWhatCameAfterIt) {
  LeaveTheFirstBehind();
  Loss loss = Lose({2, 3});
  loss.surveys[1].voters.erase(kPlacementShard);
  ASSERT_EQ(GoOn(loss), (Counts{1, 4}));
  world_.clock().RunFor(60s);
  EXPECT_EQ(world_.Get(*nodes_[0], "k").read.value, "new");
  Join(0);
  EXPECT_EQ(nodes_[4]->core().id(), NodeId{5});
  AwaitCopies(0);
  EXPECT_NE(nodes_[3]->core().router(0).map()->Address(NodeId{5}), nullptr);
}

// Nodes 4 to 6 came after node 1 had left, and hold the shards. They keep a majority without 6.
TEST_F(LastResortTest, AShardWithAMemberOnAnUnknownLostNodeIsRepaired) {
  ASSERT_EQ(world_.Admin(*nodes_[1], "PATCH", "settings",
                         R"({"dead_node_delay_s":1,"rebalance":"off"})")
                .status,
            200u);
  LeaveTheFirstBehind();
  for (const char* route : {R"(,"from":2,"to":5})", R"(,"from":3,"to":6})"}) {
    Join(1);
    world_.clock().RunFor(2s);
    for (int shard = 0; shard < 4; ++shard) {
      const std::string move = R"({"shard":)" + std::to_string(shard) + route;
      ASSERT_EQ(world_.Admin(*nodes_[1], "POST", "moves", move).status, 202u);
    }
    AwaitCopies(1);
  }
  Loss loss = Lose({2, 3, 6}, std::set{kPlacementShard});
  loss.surveys[1].voters.erase(kPlacementShard);
  ASSERT_EQ(GoOn(loss), (Counts{1, 0, 0}));
  const auto repaired = [&] {
    world_.clock().RunFor(1s);
    const auto map = nodes_[0]->core().router(0).map();
    return std::ranges::all_of(map->shards, [](const ShardEntry& shard) {
      std::set<std::uint32_t> voters;
      for (const ReplicaPlace& place : shard.replicas) {
        if (place.voter) voters.insert(place.node.value);
      }
      return voters == std::set<std::uint32_t>{1, 4, 5};
    });
  };
  EXPECT_TRUE(world_.clock().RunUntil(repaired, 180s))
      << world_.Admin(*nodes_[0], "GET", "decrees").body;
  EXPECT_EQ(world_.Get(*nodes_[0], "k").read.value, "new");
}

}  // namespace
}  // namespace decree::node
