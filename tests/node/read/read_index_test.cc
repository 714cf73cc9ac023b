// What a follower without a lease answers after it has asked the leader for a read index.
#include <gtest/gtest.h>

#include "tests/node/txn/locking_fixture.h"

namespace decree::node {
namespace {

class ReadIndexTest : public LockingFixture {
 protected:
  ReadIndexTest() { follower_.SetFollowerReads(true); }
  std::string Get(const std::string& key) {
    const Pending get = NewPending();
    follower_.shard->reads().Read(ReadRequest{key}, ReplyTo(get));
    EXPECT_TRUE(cluster_.executor().RunUntil([&] { return get->has_value(); }, 1s));
    return ValueOf(get->value());
  }

  HostNode& follower_ = cluster_.Follower();
};

TEST_F(ReadIndexTest, SeesAWriteThatItHasNotAppliedYet) {
  cluster_.Put("k", "new");
  ASSERT_LT(follower_.host->replica().applied(), Leader().host().replica().applied());
  EXPECT_EQ(Get("k"), "new");
  EXPECT_EQ(follower_.times().follower_reads, 1U);
}

TEST_F(ReadIndexTest, AFollowerThatIsCutOffDoesNotAnswer) {
  follower_.cut_off = true;
  cluster_.Put("k", "new");
  EXPECT_EQ(Get("k"), "not_leader");
}

TEST_F(ReadIndexTest, ALockedKeyIsLeftToTheLeader) {
  Lock(AttemptOf(1), {BatchOpKind::kPut, "k", "new"});
  EXPECT_EQ(Get("k"), "not_leader");
  EXPECT_EQ(Get("other"), "not_found");
}

TEST_F(ReadIndexTest, AKeyIsNotServedLongAfterItsExpiry) {
  cluster_.Write({.key = "k", .value = "new", .ttl_ms = 2000});
  Pass(100ms);
  EXPECT_EQ(Get("k"), "new");
  Pass(2500ms);
  EXPECT_EQ(Get("k"), "not_found");
}

TEST_F(ReadIndexTest, WakesASleepingShard) {
  Pass(15s);
  ASSERT_TRUE(follower_.host->replica().asleep());
  EXPECT_EQ(Get("k"), "old");
}

TEST_F(ReadIndexTest, NeedsTheSettingAndLevel8) {
  follower_.SetFollowerReads(false);
  EXPECT_EQ(Get("k"), "not_leader");
  follower_.SetFollowerReads(true);
  follower_.resources().format_level = kOldestLevel;
  EXPECT_EQ(Get("k"), "not_leader");
}

}  // namespace
}  // namespace decree::node
