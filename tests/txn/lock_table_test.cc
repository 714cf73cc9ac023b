#include "kv/txn/lock_table.h"

#include "kv/base/check.h"
#include "tests/txn/shard_fixture.h"

namespace decree::txn {
namespace {

std::vector<std::uint64_t> HoldersFor(const LockTable& locks, const AccessSet& access) {
  std::vector<std::uint64_t> holders;
  for (const Intent* intent : locks.Blockers(access, kStart)) {
    holders.push_back(intent->attempt.id.low);
  }
  return holders;
}

TEST(LockTableTest, EveryWriteLocksItsKeyExclusively) {
  LockTable locks;
  locks.Add(IntentOf(1, {PutOp("put"), DeleteOp("delete"), AddOp("add"), TouchOp("touch", 1)}));
  for (const char* key : {"put", "delete", "add", "touch"}) {
    EXPECT_TRUE(locks.Blocks(key, false, kStart)) << key;
    EXPECT_TRUE(locks.Blocks(key, true, kStart)) << key;
  }
  EXPECT_FALSE(locks.Blocks("other", true, kStart));
}

TEST(LockTableTest, AGetOrCheckBlocksOnlyWrites) {
  LockTable locks;
  locks.Add(IntentOf(1, {GetOp("get"), PresentOp("check")}));
  for (const char* key : {"get", "check"}) {
    EXPECT_FALSE(locks.Blocks(key, false, kStart)) << key;
    EXPECT_TRUE(locks.Blocks(key, true, kStart)) << key;
  }
}

TEST(LockTableTest, ASharedLockLastsUntilItsLastHolderIsRemoved) {
  LockTable locks;
  locks.Add(IntentOf(1, {GetOp("k")}));
  locks.Add(IntentOf(2, {GetOp("k")}));
  EXPECT_THAT(HoldersFor(locks, Writing("k")), ElementsAre(1, 2));
  EXPECT_EQ(locks.Remove(IdOf(1)).attempt.id, IdOf(1));
  EXPECT_THAT(HoldersFor(locks, Writing("k")), ElementsAre(2));
  locks.Remove(IdOf(2));
  EXPECT_FALSE(locks.IsLocked("k"));
}

TEST(LockTableTest, AKeyThatIsReadAndWrittenHasOneExclusiveLock) {
  LockTable locks;
  locks.Add(IntentOf(1, {GetOp("k"), PutOp("k"), PresentOp("k")}));
  EXPECT_THAT(HoldersFor(locks, Reading("k")), ElementsAre(1));
  locks.Remove(IdOf(1));
  EXPECT_TRUE(locks.empty());
  EXPECT_FALSE(locks.IsLocked("k"));
}

TEST(LockTableTest, AnOverdueKeyBlocksReadersOfASharedLock) {
  Intent intent = IntentOf(1, {GetOp("k")});
  intent.found[0].head.expires_at_ms = kDeadline;
  LockTable locks;
  locks.Add(std::move(intent));
  EXPECT_FALSE(locks.Blocks("k", false, kDeadline - 1));
  EXPECT_TRUE(locks.Blocks("k", false, kDeadline));
}

TEST(LockTableTest, ACommandIsBlockedByAnyOfItsKeys) {
  LockTable locks;
  locks.Add(IntentOf(1, {GetOp("k")}));
  EXPECT_TRUE(locks.Blocks(ViewOf(PutCommand("k", "v")), kStart));
  EXPECT_TRUE(locks.Blocks(ViewOf(BatchOf({PutOp("a"), DeleteOp("k"), PutOp("z")})), kStart));
  EXPECT_FALSE(locks.Blocks(ViewOf(BatchOf({PutOp("a"), GetOp("k")})), kStart));
}

TEST(LockTableTest, AScanWaitsForTheExclusiveLocksInItsRange) {
  LockTable locks;
  locks.Add(IntentOf(1, {PutOp("a"), PutOp("q")}));
  locks.Add(IntentOf(2, {PutOp("p/1"), PutOp("p/2")}));
  locks.Add(IntentOf(3, {GetOp("p/3")}));
  locks.Add(IntentOf(4, {PutOp("p/4")}));
  EXPECT_THAT(HoldersFor(locks, {.ranges = {ScanRange{}}}), ElementsAre(1, 2, 4));
  EXPECT_THAT(HoldersFor(locks, {.ranges = {ScanRange{"p/"}}}), ElementsAre(2, 4));
  EXPECT_THAT(HoldersFor(locks, {.ranges = {ScanRange{"p/", "p/4"}}}), ElementsAre(4));
  EXPECT_THAT(HoldersFor(locks, {.ranges = {ScanRange{"p/", "a", "p/4"}}}), ElementsAre(2));
  EXPECT_THAT(HoldersFor(locks, {.ranges = {ScanRange{"b"}}}), IsEmpty());
}

TEST(LockTableTest, TheBytesOfAnIntentCountUntilItIsRemoved) {
  LockTable locks;
  locks.Add(IntentOf(1, {PutOp("a")}));
  const std::size_t before = locks.bytes();
  locks.Add(IntentOf(2, {PutOp("b", std::string(10'000, 'x'))}));
  EXPECT_GT(locks.bytes(), before + 10'000);
  locks.Remove(IdOf(2));
  EXPECT_EQ(locks.bytes(), before);
}

TEST(LockTableTest, ASecondHolderOfAnExclusiveLockFailsAnAssertion) {
  LockTable locks;
  locks.Add(IntentOf(1, {PutOp("k")}));
  EXPECT_THROW(locks.Add(IntentOf(2, {GetOp("k")})), CheckFailure);
}

}  // namespace
}  // namespace decree::txn
