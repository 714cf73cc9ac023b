#include "server/node/transfer/log_search.h"

#include <gtest/gtest.h>

#include "tests/node/group/slow_copy_fixture.h"

namespace decree::node {
namespace {

class LogSearchTest : public SlowCopyTest {
 protected:
  void ChangeLeader() {
    source_->host->GiveUpLeadership();
    ASSERT_TRUE(cluster_.executor().RunUntil([&] { return !source_->host->leading(); }));
    ASSERT_GT(cluster_.AwaitLeader()->host().replica().trimmed(), Slot{200});
    ASSERT_LT(target_.host->facts().applied, Slot{200});
  }
};

TEST_F(LogSearchTest, TheFormerLeaderServesTheLogThatTheNewOneLacks) {
  Put(200);
  ChangeLeader();
  EXPECT_EQ(CopiesNeeded(), 1);
}

TEST_F(LogSearchTest, TheSearchEndsIfNoVoterHasTheLog) {
  Put(200);
  ChangeLeader();
  source_->disk->DamageScratchFiles();
  EXPECT_EQ(CopiesNeeded(), 2);
}

}  // namespace
}  // namespace decree::node
