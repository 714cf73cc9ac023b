// Range checks in one shard. The model checker covers them across shards.
#include "kv/routing/key_scan.h"
#include "kv/state/kv_reads.h"
#include "kv/txn/wait_order.h"
#include "tests/txn/shard_fixture.h"

namespace decree::txn {
namespace {

using store::DeleteCommand;

class RangeTest : public ShardTest {
 protected:
  void SetUp() override {
    for (const char* key : {"q", "r/2", "r/4", "s"}) Do(PutCommand(key, "v"));
  }
  BatchOp Scan(std::uint32_t limit = 1000, bool reverse = false) {
    const ShardPage page =
        store::ReadPage(*engine().View(), {.prefix = "r/", .max_rows = limit, .reverse = reverse},
                        facts().time(), store::ReadMode::kBlocking)
            .value();
    ScanResult result{page.rows, !page.next};
    return CoverPage({.prefix = "r/", .limit = limit, .reverse = reverse}, result).ToOp();
  }
  bool Survives(const BatchOp& check, Command write) {
    return Apply({std::move(write), BatchOf({check})}).back().code == Errc::kOk;
  }
};

TEST_F(RangeTest, FailsOnEveryChangeWithinTheRangeAndOnNoOther) {
  EXPECT_TRUE(Survives(Scan(), PutCommand("r0", "v")));
  EXPECT_TRUE(Survives(Scan(), DeleteCommand("q")));
  EXPECT_FALSE(Survives(Scan(), PutCommand("r/9", "v")));
  EXPECT_FALSE(Survives(Scan(), PutCommand("r/2", "v")));
  EXPECT_FALSE(Survives(Scan(), DeleteCommand("r/4")));
  EXPECT_FALSE(Survives(Scan(), BatchOf({DeleteOp("r/2"), PutOp("r/3", "v", 10)})));
  const BatchOp before_expiry = Scan();
  time_ms() += 10;
  EXPECT_EQ(Do(BatchOf({PutOp("x"), before_expiry})).detail, "operation 1: the range has changed");
  EXPECT_FALSE(Has("x"));
}

TEST_F(RangeTest, AFullPageCoversNothingAfterItsLastRow) {
  EXPECT_TRUE(Survives(Scan(2), PutCommand("r/5", "v")));
  EXPECT_TRUE(Survives(Scan(1), PutCommand(std::string("r/2\0", 4), "v")));
  EXPECT_FALSE(Survives(Scan(1), PutCommand("r/2", "v")));
  EXPECT_FALSE(Survives(Scan(1), PutCommand("r/1", "v")));
  EXPECT_TRUE(Survives(Scan(1, true), PutCommand("r/49", "v")));
  EXPECT_FALSE(Survives(Scan(1, true), PutCommand("r/5", "v")));
  EXPECT_FALSE(Survives(Scan(1, true), PutCommand("r/6", "v")));
}

TEST_F(RangeTest, ALockedRangeAdmitsReadersButNoWriterAlsoAfterARestart) {
  ASSERT_EQ(Do(PrepareOf(1, {Scan()})).code, Errc::kOk);
  Reopen();
  EXPECT_EQ(Do(PutCommand("r/3", "v")).code, Errc::kLocked);
  EXPECT_EQ(Do(BatchOf({Scan(), GetOp("r/2"), PutOp("s")})).code, Errc::kOk);
  Do(AbortOf(1));
  EXPECT_EQ(Do(PutCommand("r/3", "v")).code, Errc::kOk);
}

TEST_F(RangeTest, ACheckWaitsForAPreparedInsert) {
  const BatchOp check = Scan();
  const CommandResult prepared = Do(PrepareOf(1, {PutOp("r/3")}));
  for (const Command& command : {BatchOf({check}), PrepareOf(2, {check}), DecideOf(3, {check})}) {
    EXPECT_EQ(Do(command).code, Errc::kLocked);
  }
  Do(CommitOf(1, prepared));
  EXPECT_EQ(Do(BatchOf({check})).code, Errc::kPreconditionFailed);
}

TEST_F(RangeTest, AWaitingWriteKeepsYoungerRangeLocksOut) {
  Do(PrepareOf(1, {Scan()}));
  WaitOrder order(state().locks(), kStart);
  const AccessSet write = Writing("r/3");
  const AccessSet check{.ranges = {{"r/"}}};
  EXPECT_FALSE(order.Next(write, {2, 0}, false).proceeds);
  EXPECT_FALSE(order.Next(check, {3, 0}, true).proceeds);
}

TEST_F(RangeTest, ARangeThatWasReadInAdvanceSeesTheWritesOfEarlierSlots) {
  const Command check = BatchOf({Scan()});
  const auto cold =
      machine().Prefetch(store::BatchDecree(Slot{facts().applied.value + 3}, kStart, {check}));
  const store::RangeRead& read = cold.checks.at(0);
  machine().OnPrefetched(read,
                         ReadRange(*engine().View(), read, store::ReadMode::kBlocking).value());
  Do(PutCommand("r/3", "v"));
  Do(PutCommand("s", "v"));
  EXPECT_EQ(Do(check).code, Errc::kPreconditionFailed);
}

TEST(RangeCacheTest, FollowsChangesAndEvictsWhatOverlapsOrGrows) {
  const RangeCheck wide{.range = {"a/"}}, narrow{.range = {"a/", "a/2"}}, other{.range = {"b/"}};
  const RowHead first{true, 1}, second{true, 2};
  store::RangeCache cache;
  cache.Insert(wide, {{"a/1", first}, {"a/2", first}});
  cache.Insert(other, {});
  cache.OnChange("a/1", {});
  for (const char* key : {"a", "a/2", "a/3", "a0"}) cache.OnChange(key, second);
  EXPECT_EQ(*cache.Find(wide), (store::KeyHeads{{"a/2", second}, {"a/3", second}}));
  EXPECT_FALSE(cache.Find({{0, 1}, wide.range}));
  cache.Insert(narrow, {});
  EXPECT_FALSE(cache.Find(wide));
  cache.Insert(wide, {});
  EXPECT_FALSE(cache.Find(narrow));
  for (std::size_t i = 0; i <= store::RangeCache::kMaxKeys; ++i)
    cache.OnChange("a/" + std::to_string(i), first);
  EXPECT_FALSE(cache.Find(wide));
  EXPECT_TRUE(cache.Find(other));
  cache.Limit(1000);
  EXPECT_FALSE(cache.Find(other));
}

TEST_F(RangeTest, RefusesMalformedAndOversizedChecks) {
  const std::string token = ToRangeToken(Scan());
  EXPECT_EQ(Encode(ParseRangeToken(token).value()), Encode(Scan()));
  for (std::size_t size = 0; size < token.size(); ++size)
    EXPECT_FALSE(ParseRangeToken(token.substr(0, size)));
  const std::vector<RangeCheck> malformed = {
      {{2, 1}}, {{0, kMaxShards}}, {{0, 1}, {}, {{2, 1}}}, {{}, {}, {{2, 1}, {2, 1}}}};
  for (const RangeCheck& check : malformed)
    EXPECT_EQ(Do(BatchOf({check.ToOp()})).code, Errc::kInvalidArgument);
  const BatchOp largest = RangeCheck{.digests = {{0, kMaxRangeKeys}}}.ToOp();
  EXPECT_EQ(Do(BatchOf({largest})).code, Errc::kPreconditionFailed);
  EXPECT_EQ(Do(BatchOf({largest, Scan()})).code, Errc::kTooLarge);
}

TEST_F(RangeTest, OnlyARangeWithinOneTagStaysInOneShard) {
  const ShardRanges shards(64);
  const auto stays = [&](const KeyRange& range) {
    return IsWithin(CoveredPart(range, "").ToOp(), shards.RangeOf(shards.Locate("{a}")));
  };
  EXPECT_TRUE(stays({.prefix = "x{a}"}));
  EXPECT_TRUE(stays({.start = "{a}1", .end = "{a}9"}));
  EXPECT_FALSE(stays({.start = "{a}1"}));
  EXPECT_FALSE(stays({.prefix = "{a"}));
}

}  // namespace
}  // namespace decree::txn
