#include "server/node/control/founder_guard.h"

#include <gtest/gtest.h>

#include "tests/node/node_world.h"

namespace decree::node {
namespace {

class FounderGuardTest : public ::testing::Test {
 protected:
  bool Starts() {
    first_.Restart();
    return world_.RunUntilReady(5s);
  }
  bool SurvivesClaim() {
    first_.core().OnClaimed(ClusterId{2});  // a founder's id is odd
    world_.clock().RunFor(1s);
    return first_.core().ready();
  }
  NodeWorld world_;
  WorldNode& first_ = world_.Add("n:1");
};

TEST_F(FounderGuardTest, AClaimStopsANewFounderUntilItsClusterIsConfirmed) {
  ASSERT_TRUE(Starts());
  ASSERT_EQ(world_.Put(first_, "k", "v").code, Errc::kOk);
  EXPECT_FALSE(SurvivesClaim());
  ASSERT_FALSE(Starts());
  EXPECT_EQ(first_.started.value_or(Errc::kIo).error(), Errc::kWrongCluster);
  first_.config.bootstrap_expect = 3;
  first_.config.join = {"n:2"};
  EXPECT_FALSE(Starts());
  first_.config.bootstrap_expect = 1;
  first_.config.join = {};
  EXPECT_TRUE(Starts());
  first_.config.bootstrap_expect = 0;
  ASSERT_TRUE(Starts());
  EXPECT_TRUE(SurvivesClaim());
  EXPECT_EQ(world_.Get(first_, "k").read.value, "v");
}

TEST_F(FounderGuardTest, ADeliberateClusterIgnoresClaims) {
  first_.config.bootstrap_expect = 1;
  ASSERT_TRUE(Starts());
  EXPECT_TRUE(SurvivesClaim());
}

TEST_F(FounderGuardTest, AnOlderClusterIgnoresClaims) {
  ASSERT_TRUE(Starts());
  world_.clock().RunFor(601s);
  EXPECT_TRUE(SurvivesClaim());
}

TEST_F(FounderGuardTest, AClusterOfTwoIgnoresClaims) {
  ASSERT_TRUE(Starts());
  WorldNode& second = world_.Add("n:2");
  second.config.join = {"n:1"};
  second.Start();
  ASSERT_TRUE(world_.RunUntilReady());
  EXPECT_TRUE(SurvivesClaim());
}

}  // namespace
}  // namespace decree::node
