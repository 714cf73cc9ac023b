// The count with a digest, which release 0.6.0 adds for restores.
#include <gtest/gtest.h>

#include "kv/api/scan_shards.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

TEST(GoldenRecordSumTest, ACountCarriesTheSumAtItsEnd) {
  const ScanShardsRequest request{.shards = {{.shard = ShardId{3}}},
                                  .count_only = true,
                                  .depths = {0},
                                  .extras = {{.with_sum = true}}};
  const ScanShardsResult result{.pages = {{.count = 1}}, .totals = {{RecordSum::Of("k", "v")}}};
  const GoldenFile::Lines lines{{"request", Encode(request)}, {"result", Encode(result)}};
  EXPECT_EQ(GoldenFile("record_sum.txt", kSixthRelease).All(lines), lines) << kUpgradeAdvice;
}

}  // namespace
}  // namespace decree::formats
