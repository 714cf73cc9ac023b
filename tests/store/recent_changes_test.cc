#include "kv/state/recent_changes.h"

#include <gtest/gtest.h>

#include "tests/store/machine_fixture.h"

namespace decree::store {
namespace {

class RecentChangesTest : public testing::Test, protected MachineOnDisk {
 protected:
  ReadStamp Stamp() const { return {facts().last_version, facts().time_ms}; }
  bool Changed(const StampedRead& read) {
    return machine().MayHaveChanged({"a/", "a/2", "a/8"}, read);
  }
};

TEST_F(RecentChangesTest, OnlyAWriteToWhatWasReadIsAChange) {
  Do(PutCommand("a/3", "v"));
  const ReadStamp stamp = Stamp();
  for (const char* outside : {"a/1", "a/8", "b/3"}) Do(PutCommand(outside, "v"));
  Do(DeleteCommand("a/4"));
  EXPECT_FALSE(Changed({stamp}));
  Do(PutCommand("a/3", "w"));
  EXPECT_TRUE(Changed({stamp}));
  EXPECT_TRUE(Changed({stamp, {"a/2", "a/3"}}));
  EXPECT_FALSE(Changed({stamp, {"a/2", "a/4"}}));
  EXPECT_FALSE(Changed({.stamp = stamp, .only_presence = true}));
  EXPECT_FALSE(Changed({Stamp()}));
}

TEST_F(RecentChangesTest, AKeyThatCameAndWentIsAChange) {
  const ReadStamp before = Stamp();
  Do(PutCommand("a/3", "v"));
  const ReadStamp between = Stamp();
  Do(DeleteCommand("a/3"));
  EXPECT_TRUE(Changed({.stamp = before, .only_presence = true}));
  EXPECT_TRUE(Changed({.stamp = between, .only_presence = true}));
}

TEST_F(RecentChangesTest, AnExpiryIsAChangeAlsoBeforeThePurge) {
  Do(PutCommand("a/3", "v", 100));
  const ReadStamp stamp = Stamp();
  time_ms() += 200;
  ApplyWith({.purge_limit = 0}, {});
  ASSERT_EQ(facts().last_version, stamp.version);
  EXPECT_TRUE(Changed({stamp}));
  PassTime(1);
  ASSERT_GT(facts().last_version, stamp.version);
  EXPECT_TRUE(Changed({.stamp = stamp, .only_presence = true}));
}

TEST_F(RecentChangesTest, AReplicaThatHasForgottenSaysSo) {
  const std::vector<std::function<void()>> ways{[this] { Reopen(); }, [this] { machine().Rest(); },
                                                [this] {
                                                  for (int i = 0; i < 100; ++i)
                                                    Do(PutCommand(std::string(1000, 'b'), "v"));
                                                }};
  for (const auto& forget : ways) {
    const ReadStamp stamp = Stamp();
    Do(PutCommand("a/3", "v"));
    forget();
    EXPECT_TRUE(Changed({stamp}));
    EXPECT_FALSE(Changed({Stamp()}));
  }
}

}  // namespace
}  // namespace decree::store
