#include "kv/state/foreign_rows.h"

#include <gtest/gtest.h>

#include "kv/api/shard_ranges.h"
#include "kv/api/split.h"
#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

void PutHundredKeys(MachineOnDisk& replica, std::uint64_t ttl_ms = 0) {
  for (int i = 100; i < 200; ++i) replica.Do(PutCommand("k" + std::to_string(i), "value", ttl_ms));
}

void DropForeignRows(MachineOnDisk& replica) {
  replica.engine().SetCompactionFilter(std::make_shared<ForeignRows>(replica.facts().hidden()));
  replica.engine().RunCompactionFilter([](const Status& status) { EXPECT_TRUE(status); });
  ASSERT_TRUE(replica.machine().SetCompactedDepth(replica.facts().split.range.depth));
}

Command RecountOf(MachineOnDisk& replica) {
  const MachineFacts& facts = replica.facts();
  OwnCount own;
  while (own.next) own = CountOwnKeys(*replica.engine().View(), facts.hidden(), own, 1000).value();
  return {.kind = CommandKind::kRecount,
          .value = Encode(Recount{facts.split.range.depth, facts.keys - own.keys,
                                  facts.data_bytes - own.bytes})};
}

TEST(ForeignRowsTest, ReplicasStayEqualWhetherOrNotTheyHaveCompacted) {
  MachineOnDisk kept;
  MachineOnDisk compacted;
  Command watch = WatchCommand();
  watch.value = Encode(std::vector<std::string>{"k"});
  for (MachineOnDisk* replica : {&kept, &compacted}) {
    replica->Reopen({.bytes = 4000}, {.unscaled_depth = 0});
    replica->EnterLevel4();
    replica->Do(watch);
    PutHundredKeys(*replica, 5000);
    replica->Split();
  }
  DropForeignRows(compacted);
  ASSERT_LT(compacted.RowsWith("d"), 70U);
  EXPECT_EQ(compacted.RowsWith("e"), compacted.RowsWith("d"));
  EXPECT_EQ(kept.Digest(), compacted.Digest());
  std::string own = "own";
  while (kept.facts().hidden().HasKey(own)) own += '+';
  for (MachineOnDisk* replica : {&kept, &compacted}) {
    replica->PassTime(5000);
    replica->Do(PutCommand(own, std::string(6000, 'v')));  // pushes the events out of the history
    EXPECT_GT(replica->RowsWith("w"), 0U);
  }
  EXPECT_EQ(kept.Digest(), compacted.Digest());
  kept.Reopen();
  EXPECT_FALSE(kept.machine().HasExpiredKeys(kept.time_ms()));
}

TEST(ForeignRowsTest, ARecountAppliesOnceAndOnlyAtItsDepth) {
  MachineOnDisk replica;
  replica.EnterLevel4();
  PutHundredKeys(replica);
  replica.Split();
  const Command outdated = RecountOf(replica);
  replica.Split();
  const Command recount = RecountOf(replica);
  replica.Do(outdated);
  EXPECT_EQ(replica.facts().keys, 100U);
  replica.Apply({recount, recount});
  DropForeignRows(replica);
  EXPECT_FALSE(replica.facts().split.sweep_from);
  EXPECT_EQ(replica.facts().keys, replica.RowsWith("d"));
  EXPECT_EQ(replica.facts().data_bytes, 9 * replica.RowsWith("d"));
}

TEST(ForeignRowsTest, AnUpgradeHandsTheRestOfASweepToCompaction) {
  MachineOnDisk replica;
  PutHundredKeys(replica);
  replica.Split();
  const auto sweep = [&](int from, int to) {
    Command step{.kind = CommandKind::kSweep,
                 .value = Encode(SweepStep{1, "k" + std::to_string(to)})};
    for (int i = from; i < to; ++i)
      step.ops.push_back({BatchOpKind::kDelete, "k" + std::to_string(i)});
    replica.Do(step);
    return replica.facts().keys;
  };
  const std::uint64_t left = sweep(100, 150);
  EXPECT_LT(left, 100U);
  replica.EnterLevel4();
  EXPECT_EQ(sweep(150, 200), left);
  replica.Reopen();
  EXPECT_TRUE(replica.machine().HasForeignRows());
  replica.Do(RecountOf(replica));
  DropForeignRows(replica);
  EXPECT_EQ(replica.facts().keys, replica.RowsWith("d"));
  replica.Reopen();
  EXPECT_FALSE(replica.machine().HasForeignRows());
}

}  // namespace
}  // namespace decree::store
