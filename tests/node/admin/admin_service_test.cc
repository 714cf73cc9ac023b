#include "server/node/admin/admin_service.h"

#include <gmock/gmock.h>

#include "tests/node/admin/admin_fixture.h"

namespace decree::node {
namespace {

using ::testing::IsSupersetOf;

TEST_F(AdminServiceTest, ClusterHasTheFieldsOfTheContract) {
  const json::value cluster = Get("cluster");
  EXPECT_THAT(Keys(cluster),
              IsSupersetOf({"cluster_id", "leader", "nodes_up", "nodes_total", "shards", "replicas",
                            "shards_healthy", "shards_under_replicated", "shards_leaderless",
                            "moves_active", "rebalance", "spread"}));
  EXPECT_EQ(cluster.at("nodes_up").to_number<int>(), 1);
  EXPECT_EQ(cluster.at("shards").to_number<int>(), 2);
  EXPECT_EQ(cluster.at("shards_healthy").to_number<int>(), 2);
  EXPECT_EQ(cluster.at("shards_leaderless").to_number<int>(), 0);
  EXPECT_EQ(cluster.at("rebalance").as_string(), "on");
}

TEST_F(AdminServiceTest, UnderReplicatedCountsAgainstNodesNotRemoved) {
  world_.Join(2);
  Report();
  EXPECT_EQ(Get("cluster").at("shards_under_replicated").to_number<int>(), 0);
  world_.Join(3);
  Report();
  EXPECT_EQ(Get("cluster").at("shards_under_replicated").to_number<int>(), 2);
  EXPECT_EQ(Get("cluster").at("shards_healthy").to_number<int>(), 0);
}

TEST_F(AdminServiceTest, NodesAndShardsHaveTheFieldsOfTheContract) {
  const json::value node = Get("nodes").at("nodes").at(0);
  EXPECT_THAT(Keys(node), IsSupersetOf({"id", "name", "rpc", "http", "zone", "state", "disks",
                                        "replicas", "leaders", "bytes", "ops_per_s"}));
  EXPECT_EQ(node.at("state").as_string(), "up");
  EXPECT_EQ(node.at("replicas").to_number<int>(), 2) << "the placement group is no shard";
  EXPECT_EQ(node.at("leaders").to_number<int>(), 2);
  EXPECT_THAT(Keys(node.at("disks").at(0)),
              IsSupersetOf({"id", "path", "capacity_bytes", "used_bytes", "state"}));
  const json::value shards = Get("shards");
  EXPECT_EQ(shards.at("shards").as_array().size(), 2u);
  const json::value shard = Get("shards/1");
  EXPECT_THAT(Keys(shard), IsSupersetOf({"id", "hash_start", "hash_end", "epoch", "leader",
                                         "replicas", "keys", "bytes", "ops_per_s"}));
  EXPECT_EQ(shard.at("hash_start").as_string(), "8000000000000000");
  EXPECT_EQ(shard.at("hash_end").as_string(), "ffffffffffffffff");
  EXPECT_EQ(shard.at("leader").to_number<int>(), 1);
  EXPECT_EQ(shard.at("keys").to_number<int>(), 7);
  EXPECT_THAT(Keys(shard.at("replicas").at(0)),
              IsSupersetOf({"replica", "node", "disk", "role", "applied"}));
}

TEST_F(AdminServiceTest, ANodeTellsWhereItsAdministrationIsIfThatIsElsewhere) {
  EXPECT_FALSE(Get("nodes").at("nodes").at(0).as_object().contains("admin_http"));
  NodeReport report = world_.Report(NodeId{1});
  report.admin_http = "10.0.0.1:4790";
  leader_.OnReport(report);
  EXPECT_EQ(Get("nodes").at("nodes").at(0).at("admin_http").as_string(), "10.0.0.1:4790");
}

TEST_F(AdminServiceTest, AMoveIsAcceptedShownAndCancelled) {
  world_.Join(2);
  const AdminResponse started = Ask("POST", "moves", R"({"shard":1,"from":1,"to":2,"to_disk":0})");
  ASSERT_EQ(started.status, 202u) << started.body;
  EXPECT_EQ(started.location, "/v1/admin/moves/1");
  EXPECT_EQ(json::parse(started.body).at("id").to_number<int>(), 1);
  const json::value move = Get("moves/1");
  EXPECT_THAT(Keys(move),
              IsSupersetOf({"id", "shard", "from", "to", "from_disk", "to_disk", "stage", "reason",
                            "bytes_total", "bytes_done", "bytes_per_s", "eta_s", "lag",
                            "switch_pause_ms", "digest", "error", "created", "finished"}));
  EXPECT_EQ(move.at("stage").as_string(), "intent");
  EXPECT_EQ(Get("moves").at("moves").as_array().size(), 1u);
  ExpectProblem(Ask("POST", "moves", R"({"shard":1,"from":1,"to":2})"), 409, "conflict");
  EXPECT_EQ(Ask("DELETE", "moves/1").status, 200u);
  EXPECT_TRUE(world_.Move(MoveId{1}).cancelled);
}

TEST_F(AdminServiceTest, OldMovesAndDecreesCanBeLeftOut) {
  mover_.Start();
  world_.Join(2);
  const auto run = [&](std::uint32_t shard) {
    const MoveId id = world_.Start(ShardId{shard}, ReplicaId{}, NodeId{2});
    EXPECT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(id); }));
  };
  run(0);
  run(1);
  mover_.Stop();
  world_.Join(3);
  world_.Start(ShardId{0}, ReplicaId{}, NodeId{3});
  const auto ids = [&](const std::string& query) {
    std::vector<int> found;
    const json::value moves = Get("moves" + query);
    for (const auto& move : moves.at("moves").as_array()) {
      found.push_back(move.at("id").to_number<int>());
    }
    return found;
  };
  EXPECT_EQ(ids(""), (std::vector<int>{1, 2, 3}));
  EXPECT_EQ(ids("?ended=1"), (std::vector<int>{2, 3}));
  EXPECT_EQ(ids("?ended=0"), (std::vector<int>{3}));
  ExpectProblem(Ask("GET", "moves?last=1"), 400, "invalid_argument");
  const json::value last = Get("decrees?last=1");
  ASSERT_EQ(last.at("decrees").as_array().size(), 1u);
  EXPECT_EQ(last.at("decrees").at(0).at("move").to_number<int>(), 3);
  EXPECT_EQ(Get("decrees?last=0").at("decrees").as_array().size(), 0u);
  EXPECT_EQ(Get("decrees?last=1000"), Get("decrees"));
}

