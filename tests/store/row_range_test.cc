#include "kv/state/row_range.h"

#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

class RowRangeTest : public testing::Test {
 protected:
  RowRangeTest() : disk_(Options()) {
    engine_ = disk_.OpenRows({ShardId{0}, ReplicaId{1}}).value();
    machine_ = KvMachine::Open(*engine_, GenesisConfig()).value();
  }
  MemDiskOptions Options() {
    MemDiskOptions options;
    options.reads.misses = [this] { return cold_; };
    return options;
  }

  bool cold_ = false;
  MemDisk disk_;
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<KvMachine> machine_;
};

TEST_F(RowRangeTest, TheExpiryIndexIsLoadedOnlyForASlotThatPurges) {
  ASSERT_TRUE(machine_->Apply({BatchDecree(Slot{1}, 100, {PutCommand("a", "1", 10)})}));
  cold_ = true;
  EXPECT_TRUE(machine_->Prefetch(BatchDecree(Slot{2}, 109, {})).ranges.empty());
  const ColdRows cold = machine_->Prefetch(BatchDecree(Slot{3}, 110, {}));
  ASSERT_EQ(cold.ranges.size(), 1u);
  EXPECT_TRUE(cold.ranges.front().from.starts_with('e'));
  EXPECT_TRUE(machine_->Prefetch(BatchDecree(Slot{4}, 111, {})).ranges.empty()) << "only once";
  EXPECT_FALSE(LoadRange(*engine_->View(), cold.ranges.front(), ReadMode::kNonBlocking));
  EXPECT_TRUE(LoadRange(*engine_->View(), cold.ranges.front(), ReadMode::kBlocking));
}

TEST_F(RowRangeTest, TheRowOfAnIdempotencyKeyIsLoadedIfItMayBeOnDisk) {
  Command claim;
  claim.kind = CommandKind::kClaim;
  claim.once = OnceToken{1, 2, 3};
  EXPECT_TRUE(machine_->Prefetch(BatchDecree(Slot{1}, 100, {claim})).ranges.empty());
  cold_ = true;
  const ColdRows cold = machine_->Prefetch(BatchDecree(Slot{2}, 100, {claim}));
  ASSERT_EQ(cold.ranges.size(), 1u);
  EXPECT_EQ(cold.ranges.front().from, OnceKey(*claim.once));
}

}  // namespace
}  // namespace decree::store
