#include "server/node/placement/repeated_copies.h"

#include <gtest/gtest.h>

#include <string>

namespace decree::node {
namespace {

class RepeatedCopiesTest : public testing::Test {
 protected:
  // Node 1 leads.
  void Report(std::uint32_t node, std::uint64_t applied, bool fetching) {
    NodeReport report;
    report.node.id = NodeId{node};
    ReplicaReport& replica = report.replicas.emplace_back();
    replica.key = {ShardId{7}, ReplicaId{node}};
    replica.voter = true;
    replica.leader = node == 1;
    replica.behind = fetching;
    replica.applied = Slot{applied};
    copies_.OnReport(report, now_);
  }
  std::string Alarm() const {
    ReplicaFindings findings;
    copies_.AddAlarms(findings, now_);
    return findings.alarms.empty() ? "" : findings.alarms.front().reason;
  }

  Instant now_;
  RepeatedCopies copies_;
};

TEST_F(RepeatedCopiesTest, ASecondCopyRaisesAnAlarmUntilTheVoterHasCaughtUp) {
  Report(3, 10, true);
  Report(3, 20, true);  // some log arrived during the copy
  for (int i = 0; i < 100; ++i) {
    now_ = now_ + 1s;
    Report(1, 900, false);
    Report(3, 500, false);
  }
  EXPECT_EQ(Alarm(), "");
  Report(3, 500, true);
  EXPECT_TRUE(Alarm().starts_with("the replica on node 3 needed copy 2 because")) << Alarm();
  Report(3, 900, false);
  EXPECT_EQ(Alarm(), "");
  Report(3, 950, true);
  EXPECT_EQ(Alarm(), "") << "this is the first copy after another outage";
}

TEST_F(RepeatedCopiesTest, TheAlarmEndsIfTheReplicaIsGone) {
  Report(3, 10, true);
  Report(3, 500, false);
  Report(3, 500, true);
  ASSERT_NE(Alarm(), "");
  now_ = now_ + RepeatedCopies::kForgetAfter;
  EXPECT_EQ(Alarm(), "");
}

}  // namespace
}  // namespace decree::node