TEST_F(AdminServiceTest, AMoveIsPausedAndResumed) {
  world_.Join(2);
  const MoveId id = world_.Start(ShardId{0}, ReplicaId{1}, NodeId{2});
  const AdminResponse paused = Ask("POST", "moves/1:pause");
  EXPECT_EQ(paused.status, 200u) << paused.body;
  EXPECT_EQ(json::parse(paused.body).at("error").as_string(), "paused by an operator");
  mover_.Start();
  for (int second = 0; second < 200; ++second) {
    Report();
    world_.clock().RunFor(1s);
  }
  EXPECT_EQ(world_.Move(id).stage, rebalance::Stage::kIntent) << "a pause is no stall";
  EXPECT_EQ(Ask("POST", "moves/1:resume").status, 200u);
  ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(id); }));
  EXPECT_EQ(world_.Move(id).stage, rebalance::Stage::kDone);
  ExpectProblem(Ask("POST", "moves/1:pause"), 409, "conflict");
  ExpectProblem(Ask("POST", "moves/9:pause"), 404, "not_found");
}

TEST_F(AdminServiceTest, CancelIsAConflictOnceTheSwitchIsDecided) {
  world_.Join(2);
  const MoveId id = world_.Start(ShardId{0}, ReplicaId{1}, NodeId{2});
  for (int stage = 1; stage <= static_cast<int>(rebalance::Stage::kActivate); ++stage) {
    rebalance::AdvanceMove advance;
    advance.move = id;
    advance.stage = static_cast<rebalance::Stage>(stage);
    world_.Apply(advance);
  }
  ExpectProblem(Ask("DELETE", "moves/1"), 409, "conflict");
}

