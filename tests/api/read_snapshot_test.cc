#include "kv/api/read_snapshot.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "kv/api/cursor.h"
#include "kv/routing/read_snapshots.h"

namespace decree {
namespace {

ReadSnapshotId IdOf(const ShardRanges& ranges, std::uint32_t nodes) {
  ReadSnapshotId id{UINT64_MAX, "a/", ranges, {}};
  for (const ShardAtDepth shard : ranges.All())
    id.SetHolder(shard.id, {1 + shard.id.value % nodes});
  return id;
}

TEST(ReadSnapshotIdTest, ItsTextKeepsSplitsAndHolders) {
  ShardRanges ranges(4);
  ranges.Learn({ShardId{13}, 6});
  for (const std::uint32_t nodes : {1U, 2U, 3U, 9U}) {
    const ReadSnapshotId id = IdOf(ranges, nodes);
    const ReadSnapshotId parsed = ReadSnapshotId::Parse(id.ToText()).value();
    EXPECT_EQ(parsed.number, id.number);
    EXPECT_EQ(parsed.prefix, "a/");
    EXPECT_EQ(parsed.ranges, ranges);
    EXPECT_EQ(parsed.holders, id.holders);
  }
}

TEST(ReadSnapshotIdTest, TheLargestFitsIntoAUrl) {
  ShardRanges ranges;
  for (std::uint32_t shard = 0; shard < kMaxShards; ++shard) ranges.Learn({{shard}, kMaxDepth});
  const std::string text = IdOf(ranges, 200).ToText();
  EXPECT_LT(text.size(), 6800U);
  EXPECT_EQ(text.find_first_of("+/=%&"), std::string::npos);
  EXPECT_EQ(ReadSnapshotId::Parse(text).value().ranges, ranges);
}

// Whatever passes the checksum is either refused, or names a holder for every shard.
TEST(ReadSnapshotIdTest, AForgedOneIsRefusedOrUsable) {
  EXPECT_EQ(ReadSnapshotId::Parse("").error(), Errc::kInvalidArgument);
  const std::string bytes = FromCursor(IdOf(ShardRanges(8), 3).ToText()).value();
  for (std::size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
    std::string forged = bytes;
    forged[bit / 8] = static_cast<char>(forged[bit / 8] ^ (1 << (bit % 8)));
    const Result<ReadSnapshotId> id = ReadSnapshotId::Parse(ToCursor(forged));
    if (!id) continue;
    for (const ShardAtDepth shard : id->ranges.All()) EXPECT_TRUE(id->ViewOf(shard.id).holder);
  }
}

TEST(ReadSnapshotIdTest, ARangeMustLieWithinItsPrefix) {
  const auto fits = [id = IdOf(ShardRanges(), 1)](KeyRange range) {
    return FitToSnapshot(id, range) && range.prefix.starts_with("a/");
  };
  EXPECT_TRUE(fits({.prefix = "a/b"}));
  EXPECT_TRUE(fits({.start = "a/1", .end = "a/5"}));
  EXPECT_FALSE(fits({}));
  EXPECT_FALSE(fits({.start = "a/1"}));
  EXPECT_FALSE(fits({.prefix = "b", .start = "a/1", .end = "a/5"}));
}

}  // namespace
}  // namespace decree
