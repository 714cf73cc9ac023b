#include "server/node/read/node_scan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "kv/api/transaction.h"
#include "kv/base/random.h"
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
  // A transaction whose home never decides.
  RpcResponse PrepareInsert(const std::string& key, ShardId home) {
    const txn::Attempt attempt{
        .id = {1, 1}, .home = home, .deadline_ms = UINT64_MAX / 2, .lifetime_ms = 60'000};
    const Command prepare =
        txn::StepCommand(txn::Prepare{attempt, {0}, 1000}, {{BatchOpKind::kPut, key, "v"}});
    return world_.Ask(node_, Method::kWrite, ShardOf(key, 4), Encode(prepare));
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

TEST_F(NodeScanTest, ReversePagesOfLargeValuesFollowEachOther) {
  Fill(10'000);
  KeyRange range{.max_bytes = 15'000, .reverse = true};  // a shard's share is less than a row
  for (int last = 39; last >= 10; --last) {
    const ScanResult page = world_.Do(node_, ToOperation(range, 2s)).scan;
    ASSERT_EQ(page.rows.size(), 1u);
    EXPECT_EQ(page.rows[0].key, "k" + std::to_string(last));
    EXPECT_EQ(page.complete, last == 10);
    range.after = page.rows.back().key;
  }
}

std::string AnyScannedKey(Random& random) {
  constexpr char kBytes[] = {'\0', 'a', 'b', '\xFF'};
  std::string key(1 + random.Below(4), '\0');
  for (char& byte : key) byte = kBytes[random.Below(sizeof(kBytes))];
  return key;
}

std::vector<std::string> KeysInRange(const std::set<std::string>& keys, const KeyRange& range) {
  std::vector<std::string> found;
  for (const std::string& key : keys) {
    const bool follows = range.reverse ? key < range.after : key > range.after;
    const bool inside = key >= range.start && (range.end.empty() || key < range.end);
    if (key.starts_with(range.prefix) && inside && (follows || range.after.empty())) {
      found.push_back(key);
    }
  }
  if (range.reverse) std::ranges::reverse(found);
  return found;
}

TEST_F(NodeScanTest, ScansInBothDirectionsAndCountsAgreeWithOneSortedTable) {
  Random random(3);
  std::set<std::string> keys{std::string(kMaxKeyBytes, 'a'), std::string(kMaxKeyBytes, '\xFF')};
  while (keys.size() < 100) keys.insert(AnyScannedKey(random));
  for (const std::string& key : keys) ASSERT_EQ(world_.Put(node_, key, "v").code, Errc::kOk);
  for (int round = 0; round < 200; ++round) {
    KeyRange range{.limit = static_cast<std::uint32_t>(1 + random.Below(30))};
    range.reverse = random.Chance(0.7);
    if (random.Chance(0.3)) range.prefix = AnyScannedKey(random).substr(0, 2);
    if (random.Chance(0.3)) range.max_bytes = 1 + random.Below(60);
    for (std::string* bound : {&range.start, &range.end, &range.after}) {
      if (random.Chance(0.3)) *bound = AnyScannedKey(random);
    }
    const std::vector<std::string> expected = KeysInRange(keys, range);
    const OperationResult counted = world_.Do(node_, ToOperation(range, 2s, OperationKind::kCount));
    ASSERT_EQ(counted.count, expected.size()) << "round " << round << ": " << counted.detail;
    std::vector<std::string> seen;
    for (bool complete = false; !complete && seen.size() <= keys.size();) {
      const OperationResult page = world_.Do(node_, ToOperation(range, 2s));
      ASSERT_EQ(page.code, Errc::kOk) << "round " << round << ": " << page.detail;
      for (const ScanRow& row : page.scan.rows) seen.push_back(range.after = row.key);
      complete = page.scan.complete;
    }
    ASSERT_EQ(seen, expected) << "round " << round;
  }
}

// T6. The first shard fills the result, yet the second would still report that nothing follows.
TEST_F(NodeScanTest, APreparedInsertAnywhereInTheRangeHoldsUpScansAndCounts) {
  Fill(1);
  const ShardId locked = ShardOf("z", 4);
  const ShardId other{(locked.value + 1) % 4};
  const RpcResponse prepared = PrepareInsert("z", other);
  ASSERT_EQ(prepared.code, Errc::kOk) << prepared.detail;
  std::vector<ScanShardsRequest> requests(3, RequestOf({other, locked}));
  requests[0].max_rows = requests[0].max_rows_per_shard = 1;
  requests[1].reverse = true;
  requests[2].count_only = true;
  const auto code_of = [&](const ScanShardsRequest& request) {
    return Decode<ScanShardsResult>(Ask(other, request).body).value().pages.at(1).code;
  };
  for (ScanShardsRequest& request : requests) {
    EXPECT_EQ(code_of(request), Errc::kBusy);
    request.end = "z";
    EXPECT_EQ(code_of(request), Errc::kOk);
  }
}

// C3. The transaction may be visible in another shard already.
TEST_F(NodeScanTest, AConfirmationWaitsForTheLocksOnWhatWasRead) {
  const ShardId locked = ShardOf("z", 4);
  const ShardId other{(locked.value + 1) % 4};
  ASSERT_EQ(PrepareInsert("z", other).code, Errc::kOk);
  const auto confirm = [&](const std::vector<std::string>& keys) {
    ScanShardsRequest request = RequestOf({other, locked});
    request.count_only = true;
    request.depths.assign(2, 0);
    request.extras->stamps->confirm.assign(2, StampedRead{.keys = keys});
    return Decode<ScanShardsResult>(Ask(other, request).body).value().pages.at(1).code;
  };
  EXPECT_EQ(confirm({}), Errc::kBusy) << "the whole range";
  EXPECT_EQ(confirm({"z"}), Errc::kBusy);
  EXPECT_EQ(confirm({"y"}), Errc::kOk);
}

TEST_F(NodeScanTest, ACountTransfersNoKeys) {
  Fill(1);
  ScanShardsRequest request = RequestOf({ShardId{0}, ShardId{1}, ShardId{2}, ShardId{3}});
  request.count_only = true;
  const ScanShardsResult result = Decode<ScanShardsResult>(Ask(ShardId{0}, request).body).value();
  std::uint64_t count = 0;
  for (const ShardPage& page : result.pages) {
    EXPECT_TRUE(page.rows.empty() && !page.next);
    count += page.count;
  }
  EXPECT_EQ(count, 30u);
}

}  // namespace
}  // namespace decree::node