// The shard's log may have chosen the Seal before the placement group knows: the answer to a cancel
// waits for the log's word.
TEST_F(AdminServiceTest, CancelIsAConflictWhenTheSealIsChosenAndNobodyKnowsYet) {
  const MoveId id = MoveOfAThirdVoterAtSeal();
  consensus::Config& config = world_.shard(ShardId{0}).config;
  config.epoch = config.epoch.Next();
  config.voters = {{ReplicaId{1}, NodeId{1}},
                   {ReplicaId{3}, NodeId{3}},
                   {world_.Move(id).target.replica, NodeId{4}}};
  config.learners.clear();
  config.ended_move = id;
  world_.shard(ShardId{0}).started = config.epoch;
  mover_.Start();
  ExpectProblem(Ask("DELETE", "moves/" + ToString(id)), 409, "conflict");
  ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(id); }));
  EXPECT_EQ(world_.Move(id).stage, rebalance::Stage::kDone);
}

TEST_F(AdminServiceTest, ACancelAtStageSealSucceedsWhenTheLogSaysSo) {
  const MoveId id = MoveOfAThirdVoterAtSeal();
  // The Seal is always a moment too late, as if the leader's pipeline did not drain.
  world_.refused.insert(ChangeKind::kSeal);
  mover_.Start();
  const AdminResponse answer = Ask("DELETE", "moves/" + ToString(id));
  EXPECT_EQ(answer.status, 200u) << answer.body;
  EXPECT_EQ(world_.Move(id).stage, rebalance::Stage::kRolledBack);
  EXPECT_EQ(Ask("DELETE", "moves/" + ToString(id)).status, 200u) << "again: the same answer";
}

TEST_F(AdminServiceTest, ACancelThatTheLogDoesNotAnswerHasAnUnknownOutcome) {
  const MoveId id = MoveOfAThirdVoterAtSeal();
  const AdminResponse answer = Ask("DELETE", "moves/" + ToString(id));  // nobody drives the move
  EXPECT_EQ(answer.status, 504u);
  EXPECT_EQ(json::parse(answer.body).at("outcome").as_string(), "unknown");
}

TEST_F(AdminServiceTest, MovesThatMakeNoSenseSayWhy) {
  world_.Join(2);
  ExpectProblem(Ask("POST", "moves", R"({"shard":9,"from":1,"to":2})"), 422, "impossible");
  ExpectProblem(Ask("POST", "moves", R"({"shard":1,"from":2,"to":1})"), 422, "impossible");
  ExpectProblem(Ask("POST", "moves", R"({"shard":1,"from":1,"to":9})"), 422, "impossible");
  ExpectProblem(Ask("POST", "moves", R"({"shard":1,"from":1,"to":1})"), 422, "impossible");
  ExpectProblem(Ask("POST", "moves", R"({"shard":1,"from":1,"to":2,"to_disk":7})"), 422,
                "impossible");
  for (const char* body : {R"({"shard":1})", R"({"shard":-1,"to":2})", R"({"shard":"x","to":2})",
                           R"({"shard":1,"to":2,"to_disc":7})", "not json", "[1]"}) {
    ExpectProblem(Ask("POST", "moves", body), 400, "invalid_argument");
  }
}

TEST_F(AdminServiceTest, UnknownThingsAreNotFound) {
  for (const char* target : {"shards/99", "moves/5", "nonsense", "plan/1", "cluster/1"}) {
    ExpectProblem(Ask("GET", target), 404, "not_found");
  }
  ExpectProblem(Ask("POST", "nodes/9:drain"), 404, "not_found");
  ExpectProblem(Ask("POST", "nodes/1:dance"), 404, "not_found");
  ExpectProblem(Ask("GET", "shards/99999999999999999999"), 400, "invalid_argument");
  ExpectProblem(Ask("GET", "shards/-1"), 400, "invalid_argument");
}

TEST_F(AdminServiceTest, AWrongMethodNamesTheRightOnes) {
  const AdminResponse response = Ask("DELETE", "moves");
  ExpectProblem(response, 405, "method_not_allowed");
  EXPECT_EQ(response.allow, "GET, POST");
  EXPECT_EQ(Ask("GET", "nodes/1:drain").allow, "POST");
}

