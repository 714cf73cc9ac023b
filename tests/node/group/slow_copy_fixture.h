// A shard whose log leaves memory at once, and a learner whose copy takes a while.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "tests/node/host_cluster.h"

namespace decree::node {

class SlowCopyTest : public testing::Test {
 protected:
  void SetUp() override {
    for (auto& [id, node] : cluster_.nodes()) {
      node->config_.flush_bytes = 4096;
      node->config_.kept_log_bytes = 0;
      node->config_.memory.log_tail_bytes = 1'000;
      node->config_.consensus.max_page_bytes = 2'000;
      node->config_.log = [this](LogLevel /*level*/, std::string_view line) { log_ += line; };
    }
    cluster_.OpenVoters(3);
    Put(100);
    source_ = &cluster_.NodeOf(*cluster_.AwaitLeader());
    target_.background_delay = 1s;
    cluster_.AddLearner(4);
    ASSERT_TRUE(cluster_.executor().RunUntil([&] { return source_->snapshots_read > 0; }));
  }
  void Put(int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(cluster_.Put(std::to_string(i % 50), std::string(200, 'x')).code, Errc::kOk);
    }
    cluster_.executor().RunFor(20ms);
  }
  // Lets the learner catch up, and returns how many snapshots that took.
  int CopiesNeeded() {
    target_.background_delay = 1ms;
    EXPECT_TRUE(cluster_.executor().RunUntil([&] { return cluster_.CaughtUp(4); }));
    EXPECT_EQ(target_.host->facts().data_bytes, cluster_.AwaitLeader()->host().facts().data_bytes);
    int copies = 0;
    for (auto& [id, node] : cluster_.nodes()) copies += node->snapshots_opened;
    return copies;
  }

  std::string log_;
  HostCluster cluster_{4};
  HostNode* source_ = nullptr;
  HostNode& target_ = cluster_.node(4);
};

}  // namespace decree::node
