// Comparing the replicas of a shard, as `decree check` has it done.
#include "tests/node/admin/admin_fixture.h"

namespace decree::node {
namespace {

TEST_F(AdminServiceTest, CheckComparesTheDigestsAtOneSlot) {
  AdminResponse response = Ask("POST", "shards/0:check");
  ASSERT_EQ(response.status, 200u) << response.body;
  json::value check = json::parse(response.body);
  EXPECT_TRUE(check.at("equal").as_bool());
  EXPECT_EQ(check.at("slot").to_number<int>(), 11);
  EXPECT_EQ(check.at("replicas").at(0).at("digest").as_string(), "good");
  EXPECT_EQ(Ask("POST", "shards/placement:check").status, 200u);
}

TEST_F(AdminServiceTest, Scenario21_CheckTellsADifferenceAndASilentReplica) {
  MakeThreeCopies();
  EXPECT_TRUE(json::parse(Ask("POST", "shards/0:check").body).at("equal").as_bool());
  world_.corrupted.insert(ReplicaId{2});
  EXPECT_FALSE(json::parse(Ask("POST", "shards/0:check").body).at("equal").as_bool());
  world_.corrupted.clear();
  world_.down.insert(NodeId{3});
  const json::value check = json::parse(Ask("POST", "shards/0:check").body);
  EXPECT_FALSE(check.at("equal").as_bool());
  EXPECT_TRUE(check.at("replicas").at(2).at("digest").is_null());
}

TEST_F(AdminServiceTest, ACheckDoesNotWaitForADeadNode) {
  mover_.Start();
  world_.Join(2);
  const MoveId id = world_.Start(ShardId{0}, ReplicaId{}, NodeId{2});
  ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(id); }));
  world_.Apply(rebalance::SetNodeState{NodeId{2}, rebalance::NodeState::kDead, "silent"});
  world_.down.insert(NodeId{2});
  const Instant begun = world_.clock().Now();
  const json::value check = json::parse(Ask("POST", "shards/0:check").body);
  EXPECT_LT(world_.clock().Now() - begun, 1s);
  EXPECT_FALSE(check.at("equal").as_bool());
  EXPECT_EQ(check.at("replicas").at(1).at("problem").as_string(), "node 2 is dead");
}

TEST_F(AdminServiceTest, ChecksAtOnceShareOneMark) {
  std::vector<std::string> answers;
  for (int i = 0; i < 3; ++i) {
    service_.Handle({"POST", "/v1/admin/shards/0:check", ""},
                    [&](const AdminResponse& answer) { answers.push_back(answer.body); });
  }
  ASSERT_TRUE(world_.clock().RunUntil([&] { return answers.size() == 3; }));
  EXPECT_EQ(std::count(world_.calls.begin(), world_.calls.end(), Method::kWrite), 1);
  EXPECT_EQ(answers[0], answers[2]);
  EXPECT_NE(Ask("POST", "shards/0:check").body, answers[0]) << "the next one marks anew";
}

TEST_F(AdminServiceTest, ACheckTakesTheTimeThatItsCallerHas) {
  MakeThreeCopies();
  world_.down.insert(NodeId{3});
  std::optional<bool> hasty, patient;
  const auto check = [&](std::uint64_t timeout_ms, std::optional<bool>& equal) {
    service_.Handle({"POST", "/v1/admin/shards/0:check", "", timeout_ms},
                    [&equal](const AdminResponse& answer) {
                      equal = json::parse(answer.body).at("equal").as_bool();
                    });
  };
  check(1000, hasty);
  check(60'000, patient);
  world_.clock().RunFor(1s);
  EXPECT_EQ(hasty, false);
  world_.clock().RunFor(10s);
  EXPECT_FALSE(patient.has_value());
  world_.down.clear();
  ASSERT_TRUE(world_.clock().RunUntil([&] { return patient.has_value(); }));
  EXPECT_EQ(patient, true);
}

TEST_F(AdminServiceTest, RepeatedChecksOfALargeShardShareOneMarkAndReportProgress) {
  ModelShard& shard = world_.shard(ShardId{0});
  const auto reading = [&] {
    world_.clock().RunFor(2s);
    const json::value check = json::parse(Ask("POST", "shards/0:check").body);
    return check.at("replicas").at(0).at("reading").as_bool();
  };
  for (std::uint64_t bytes = 0; bytes < 20; ++bytes) {
    shard.compared_bytes = bytes;
    EXPECT_TRUE(reading());
  }
  EXPECT_EQ(shard.marks.size(), 1U);
  for (int requests = 0; reading(); ++requests) ASSERT_LT(requests, 20) << "its disk hangs";
  shard.compared_bytes.reset();
  for (int second = 0; second < 10; ++second) {
    Report();
    world_.clock().RunFor(1s);
  }
  EXPECT_TRUE(json::parse(Ask("POST", "shards/0:check").body).at("equal").as_bool());
  EXPECT_EQ(shard.marks.size(), 2U) << "a later check marks again";
}

}  // namespace
}  // namespace decree::node