TEST_F(AdminServiceTest, ANodeIsMaintainedForAWhile) {
  world_.Join(2);
  Report();
  EXPECT_EQ(Ask("POST", "nodes/2:drain", R"({"for_s":600})").status, 202u);
  const auto state = [&] { return Get("nodes").at("nodes").at(1).at("state").as_string(); };
  EXPECT_EQ(state(), "draining") << "never drained: it keeps its copies";
  EXPECT_TRUE(Get("nodes").at("nodes").at(1).at("maintained_until").is_number());
  EXPECT_EQ(world_.state()->Node(NodeId{2})->state, rebalance::NodeState::kUp);
  EXPECT_EQ(Ask("POST", "nodes/2:undrain").status, 202u);
  EXPECT_EQ(state(), "up");
  ExpectProblem(Ask("POST", "nodes/2:undrain"), 409, "conflict");
  ExpectProblem(Ask("POST", "nodes/2:drain", R"({"for_s":0})"), 400, "invalid_argument");
  ExpectProblem(Ask("POST", "nodes/2:drain", R"({"for_s":100000})"), 400, "invalid_argument");
  ExpectProblem(Ask("POST", "nodes/2:drain?for_s=600"), 400, "invalid_argument");
  EXPECT_EQ(state(), "up") << "and no drain for good";
}

TEST_F(AdminServiceTest, NodesAreDrainedUndrainedAndRemoved) {
  ExpectProblem(Ask("POST", "nodes/1:drain"), 422, "impossible");
  for (const std::uint32_t node : {2, 3, 4}) world_.Join(node);
  ExpectProblem(Ask("POST", "nodes/1:drain"), 503, "unavailable");
  Report();
  EXPECT_EQ(Ask("POST", "nodes/1:drain", "{}").status, 202u);
  EXPECT_EQ(Get("nodes").at("nodes").at(0).at("state").as_string(), "draining");
  EXPECT_EQ(Ask("POST", "nodes/1:undrain").status, 202u);
  ExpectProblem(Ask("POST", "nodes/1:undrain"), 409, "conflict");
  ExpectProblem(Ask("POST", "nodes/1:remove"), 422, "impossible");
  EXPECT_EQ(Ask("POST", "nodes/2:remove").status, 202u);
  EXPECT_EQ(Get("nodes").at("nodes").at(1).at("state").as_string(), "removed");
}

TEST_F(AdminServiceTest, ADrainWithoutRoomElsewhereIsRefusedWithTheReason) {
  world_.Join(2);
  Report();
  NodeReport full = world_.Report(NodeId{2});
  full.disks.front().used_bytes = full.disks.front().capacity_bytes;
  leader_.OnReport(full);
  const AdminResponse refused = Ask("POST", "nodes/1:drain");
  ExpectProblem(refused, 422, "impossible");
  EXPECT_THAT(refused.body, ::testing::HasSubstr("too full"));
}

TEST_F(AdminServiceTest, AMoveGoesToTheEmptiestDiskAndToNoneThatItWouldFill) {
  const NodeId two = world_.Join(2);
  const Incarnation second = world_.AddDisk(two);
  const auto say = [&](double first_full, double second_full) {
    Report();
    NodeReport report = world_.Report(two);
    const double size = static_cast<double>(report.disks[0].capacity_bytes);
    report.disks[0].used_bytes = static_cast<std::uint64_t>(first_full * size);
    report.disks[1].used_bytes = static_cast<std::uint64_t>(second_full * size);
    leader_.OnReport(report);
  };
  say(0.99, 0.999);
  const AdminResponse full = Ask("POST", "moves", R"({"shard":0,"from":1,"to":2})");
  ExpectProblem(full, 422, "impossible");
  EXPECT_THAT(full.body, ::testing::HasSubstr("would be 99.00 % full"));
  say(0.8, 0.1);
  EXPECT_EQ(Ask("POST", "moves", R"({"shard":0,"from":1,"to":2})").status, 202u);
  EXPECT_EQ(world_.state()->moves().rbegin()->second.target.disk, second);
  EXPECT_EQ(Ask("POST", "moves", R"({"shard":1,"from":1,"to":2,"to_disk":0})").status, 202u);
  EXPECT_NE(world_.state()->moves().rbegin()->second.target.disk, second);
}

