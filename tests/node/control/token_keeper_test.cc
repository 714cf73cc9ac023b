// How the tokens of a cluster reach the doors of all its nodes.
#include "server/node/control/state/token_keeper.h"

#include "tests/node/node_world.h"

namespace decree::node {
namespace {

const std::string kApp = R"({"role":"read","hash":"sha256:)" + std::string(64, 'a') + "\"}";

class TokenKeeperTest : public ::testing::Test {
 protected:
  using Names = std::vector<std::string>;

  WorldNode& Start(const std::string& address) {
    WorldNode& node = world_.Add(address, 2);
    if (address != "a:1") node.config.join = {"a:1"};
    node.config.on_tokens = [this, address](const std::vector<TokenEntry>& tokens) {
      Names names;
      for (const TokenEntry& token : tokens) names.push_back(token.name);
      told_[address].push_back(names);
    };
    node.Start();
    EXPECT_TRUE(world_.RunUntilReady());
    return node;
  }
  void Put(WorldNode& at, const std::string& name) {
    std::string body = kApp;
    body[body.size() - 3] = name.back();
    const AdminResponse answer = world_.Admin(at, "PUT", "tokens/" + name, body);
    EXPECT_EQ(answer.status, 201u) << answer.body;
  }

  NodeWorld world_;
  std::map<std::string, std::vector<Names>> told_;  // all that the doors of a node heard
};

TEST_F(TokenKeeperTest, AllNodesKnowOnceTheAnswerIsThereAndANewOneFromItsStart) {
  WorldNode& first = Start("a:1");
  WorldNode& second = Start("b:1");
  EXPECT_EQ(told_["a:1"], std::vector<Names>{{}}) << "that there are none is news, too";
  Put(second, "app1");
  EXPECT_EQ(told_["a:1"].back(), Names{"app1"});
  EXPECT_EQ(told_["b:1"].back(), Names{"app1"});
  Start("c:1");
  EXPECT_EQ(told_["c:1"].back(), Names{"app1"});
  EXPECT_EQ(world_.Admin(first, "DELETE", "tokens/app1").status, 200u);
  for (const char* node : {"a:1", "b:1", "c:1"}) EXPECT_EQ(told_[node].back(), Names{}) << node;
}

TEST_F(TokenKeeperTest, ANodeThatComesBackAloneTakesWhatItKnew) {
  WorldNode& first = Start("a:1");
  WorldNode& second = Start("b:1");
  Put(first, "app1");
  first.Kill();
  second.Kill();
  told_.clear();
  second.ReplaceDisk(0, Incarnation{5000});
  second.Start();
  ASSERT_TRUE(world_.clock().RunUntil([&] { return second.core().ready(); }));
  EXPECT_EQ(told_["b:1"], std::vector<Names>{{"app1"}});
}

TEST_F(TokenKeeperTest, AChangeIsConfirmedOnlyWhenEveryDiskHasIt) {
  WorldNode& node = Start("a:1");
  Put(node, "app1");
  node.disk(1).HoldMetadataJobs(true);
  const AdminResponse answer = world_.Admin(node, "DELETE", "tokens/app1");
  EXPECT_EQ(told_["a:1"].back(), Names{}) << "the listeners do not wait for the disk";
  EXPECT_NE(answer.body.find("may not yet have reached"), std::string::npos) << answer.body;
}

TEST_F(TokenKeeperTest, OnlyNewerTokensAreTakenAndOnlyNewsAreTold) {
  WorldNode& node = Start("a:1");
  Put(node, "app1");
  const std::size_t told = told_["a:1"].size();
  world_.clock().RunFor(5s);
  EXPECT_EQ(told_["a:1"].size(), told) << "reports go on";
  const auto kept = Catalog(node.disk(1)).LoadTokens();
  ASSERT_TRUE(kept && *kept);
  EXPECT_EQ((*kept)->tokens.size(), 1u);
  EXPECT_GT((*kept)->version.slot, 0u);
}

}  // namespace
}  // namespace decree::node
