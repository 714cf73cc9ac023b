#include "kv/api/shard_ranges.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/api/shard_map.h"
#include "kv/api/split.h"
#include "kv/base/random.h"

namespace decree {
namespace {

void SplitIn(ShardRanges& ranges, ShardId shard) {
  ASSERT_TRUE(ranges.Learn({shard, ranges.RangeOf(shard).depth + 1}));
}

TEST(ShardRangesTest, RootsOwnWhatTheyOwnWithoutSplits) {
  const ShardRanges ranges(8);
  for (int i = 0; i < 100; ++i) {
    const std::string key = "key" + std::to_string(i);
    EXPECT_EQ(ranges.Locate(key), ShardOf(key, 8));
  }
  EXPECT_EQ(ranges.RangeOf({5}).first(), HashStart({5}, 8));
  EXPECT_EQ(ranges.RangeOf({5}).last(), HashEnd({5}, 8));
  EXPECT_EQ(ranges.DepthOf({5}), 0U);
}

TEST(ShardRangesTest, TheUpperHalfGetsTheNewId) {
  ShardRanges ranges(2);
  SplitIn(ranges, {1});
  SplitIn(ranges, {3});
  EXPECT_EQ(ranges.All(), (std::vector<ShardAtDepth>{{{0}, 0}, {{1}, 2}, {{3}, 3}, {{7}, 3}}));
  EXPECT_EQ(ranges.OwnerOf(0xbfff'ffff'ffff'ffff), ShardId{1});
  EXPECT_EQ(ranges.OwnerOf(0xc000'0000'0000'0000), ShardId{3});
  EXPECT_EQ(ranges.OwnerOf(0xe000'0000'0000'0000), ShardId{7});
  EXPECT_EQ(ranges.Within({{3}, 2}), (std::vector<ShardAtDepth>{{{3}, 3}, {{7}, 3}}));
  EXPECT_EQ(ranges.Within({{1}, 0}).size(), 3U);
}

TEST(ShardRangesTest, WithinListsTheShardsOfAFormerRangeById) {
  Random random(2);
  for (const std::uint32_t roots : {1U, 4U}) {
    ShardRanges ranges(roots);
    std::vector<ShardAtDepth> formers;
    for (int i = 0; i < 300; ++i) {
      const std::vector<ShardAtDepth> all = ranges.All();
      formers.push_back(all[random.Below(all.size())]);
      if (formers.back().depth < kMaxDepth) SplitIn(ranges, formers.back().id);
    }
    for (const ShardAtDepth former : formers) {
      std::vector<ShardAtDepth> expected = ranges.All();
      std::erase_if(expected, [&](ShardAtDepth shard) {
        return !RangeOf(former, roots).Contains(ranges.RangeOf(shard.id).first());
      });
      EXPECT_EQ(ranges.Within(former), expected);
    }
  }
}

TEST(ShardRangesTest, EveryHashHasOneOwnerAfterAnySplits) {
  Random random(1);
  for (const std::uint32_t roots : {1U, 4U, 64U}) {
    ShardRanges ranges(roots);
    for (int i = 0; i < 200; ++i) {
      const std::vector<ShardAtDepth> all = ranges.All();
      const ShardAtDepth shard = all[random.Below(all.size())];
      if (shard.depth < kMaxDepth) SplitIn(ranges, shard.id);
    }
    std::vector<ShardRange> sorted;
    for (const ShardAtDepth shard : ranges.All()) sorted.push_back(ranges.RangeOf(shard.id));
    std::ranges::sort(sorted, {}, &ShardRange::first);
    std::uint64_t next = 0;
    for (const ShardRange& range : sorted) {
      EXPECT_EQ(range.first(), next);
      EXPECT_EQ(ranges.OwnerOf(range.first()), range.shard);
      EXPECT_EQ(ranges.OwnerOf(range.last()), range.shard);
      next = range.last() + 1;
    }
    EXPECT_EQ(next, 0U) << "the last range ends with the last hash";
  }
}

TEST(ShardRangesTest, OneDeepShardTellsOfAllSplitsThatLedToIt) {
  ShardRanges ranges(1);
  EXPECT_TRUE(ranges.Learn({{5}, 3}));
  EXPECT_EQ(ranges.All(), (std::vector<ShardAtDepth>{{{0}, 1}, {{1}, 3}, {{3}, 2}, {{5}, 3}}));
  EXPECT_FALSE(ranges.Learn({{1}, 2})) << "known";
  EXPECT_FALSE(ranges.Learn({{8}, 3})) << "that id needs depth 4";
  EXPECT_FALSE(ranges.Learn({{0}, kMaxDepth + 1}));
}

TEST(ShardRangesTest, AMapWithoutChildrenIsEncodedAsInTheReleases) {
  ShardMap map{ClusterId{7}, 9, std::vector<ShardEntry>(2), {}, {}};
  EXPECT_EQ(Encode(map), Encode(map.cluster) + Encode(map.version) + Encode(map.shards) +
                             Encode(map.placement) + Encode(map.nodes));
  map.children[ShardId{3}].epoch = Epoch{4};
  const auto nested =
      Decode<std::pair<ShardMap, std::string>>(Encode(map) + Encode(std::string("x")));
  ASSERT_TRUE(nested);
  EXPECT_EQ(nested->first.Find({3})->epoch, Epoch{4});
  EXPECT_EQ(nested->first.Find({2}), nullptr);
  EXPECT_EQ(nested->second, "x");
}

TEST(ShardRangesTest, ARequestCarriesADepthOnlyAfterASplit) {
  RpcRequest request{Method::kRead, {1}, 5, "body"};
  const std::string before = Encode(request);
  *request.depth = 3;
  EXPECT_EQ(Encode(request), before + Encode(Depth{3}));
  EXPECT_EQ(*Decode<RpcRequest>(before)->depth, 0U);
  EXPECT_FALSE(Decode<RpcRequest>(before + Encode(Depth{0}))) << "each value has one encoding";
}

}  // namespace
}  // namespace decree