TEST_F(AdminServiceTest, ASilentNodeIsSuspect) {
  world_.Join(2);
  Report();
  world_.clock().RunFor(2s);
  leader_.OnReport(world_.Report(NodeId{1}));
  world_.clock().RunFor(2s);
  leader_.OnReport(world_.Report(NodeId{1}));
  EXPECT_EQ(Get("nodes").at("nodes").at(1).at("state").as_string(), "suspect");
  EXPECT_EQ(Get("cluster").at("nodes_up").to_number<int>(), 1);
}

TEST_F(AdminServiceTest, SettingsArePatchedFieldByField) {
  const AdminResponse patched =
      Ask("PATCH", "settings", R"({"rebalance":"off","dead_node_delay_s":3})");
  ASSERT_EQ(patched.status, 200u) << patched.body;
  const json::value settings = Get("settings");
  EXPECT_THAT(Keys(settings),
              IsSupersetOf({"rebalance", "repair", "drain", "replicas", "threshold_percent",
                            "move_rate_bytes_per_s", "moves_per_disk", "dead_node_delay_s",
                            "switch_wait_ms"}));
  EXPECT_EQ(settings.at("rebalance").as_string(), "off");
  EXPECT_EQ(settings.at("dead_node_delay_s").to_number<int>(), 3);
  EXPECT_EQ(settings.at("repair").as_string(), "on");
  ExpectProblem(Ask("PATCH", "settings", R"({"volume":11})"), 400, "invalid_argument");
  ExpectProblem(Ask("PATCH", "settings", R"({"replicas":"many"})"), 400, "invalid_argument");
  ExpectProblem(Ask("PATCH", "settings", R"({"replicas":99})"), 400, "invalid_argument");
}

TEST_F(AdminServiceTest, AnyNumberOfCopiesUpToFiveMayBeWanted) {
  for (const int copies : {2, 4, 5, 1}) {
    const std::string body = "{\"replicas\":" + std::to_string(copies) + "}";
    EXPECT_EQ(Ask("PATCH", "settings", body).status, 200u) << copies;
    EXPECT_EQ(Get("cluster").at("replicas"), copies);
  }
}

TEST_F(AdminServiceTest, ADrainSaysThatDrainsAreSwitchedOff) {
  MakeThreeCopies();
  world_.Join(4);
  Report();
  ASSERT_EQ(Ask("PATCH", "settings", R"({"drain":"off"})").status, 200u);
  EXPECT_EQ(Get("cluster").at("drain").as_string(), "off");
  const AdminResponse drained = Ask("POST", "nodes/3:drain");
  EXPECT_EQ(drained.status, 202u) << drained.body;
  EXPECT_THAT(drained.body, ::testing::HasSubstr("the drain setting is off"));
}

TEST_F(AdminServiceTest, UnequalDigestsAreAnAlarmUntilTheShardMovesWell) {
  MakeThreeCopies();
  world_.Join(4);
  Report();
  EXPECT_TRUE(Get("cluster").at("alarms").as_array().empty());
  world_.corrupted.insert(ReplicaId{4});
  const MoveId bad = world_.Start(ShardId{0}, ReplicaId{2}, NodeId{4});
  ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(bad); }));
  const json::value cluster = Get("cluster");
  ASSERT_EQ(cluster.at("alarms").as_array().size(), 1u);
  const json::value& alarm = cluster.at("alarms").at(0);
  EXPECT_EQ(alarm.at("shard"), 0);
  EXPECT_EQ(alarm.at("move"), bad.value);
  EXPECT_THAT(std::string(alarm.at("reason").as_string()), ::testing::HasSubstr("digests differ"));
  const MoveId good = world_.Start(ShardId{0}, ReplicaId{2}, NodeId{4});
  ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(good); }));
  EXPECT_EQ(world_.Move(good).error, "");
  EXPECT_TRUE(Get("cluster").at("alarms").as_array().empty());
}

// Most copies have what the newcomer has: the move goes on, and its source was astray.
TEST_F(AdminServiceTest, ACopyThatWentAstrayIsAnAlarmThoughItsMoveSucceeds) {
  MakeThreeCopies();
  world_.Join(4);
  Report();
  world_.corrupted.insert(ReplicaId{2});
  const MoveId id = world_.Start(ShardId{0}, ReplicaId{2}, NodeId{4});
  ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(id); }));
  EXPECT_EQ(world_.Move(id).stage, rebalance::Stage::kDone);
  const json::value cluster = Get("cluster");
  ASSERT_EQ(cluster.at("alarms").as_array().size(), 1u);
  EXPECT_THAT(std::string(cluster.at("alarms").at(0).at("reason").as_string()),
              ::testing::HasSubstr("most copies have what the target has"));
}

