#include "kv/base/client_activity.h"

#include "kv/api/bulk.h"
#include "tests/node/node_world.h"

namespace decree::node {
namespace {

TEST(ClientActivityTest, OneRequestCountsBrieflyAndASteadyLoadThroughAStall) {
  ClientActivity clients;
  const Instant now = Instant() + 1h;
  EXPECT_FALSE(clients.IsActive(now));
  clients.OnRequest(now);
  EXPECT_TRUE(clients.IsActive(now + 99ms));
  EXPECT_FALSE(clients.IsActive(now + 100ms));
  for (int i = 0; i < 1000; ++i) clients.OnRequest(now);
  EXPECT_TRUE(clients.IsActive(now + 900ms));
  EXPECT_FALSE(clients.IsActive(now + 1s));
}

TEST(ClientActivityTest, OnlyBulkWritesLearnOfOthersAndOnlyOfRecentForegroundRequests) {
  NodeWorld world;
  WorldNode& node = world.Add("a:1");
  node.config.shards = 1;
  node.Start();
  ASSERT_TRUE(world.RunUntilReady());
  const auto told = [&](std::uint64_t version = kBulkVersion) {
    const Command put{.key = "k", .condition = {.version = version}};
    const RpcResponse response = world.Ask(node, Method::kWrite, ShardId{0}, Encode(put));
    EXPECT_EQ(response.code, Errc::kOk);
    return response.info->others_active;
  };
  ASSERT_EQ(world.Put(node, "k", "v").code, Errc::kOk);
  EXPECT_TRUE(told());
  EXPECT_FALSE(told(0)) << "an ordinary write";
  world.clock().RunFor(ClientActivity::kMaxMemory);
  EXPECT_FALSE(told());
  EXPECT_FALSE(told()) << "bulk writes do not count";
  ASSERT_EQ(world.Get(node, "k").code, Errc::kOk);
  EXPECT_TRUE(told());
}

}  // namespace
}  // namespace decree::node
