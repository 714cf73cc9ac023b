// When a follower applies what is chosen.
#include <gtest/gtest.h>

#include <set>

#include "server/node/replica/shard_host.h"
#include "tests/node/replica/host_cluster.h"

namespace decree::node {
namespace {

class FollowerApplyTest : public ::testing::Test {
 protected:
  FollowerApplyTest() : cluster(3) {
    cluster.OpenVoters(3);
    Verdict(cluster.Put("a", "0"));
    cluster.executor().RunFor(1s);
    follower = cluster.Follower().host.get();
  }
  HostCluster cluster;
  ShardHost* follower = nullptr;
};

TEST_F(FollowerApplyTest, TogetherWhatComesWithinAMoment) {
  ShardHost* leader = cluster.AwaitLeader();
  const Slot before = follower->facts().applied;
  std::set<Slot> seen{before};
  for (int i = 1; i <= 20; ++i) {
    bool answered = false;
    Command command;
    command.key = "a";
    command.value = std::to_string(i);
    leader->Write(std::move(command), [&](const RpcResponse&) { answered = true; });
    ASSERT_TRUE(cluster.executor().RunUntil([&] {
      seen.insert(follower->facts().applied);
      return answered;
    }));
  }
  EXPECT_LE(seen.size(), 10u) << "one by one";
  cluster.executor().RunFor(100ms);
  EXPECT_EQ(follower->facts().applied, leader->facts().applied) << "nothing else comes, and yet";
  EXPECT_EQ(follower->facts().applied.value, before.value + 20);
}

TEST_F(FollowerApplyTest, AStaleReadSeesAllThatIsKnownToBeChosen) {
  Verdict(cluster.Put("a", "1"));
  ASSERT_TRUE(cluster.executor().RunUntil([&] {
    return follower->replica().chosen() > follower->facts().applied;
  })) << "it applies at once, so this test shows nothing";
  std::string value;
  follower->Read(ReadRequest{"a", Consistency::kStale},
                 [&](const RpcResponse& response) { value = ValueOf(response); });
  EXPECT_EQ(value, "1");
}

}  // namespace
}  // namespace decree::node
