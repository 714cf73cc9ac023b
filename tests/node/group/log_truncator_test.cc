// What a replica's stored log says about rows that have become durable.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/node/host_cluster.h"

namespace decree::node {
namespace {

// Otherwise the next opening would trim the log, and no older copy could repair these rows.
TEST(LogTruncatorTest, WhateverFlushesTheRowsAlsoStoresTheWatermark) {
  const std::vector<std::pair<std::string, std::function<void(ReplicaHost&)>>> flushes = {
      {"flush", [](ReplicaHost& host) { host.log().Flush(); }},
      {"checkpoint", [](ReplicaHost& host) { host.sender().Open({}, [](const auto&) {}); }},
      {"compaction", [](ReplicaHost& host) { host.compaction().Poll(1); }}};
  for (const auto& [name, flush] : flushes) {
    HostCluster cluster(3);
    cluster.OpenVoters(3);
    Verdict(cluster.Put("k", "v"));
    HostNode& node = cluster.NodeOf(*cluster.AwaitLeader());
    const ReplicaKey key = node.host->key();
    const Slot applied = node.host->facts().applied;
    flush(*node.host);
    cluster.executor().RunFor(100ms);
    node.Crash();
    EXPECT_EQ(node.disk->log().Recover(key)->watermark, applied) << name;
    node.OpenReplica(key.replica, cluster.Genesis(3));
    EXPECT_EQ(node.host->log().disk_trimmed(), Slot()) << name;
  }
}

}  // namespace
}  // namespace decree::node
