#include "server/node/read/scan_merge.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

class ScanMergeTest : public testing::Test {
 protected:
  static ScanMerge MergeOf(std::uint32_t max_rows, std::uint64_t max_bytes = kMaxScanBytes) {
    return ScanMerge(
        {.shards = std::vector<ShardPosition>(3), .max_rows = max_rows, .max_bytes = max_bytes});
  }
  // A row of ten bytes for each letter.
  static ShardPage PageOf(std::string_view keys, std::optional<std::string> next = {}) {
    ShardPage page{.next = std::move(next)};
    for (const char key : keys) page.rows.push_back({{key}, std::string(9, 'v'), 1});
    return page;
  }
  // Each page as its keys, then ">" and its next key.
  static std::string Describe(ScanMerge& merge) {
    std::string text;
    for (const ShardPage& page : merge.TakeResult(/*with_stamps=*/false).pages) {
      text += "[";
      for (const ScanRow& row : page.rows) text += row.key;
      text += (page.next ? ">" + *page.next : "") + "]";
    }
    return text;
  }
};

TEST_F(ScanMergeTest, KeepsTheLowestKeysAndSaysWhereEachShardContinues) {
  ScanMerge merge = MergeOf(3);
  merge.Add(0, PageOf("be"));
  EXPECT_EQ(merge.end(), "");
  merge.Add(1, PageOf("xy", "z"));
  EXPECT_EQ(merge.end(), "x");
  merge.Add(2, PageOf("ac", "g"));
  EXPECT_EQ(merge.end(), "c");
  EXPECT_EQ(Describe(merge), "[b>e][>x][ac>g]");
}

TEST_F(ScanMergeTest, TheRowThatExceedsTheByteLimitIsTheLast) {
  for (const auto& [max_bytes, expected] :
       {std::pair(15, "[>c][b>e][a>d]"), std::pair(1, "[>c][>b][a>d]")}) {
    ScanMerge merge = MergeOf(100, max_bytes);
    merge.Add(0, PageOf("cf"));
    merge.Add(1, PageOf("be"));
    merge.Add(2, PageOf("ad"));
    EXPECT_EQ(Describe(merge), expected);
  }
}

TEST_F(ScanMergeTest, EmptyPagesAreRereadInKeyOrderUntilItIsFull) {
  ScanMerge merge = MergeOf(2);
  merge.Add(0, PageOf("", "c"));
  merge.Add(1, PageOf("", "a"));
  merge.Add(2, PageOf("", "b"));
  EXPECT_EQ(merge.NextToReread(), 1u);
  merge.Add(1, PageOf("ad"));
  EXPECT_EQ(merge.NextToReread(), 2u);
  merge.Add(2, PageOf("b"));
  EXPECT_EQ(merge.NextToReread(), std::nullopt);
  EXPECT_EQ(Describe(merge), "[>c][a>d][b]");
}

}  // namespace
}  // namespace decree::node
