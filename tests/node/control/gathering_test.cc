// Nodes that found a cluster together. How they find each other is in boot_test.cc.
#include <gmock/gmock.h>

#include "server/node/control/state/catalog.h"
#include "tests/node/node_world.h"

namespace decree::node {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;

class FoundersTest : public ::testing::Test {
 protected:
  void Prepare(std::uint32_t count, std::size_t disks = 1) {
    for (std::uint32_t i = 1; i <= count; ++i) {
      WorldNode& node = *nodes_.emplace_back(&world_.Add("n:" + std::to_string(i), disks));
      node.config.bootstrap_expect = count;
      node.config.join_timeout = 10s;
      for (std::uint32_t other = 1; other <= count; ++other) {
        node.config.join.push_back("n:" + std::to_string(other));
      }
    }
  }
  bool Serve(const std::vector<WorldNode*>& nodes) {
    for (WorldNode* node : nodes) node->Restart();
    return world_.RunUntilReady();
  }
  // Only the first node knows of the cluster afterwards.
  void FoundAndKillOthers() {
    for (WorldNode* node : nodes_) node->Start();
    ASSERT_TRUE(world_.clock().RunUntil([&] { return nodes_[0]->core().id() == NodeId{1}; }));
    for (std::size_t i = 1; i < nodes_.size(); ++i) {
      ASSERT_FALSE(nodes_[i]->core().cluster());
      nodes_[i]->Kill();
    }
  }
  std::string WhyUnavailable(WorldNode& node) {
    world_.clock().RunFor(9s);
    EXPECT_FALSE(node.started);
    world_.clock().RunFor(3s);
    if (!node.started || *node.started) return "it has not failed";
    EXPECT_EQ(node.started->error(), Errc::kUnavailable);
    return node.started->error().detail();
  }
  static std::size_t Replicas(WorldNode& node, std::size_t disk = 0) {
    return Catalog(node.disk(disk)).LoadShells().value().size();
  }
  void ExpectFullyReplicated() {
    world_.clock().RunFor(30s);
    EXPECT_THAT(world_.Admin(*nodes_[1], "GET", "cluster").body,
                HasSubstr(R"("shards_under_replicated":0)"));
  }

  NodeWorld world_;
  std::vector<WorldNode*> nodes_;
};

TEST_F(FoundersTest, FiveNodesWithTwoDisksNeedNoMove) {
  Prepare(5, 2);
  nodes_[0]->config.shards = 16;
  ASSERT_TRUE(Serve(nodes_));
  ExpectFullyReplicated();
  EXPECT_THAT(world_.Admin(*nodes_[0], "GET", "moves").body, HasSubstr(R"("moves":[])"));
}

TEST_F(FoundersTest, TheSecondOfTwoNodesGetsLearners) {
  Prepare(2);
  ASSERT_TRUE(Serve(nodes_));
  world_.clock().RunFor(30s);
  EXPECT_EQ(Replicas(*nodes_[1]), 5U);
}

TEST_F(FoundersTest, AGatheringEndsAtTheJoinTimeoutAndCanBeRepeated) {
  Prepare(4);
  nodes_[0]->Start();
  nodes_[2]->Start();
  EXPECT_THAT(WhyUnavailable(*nodes_[0]),
              HasSubstr("found 2 of 4 expected nodes; no response from n:2, n:4;"));
  EXPECT_TRUE(Serve(nodes_));
}

TEST_F(FoundersTest, WithoutATimeoutAGatheringWaits) {
  Prepare(3);
  nodes_[0]->config.join_timeout = {};
  nodes_[0]->Start();
  world_.clock().RunFor(120s);
  EXPECT_TRUE(Serve({nodes_[1], nodes_[2]}));
}

TEST_F(FoundersTest, TheJoinTimeoutAlsoEndsTheWaitForAQuorum) {
  Prepare(3);
  FoundAndKillOthers();
  EXPECT_THAT(WhyUnavailable(*nodes_[0]), HasSubstr("no quorum; check the nodes at n:2, n:3"));
  nodes_[0]->Restart();
  EXPECT_THAT(WhyUnavailable(*nodes_[0]), HasSubstr("no quorum"));
  EXPECT_TRUE(Serve(nodes_));
}

TEST_F(FoundersTest, ALateFounderRestoresTheQuorumThroughAnyMember) {
  Prepare(3);
  FoundAndKillOthers();
  ASSERT_TRUE(Serve({nodes_[1]}));
  ASSERT_EQ(world_.Put(*nodes_[0], "k", "v").code, Errc::kOk);
  WorldNode& fourth = world_.Add("n:4");
  fourth.config.join = {"n:2"};
  ASSERT_TRUE(Serve({&fourth}));
  nodes_[0]->Kill();
  nodes_[2]->config.bootstrap_expect = 0;
  nodes_[2]->config.join = {"n:4"};
  ASSERT_TRUE(Serve({nodes_[2]}));
  EXPECT_EQ(world_.Get(*nodes_[2], "k").read.value, "v");
}

TEST_F(FoundersTest, ALateFounderKnowsTheTokensFromItsStart) {
  Prepare(3);
  FoundAndKillOthers();
  ASSERT_TRUE(Serve({nodes_[1]}));
  world_.Admin(*nodes_[0], "PUT", "tokens/app",
               R"({"role":"read","hash":"sha256:)" + std::string(64, 'a') + "\"}");
  world_.clock().RunFor(2s);
  std::vector<std::size_t> counts;
  nodes_[2]->config.on_tokens = [&](const auto& tokens) { counts.push_back(tokens.size()); };
  nodes_[2]->Restart();
  ASSERT_TRUE(world_.clock().RunUntil([&] { return !counts.empty(); }));
  EXPECT_EQ(counts.back(), 1U);
}