TEST_F(AdminServiceTest, TwoPatchesAtOnceBothHold) {
  std::vector<std::uint32_t> answers;
  for (const char* body : {R"({"rebalance":"off"})", R"({"dead_node_delay_s":3})"}) {
    service_.Handle({"PATCH", "/v1/admin/settings", body},
                    [&](const AdminResponse& answer) { answers.push_back(answer.status); });
  }
  ASSERT_TRUE(world_.clock().RunUntil([&] { return answers.size() == 2; }));
  EXPECT_EQ(answers, (std::vector<std::uint32_t>{200, 200}));
  EXPECT_FALSE(world_.state()->settings().rebalance);
  EXPECT_EQ(world_.state()->settings().dead_node_delay_s, 3u);
}

TEST_F(AdminServiceTest, DecreesComeInOrderByPages) {
  world_.Join(2);
  const json::value all = Get("decrees");
  ASSERT_EQ(all.at("decrees").as_array().size(), 2u);
  EXPECT_THAT(Keys(all.at("decrees").at(0)), IsSupersetOf({"slot", "time", "kind", "shard", "move",
                                                           "proposer", "reason", "outcome"}));
  EXPECT_EQ(all.at("decrees").at(0).at("kind").as_string(), "bootstrap");
  EXPECT_EQ(Get("decrees?limit=1").at("decrees").as_array().size(), 1u);
  const json::value second = Get("decrees?from=2&limit=10");
  EXPECT_EQ(second.at("decrees").at(0).at("kind").as_string(), "node_join");
  ExpectProblem(Ask("GET", "decrees?from=x"), 400, "invalid_argument");
}

TEST_F(AdminServiceTest, APageOfDecreesNeverEndsInsideASlot) {
  for (int i = 0; i < 3; ++i) {
    const_cast<rebalance::PlacementState*>(world_.state())
        ->Apply(Slot{50}, 1, {NodeId{1}, rebalance::CancelMove{MoveId{9}, ""}});
  }
  EXPECT_EQ(Get("decrees?from=50&limit=1").at("decrees").as_array().size(), 3u);
}

TEST_F(AdminServiceTest, ThePlanIsShownAndNotRun) {
  world_.Join(2);
  const AdminResponse early = Ask("POST", "plan");
  ExpectProblem(early, 503, "unavailable");
  EXPECT_THAT(early.body,
              ::testing::HasSubstr("cannot plan without a recent heartbeat from node 1, node 2;"));
  Report();
  const AdminResponse response = Ask("POST", "plan");
  ASSERT_EQ(response.status, 200u);
  const json::value plan = json::parse(response.body);
  EXPECT_EQ(plan.at("moves").as_array().size(), 3u);
  EXPECT_THAT(
      Keys(plan.at("moves").at(0)),
      IsSupersetOf({"shard", "from", "to", "from_disk", "to_disk", "reason", "bytes", "seconds"}));
  EXPECT_THAT(Keys(plan), IsSupersetOf({"id", "moves", "more", "transfers", "rejected", "bytes",
                                        "seconds", "spread_before", "spread_after"}));
  EXPECT_TRUE(world_.state()->moves().empty());
}

TEST_F(AdminServiceTest, APlanIsMadeOffTheWorkerAndFailsIfTheLeadershipEndsMeanwhile) {
  Report();
  std::optional<AdminResponse> answer;
  service_.Handle({"POST", "/v1/admin/plan", ""},
                  [&](AdminResponse response) { answer = std::move(response); });
  EXPECT_FALSE(answer);
  leader_.Stop();
  ASSERT_TRUE(world_.clock().RunUntil([&] { return answer.has_value(); }));
  ExpectProblem(*answer, 503, "unavailable");
}

TEST_F(AdminServiceTest, APlanWaitsForReportsThatAreDue) {
  world_.Join(2);
  std::optional<AdminResponse> answer;
  service_.Handle({"POST", "/v1/admin/plan", ""},
                  [&](AdminResponse response) { answer = std::move(response); });
  world_.clock().RunFor(200ms);
  EXPECT_FALSE(answer);
  Report();
  world_.clock().RunFor(100ms);
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->status, 200u) << answer->body;
}

