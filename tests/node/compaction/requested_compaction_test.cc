#include "server/node/compaction/requested_compaction.h"

#include <gtest/gtest.h>

#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

TEST(RequestedCompactionTest, EachIdCompactsOnceAndKeepsItsResult) {
  HostCluster cluster(1);
  cluster.OpenVoters(1);
  Verdict(cluster.Put("key", std::string(1000, 'v')));
  const HostNode& node = cluster.node(1);
  EXPECT_FALSE(node.host->compaction().Poll(7).finished);
  EXPECT_FALSE(node.host->compaction().Poll(7).finished);
  cluster.executor().RunFor(1s);
  const CompactProgress progress = node.host->compaction().Poll(7);
  EXPECT_TRUE(progress.finished);
  EXPECT_EQ(progress.error, "");
  EXPECT_GE(progress.bytes_before, 1000U);
  EXPECT_GE(progress.bytes_after, 1000U);
  EXPECT_EQ(node.disk->compactions(), 1U);
  EXPECT_FALSE(node.host->compaction().Poll(8).finished);
  EXPECT_EQ(node.disk->compactions(), 2U);
}

}  // namespace
}  // namespace decree::node