TEST_F(FoundersTest, FoundersFindEachOtherAtNewAddresses) {
  Prepare(3);
  FoundAndKillOthers();
  for (WorldNode* node : nodes_) {
    world_.Unspell(node->config.advertise_rpc);
    world_.Spell(node->config.advertise_rpc += "0", *node);
    node->config.join = {"n:10", "n:20", "n:30"};
  }
  ASSERT_TRUE(Serve(nodes_));
  ExpectFullyReplicated();
}

TEST_F(FoundersTest, AnEmptiedDiskDoesNotGetItsVotersBack) {
  Prepare(3, 2);
  ASSERT_TRUE(Serve(nodes_));
  WorldNode& node = *nodes_[1];
  EXPECT_EQ(Replicas(node, 0), 3U);
  node.Kill();
  node.ReplaceDisk(0, world_.NextIncarnation());
  ASSERT_TRUE(Serve({&node}));
  EXPECT_EQ(Replicas(node, 0), 0U);
  EXPECT_EQ(Replicas(node, 1), 2U);
}

TEST_F(FoundersTest, ADiskThatMissedTheFoundingGetsItsVotersLater) {
  Prepare(3, 2);
  FoundAndKillOthers();
  WorldNode& node = *nodes_[1];
  const Incarnation absent = node.disk(0).incarnation();
  node.ReplaceDisk(0, world_.NextIncarnation());
  ASSERT_TRUE(Serve(nodes_));
  EXPECT_EQ(node.core().id(), NodeId{2});
  node.Kill();
  node.ReplaceDisk(0, absent);
  ASSERT_TRUE(Serve({&node}));
  EXPECT_EQ(Replicas(node, 0), 3U);
}

TEST_F(FoundersTest, ASnapshotFromBeforeTheFoundingDoesNotVoteAgain) {
  Prepare(3);
  ASSERT_TRUE(Serve(nodes_));
  world_.clock().RunFor(1s);
  WorldNode& node = *nodes_[1];
  node.Kill();
  node.ReplaceDisk(0, node.disk(0).incarnation());
  ASSERT_TRUE(Serve({&node}));
  EXPECT_THAT(node.log, Contains(HasSubstr("went back in time")));
  EXPECT_THAT(node.log, ::testing::Not(Contains(HasSubstr("writes may be lost"))));
  ExpectFullyReplicated();
}

}  // namespace
}  // namespace decree::node
