#include "server/node/scan/node_scan.h"

#include <gtest/gtest.h>

#include <set>

#include "kv/routing/key_scan.h"
#include "tests/node/node_world.h"

namespace decree::node {
namespace {

class NodeScanTest : public testing::Test {
 protected:
  void SetUp() override {
    node_.Start();
    ASSERT_TRUE(world_.RunUntilReady());
  }
  void Fill(std::size_t value_bytes) {
    for (int i = 10; i < 40; ++i) {
      const std::string key = "k" + std::to_string(i);
      ASSERT_EQ(world_.Put(node_, key, std::string(value_bytes, 'v')).code, Errc::kOk);
    }
  }
  static ScanShardsRequest RequestOf(const std::vector<ShardId>& shards) {
    ScanShardsRequest request;
    for (const ShardId shard : shards) request.shards.push_back({shard, ""});
    request.max_rows = request.max_rows_per_shard = 100;
    return request;
  }
  RpcResponse Ask(ShardId shard, const ScanShardsRequest& request) {
    return world_.Ask(node_, Method::kScanShards, shard, Encode(request), NodeId{});
  }

  NodeWorld world_;
  WorldNode& node_ = world_.Add("a:1");
};

TEST_F(NodeScanTest, AShardThatIsNotServedFailsAlone) {
  Fill(1);
  const RpcResponse response =
      Ask(ShardId{1}, RequestOf({ShardId{1}, ShardId{9}, kPlacementShard, ShardId{2}}));
  ASSERT_EQ(response.code, Errc::kOk) << response.detail;
  EXPECT_EQ(response.served_by, node_.core().id());
  const std::vector<ShardPage> pages = Decode<ScanShardsResult>(response.body).value().pages;
  ASSERT_EQ(pages.size(), 4u);
  EXPECT_FALSE(pages[0].rows.empty() || pages[3].rows.empty());
  EXPECT_TRUE(pages[3].epoch);
  EXPECT_EQ(pages[1].code, Errc::kStaleMap);
  EXPECT_NE(pages[2].code, Errc::kOk);
  EXPECT_TRUE(pages[2].rows.empty());
}

TEST_F(NodeScanTest, TheFirstShardFailsTheWholeCall) {
  EXPECT_EQ(Ask(kPlacementShard, RequestOf({kPlacementShard, ShardId{1}})).code, Errc::kNotLeader);
}

TEST_F(NodeScanTest, RequestsOutsideTheLimitsAreRefused) {
  const ShardId first{0};
  EXPECT_EQ(world_.Ask(node_, Method::kScanShards, first, "\xff").code, Errc::kInvalidArgument);
  std::vector<ScanShardsRequest> bad(7, RequestOf({first}));
  bad[0].shards.clear();
  bad[1].shards.resize(kMaxScanShards + 1, {first, ""});
  bad[2].shards[0].shard = ShardId{1};
  bad[3].max_rows = kMaxScanRows + 2;
  bad[4].max_rows_per_shard = 0;
  bad[5].max_bytes = kMaxScanBytes + 1;
  bad[6].max_rows = 0;
  for (std::size_t i = 0; i < bad.size(); ++i) {
    EXPECT_EQ(Ask(first, bad[i]).code, Errc::kInvalidArgument) << i;
  }
  ScanShardsRequest long_start = RequestOf({first});
  long_start.shards[0].start.assign(kMaxKeyBytes + 2, 'k');
  EXPECT_EQ(Ask(first, long_start).code, Errc::kTooLarge);
}

TEST_F(NodeScanTest, OfLargeRowsOnlyTheLowestAreReturned) {
  Fill(10'000);
  ScanShardsRequest request = RequestOf({ShardId{0}, ShardId{1}, ShardId{2}, ShardId{3}});
  request.max_bytes = 15'000;  // a shard's share is less than a row
  const ScanShardsResult result = Decode<ScanShardsResult>(Ask(ShardId{0}, request).body).value();
  std::set<std::string> keys;
  for (const ShardPage& page : result.pages) {
    for (const ScanRow& row : page.rows) keys.insert(row.key);
    EXPECT_GT(page.next, "k11");
  }
  EXPECT_EQ(keys, (std::set<std::string>{"k10", "k11"}));
}

// Such pages are read in the background.
TEST_F(NodeScanTest, PagesOfLargeValuesFollowEachOther) {
  Fill(300'000);
  KeyRange range;
  range.max_bytes = 1'000'000;
  for (int first = 10; first < 40; first += 3) {
    const ScanResult page = world_.Do(node_, ToOperation(range, 2s)).scan;
    ASSERT_EQ(page.rows.size(), 3u);
    EXPECT_EQ(page.rows[0].key, "k" + std::to_string(first));
    EXPECT_EQ(page.rows[2].key, "k" + std::to_string(first + 2));
    EXPECT_EQ(page.complete, first == 37);
    range.after = page.rows.back().key;
  }
}

}  // namespace
}  // namespace decree::node