TEST_F(AdminServiceTest, APlanSaysWhatItsMovesWaitForAndWhoHandsOver) {
  mover_.Start();
  for (const std::uint32_t node : {2, 3}) {
    world_.Join(node);
    for (const ShardId shard : {ShardId{0}, ShardId{1}}) {
      const MoveId id = world_.Start(shard, ReplicaId{}, NodeId{node});
      ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(id); }));
    }
  }
  world_.Apply(rebalance::ChangeSettings{.repair = false});
  world_.Apply(rebalance::Maintain{NodeId{1}, 60'000, ""});
  Report();
  const json::value plan = json::parse(Ask("POST", "plan").body);
  ASSERT_EQ(plan.at("moves").as_array().size(), 2u) << "the placement group lacks two copies";
  const auto& rejected = plan.at("rejected").as_array();
  const auto waits = std::count_if(rejected.begin(), rejected.end(), [](const json::value& no) {
    return no.at("shard") == json::value("placement") &&
           no.at("rule").as_string() == "switched_off";
  });
  EXPECT_EQ(waits, 1) << "one of its moves; the other stands behind it";
  ASSERT_EQ(plan.at("transfers").as_array().size(), 2u);
  const json::value& transfer = plan.at("transfers").at(0);
  EXPECT_THAT(Keys(transfer), IsSupersetOf({"shard", "from", "to", "reason"}));
  EXPECT_EQ(transfer.at("from"), 1);
  EXPECT_EQ(transfer.at("reason").as_string(), "node 1 is under maintenance");
}

TEST_F(AdminServiceTest, AShownPlanIsExecutedAsSuch) {
  world_.Join(2);
  Report();
  const json::value first = json::parse(Ask("POST", "plan").body);
  EXPECT_EQ(json::parse(Ask("POST", "plan").body).at("id"), first.at("id"));
  const std::string id = std::to_string(first.at("id").to_number<std::uint64_t>());
  const AdminResponse response = Ask("POST", "plan/" + id + ":execute");
  ASSERT_EQ(response.status, 202u) << response.body;
  EXPECT_EQ(json::parse(response.body).at("moves"), 3);
  ASSERT_EQ(world_.state()->approved().size(), 3u);
  const rebalance::StartMove& move = world_.state()->approved().begin()->second;
  EXPECT_EQ(move.reason, std::string(first.at("moves").at(0).at("reason").as_string()));
  EXPECT_EQ(Ask("DELETE", "plan").status, 200u);
  EXPECT_TRUE(world_.state()->approved().empty()) << "nothing more of it starts";
  ExpectProblem(Ask("POST", "plan/7:execute"), 404, "not_found");
  ExpectProblem(Ask("POST", "plan/x:execute"), 404, "not_found");
}

TEST_F(AdminServiceTest, APlanIsKnownToTheNextLeaderAsLongAsItWouldMakeTheSame) {
  world_.Join(2);
  Report();
  const json::value plan = json::parse(Ask("POST", "plan").body);
  const std::string id = std::to_string(plan.at("id").to_number<std::uint64_t>());
  AdminService next(world_, leader_, mover_, upgrader_);
  std::vector<std::uint32_t> answers;
  const auto execute = [&] {
    next.Handle({"POST", "/v1/admin/plan/" + id + ":execute", ""},
                [&](const AdminResponse& answer) { answers.push_back(answer.status); });
    world_.clock().RunFor(1s);
  };
  execute();
  world_.Join(3);
  Report();
  execute();
  EXPECT_EQ(answers, (std::vector<std::uint32_t>{202, 404})) << "now there is more to do";
}

// With rebalance off nobody else would.
TEST_F(AdminServiceTest, AnApprovedPlanHandsItsLeadersOverAndTheLogSaysSo) {
  world_.Apply(rebalance::ChangeSettings{.rebalance = false});
  mover_.Start();
  for (const std::uint32_t node : {2, 3}) world_.Join(node);
  const auto live = [&] {
    for (int i = 0; i < 20; ++i) {
      Report();
      world_.clock().RunFor(500ms);
    }
  };
  live();
  const auto leaders = [&] {
    return std::pair(world_.shard(ShardId{0}).leader, world_.shard(ShardId{1}).leader);
  };
  const auto before = leaders();
  const json::value plan = json::parse(Ask("POST", "plan").body);
  ASSERT_EQ(plan.at("transfers").as_array().size(), 1u);
  const std::string id = std::to_string(plan.at("id").to_number<std::uint64_t>());
  const AdminResponse response = Ask("POST", "plan/" + id + ":execute");
  EXPECT_EQ(json::parse(response.body).at("transfers"), 1);
  live();
  EXPECT_NE(leaders(), before);
  std::vector<std::string> told;
  const json::value decrees = Get("decrees");
  for (const json::value& decree : decrees.at("decrees").as_array()) {
    if (decree.at("kind").as_string() != "leader_transfer") continue;
    EXPECT_EQ(decree.at("shard"), plan.at("transfers").at(0).at("shard"));
    told.emplace_back(decree.at("reason").as_string());
  }
  EXPECT_THAT(told, ::testing::ElementsAre(::testing::MatchesRegex(
                        "node 1 to node [23]: node 1 leads 2.0 of a fair 0.7 shards.*")));
}

TEST_F(AdminServiceTest, LeadershipGoesToAVoterOnly) {
  world_.Join(2);
  ExpectProblem(Ask("POST", "shards/0:transfer-leader", R"({"to":2})"), 422, "impossible");
  EXPECT_EQ(Ask("POST", "shards/0:transfer-leader", R"({"to":1})").status, 202u);
  ExpectProblem(Ask("POST", "shards/0:transfer-leader"), 400, "invalid_argument");
}

// A node that led when it last reported does not any more.
TEST_F(AdminServiceTest, ATransferFindsALeaderThatHasJustChanged) {
  MakeThreeCopies();
  Report();
  world_.shard(ShardId{0}).leader = ReplicaId{2};
  world_.clock().RunAt(world_.clock().Now() + 200ms, [&] { Report(); });
  EXPECT_EQ(Ask("POST", "shards/0:transfer-leader", R"({"to":3})").status, 202u);
  EXPECT_EQ(world_.shard(ShardId{0}).leader, ReplicaId{3});
  world_.shard(ShardId{0}).leader = ReplicaId{1};  // and nobody says so
  ExpectProblem(Ask("POST", "shards/0:transfer-leader", R"({"to":3})"), 503, "unavailable");
}

// With a voter gone the shard could not switch: rows would travel for nothing.
TEST_F(AdminServiceTest, AMoveBesideADeadVoterIsRefusedAtOnce) {
  mover_.Start();
  for (const std::uint32_t node : {2, 3, 4}) world_.Join(node);
  for (const std::uint32_t node : {2, 3}) {
    const MoveId id = world_.Start(ShardId{0}, ReplicaId{}, NodeId{node});
    ASSERT_TRUE(world_.clock().RunUntil([&] { return world_.Ended(id); }));
  }
  Report();
  world_.Apply(rebalance::SetNodeState{NodeId{3}, rebalance::NodeState::kDead, "silent"});
  const AdminResponse refused = Ask("POST", "moves", R"({"shard":0,"from":1,"to":4})");
  ExpectProblem(refused, 422, "impossible");
  EXPECT_THAT(refused.body, ::testing::HasSubstr("or be replaced first: node 3 is dead"));
  EXPECT_EQ(Ask("POST", "moves", R"({"shard":0,"from":3,"to":4})").status, 202u) << "its repair";
}

// Reports follow a switch; until then nobody says that he leads.
TEST_F(AdminServiceTest, AShardBetweenTwoLeadersIsNotLeaderless) {
  const auto report = [&](bool leads) {
    NodeReport said = world_.Report(NodeId{1});
    for (ReplicaReport& replica : said.replicas) replica.leader = leads;
    leader_.OnReport(said);
  };
  report(false);
  EXPECT_EQ(Get("cluster").at("shards_healthy").to_number<int>(), 2);
  world_.clock().RunFor(3s);
  report(false);
  EXPECT_EQ(Get("cluster").at("shards_leaderless").to_number<int>(), 2);
}

}  // namespace
}  // namespace decree::node
