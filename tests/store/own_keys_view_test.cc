#include "kv/state/own_keys_view.h"

#include <gtest/gtest.h>

#include "kv/api/shard_ranges.h"
#include "kv/engine/empty_ranges.h"
#include "kv/state/kv_reads.h"
#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

// A thousand foreign keys between two own ones.
class OwnKeysViewTest : public testing::TestWithParam<bool> {
 protected:
  std::string Tag(bool own) const {
    std::string tag = "t";
    while (Owns(range_, tag) != own) tag += 't';
    return "{" + tag + "}";
  }
  void Fill(const std::string& before_number, const std::string& after_number) {
    std::vector<Command> puts = {PutCommand("a" + Tag(true), ""), PutCommand("z" + Tag(true), "")};
    for (int i = 0; i < 1000; ++i) {
      puts.push_back(
          PutCommand(std::string(before_number).append(std::to_string(i) + after_number), "v"));
    }
    replica_.Apply(puts);
    rows_ = replica_.engine().View();
  }
  Result<ShardPage> Page(const RowView& view, ReadMode mode = ReadMode::kNonBlocking) const {
    return ReadPage(view, {.max_rows = 20, .reverse = GetParam(), .range = range_}, {}, mode);
  }

  const ShardRange range_ = ShardRange().Lower();
  MachineOnDisk replica_;
  std::unique_ptr<RowView> rows_;
};

TEST_P(OwnKeysViewTest, AShortScanSeeksPastAForeignTag) {
  Fill("m/" + Tag(false) + "/", "");
  EXPECT_TRUE(WouldBlock(Page(*rows_)));
  EXPECT_EQ(Page(OwnKeysView(*rows_, range_, SIZE_MAX)).value().rows.size(), 2U);
}

TEST_P(OwnKeysViewTest, OtherRunsOfForeignKeysBecomeEmptyRanges) {
  Fill("m/", Tag(false));
  const OwnKeysView own(*rows_, range_, SIZE_MAX);
  EmptyRanges ranges;
  const SkippingView skipping(own, ranges);
  ASSERT_TRUE(WouldBlock(Page(skipping)));
  ranges.Add(MeasureRun(own, skipping.tombstones().value_or(TombstoneRun{"d"})));
  EXPECT_EQ(Page(skipping).value().rows.size(), 2U);
}

TEST_P(OwnKeysViewTest, NoForeignKeyShowsBeyondTheLimitOfSkipping) {
  Fill("m/", Tag(false));
  EXPECT_EQ(Page(OwnKeysView(*rows_, range_, 100), ReadMode::kBlocking).value().rows.size(), 2U);
}

INSTANTIATE_TEST_SUITE_P(ForwardAndReverse, OwnKeysViewTest, testing::Bool());

}  // namespace
}  // namespace decree::store
