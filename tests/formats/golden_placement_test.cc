// The placement group: commands in its log, and its rows.
#include "tests/formats/examples.h"
#include "tests/formats/golden_file.h"
#include "tests/rebalance/placement_fixture.h"

namespace decree::formats {
namespace {

using namespace rebalance;

StartMove SomeStart() {
  return {.shard = ShardId{3},
          .epoch = Epoch{2},
          .source = ReplicaId{4},
          .to = NodeId{5},
          .to_disk = Incarnation{6},
          .cause = MoveCause::kRepair,
          .reason = "node 4 is dead"};
}

Settings SomeSettings() {
  return {.rebalance = false,
          .repair = true,
          .drain = false,
          .replicas = 5,
          .threshold_percent = 7,
          .move_rate_bytes_per_s = 1 << 20,
          .moves_per_disk = 3,
          .dead_node_delay_s = 30,
          .switch_wait_ms = 250,
          .move_stall_s = 90};
}

ChangeSettings SomeChangeOfSettings() {
  const Settings to = SomeSettings();
  return {.rebalance = to.rebalance,
          .repair = to.repair,
          .drain = to.drain,
          .replicas = to.replicas,
          .threshold_percent = to.threshold_percent,
          .move_rate_bytes_per_s = to.move_rate_bytes_per_s,
          .moves_per_disk = to.moves_per_disk,
          .dead_node_delay_s = to.dead_node_delay_s,
          .switch_wait_ms = to.switch_wait_ms,
          .move_stall_s = to.move_stall_s};
}

AdvanceMove SomeAdvance() {
  return {.move = MoveId{8},
          .stage = Stage::kPublish,
          .note = "digest",
          .bytes_total = 2000,
          .bytes_done = 1000,
          .switch_pause_ms = 11,
          .members = SomeConfig(),
          .alarm = "copies differ"};
}

RememberAnswer SomeAnswer() {
  return {.name = "name",
          .request = "asked",
          .status = 202,
          .location = "/v1/admin/moves/1",
          .body = "{}",
          .time_ms = kThen};
}

std::vector<std::pair<std::string, PlacementChange>> SomeChanges() {
  return {
      {"Bootstrap", Bootstrap{ClusterId{77}, 64, 3, SomeNode()}},
      {"RegisterNode", RegisterNode{SomeNode()}},
      {"SetNodeState", SetNodeState{NodeId{9}, NodeState::kDrained, "why"}},
      {"StartMove", SomeStart()},
      {"AdvanceMove", SomeAdvance()},
      {"CancelMove", CancelMove{MoveId{8}, "why", true}},
      {"ChangeSettings", SomeChangeOfSettings()},
      {"PauseMove", PauseMove{MoveId{8}, true, "why"}},
      {"Maintain", Maintain{NodeId{9}, 60'000, "why"}},
      {"ApprovePlan", ApprovePlan{8, {SomeStart()}, 9}},
      {"NoteTransfer", NoteTransfer{ShardId{3}, NodeId{4}, NodeId{5}, "why"}},
      {"RememberAnswer", SomeAnswer()},
      {"FollowLog",
       FollowLog{ShardId{3}, {Epoch{4}, {{ReplicaId{5}, NodeId{6}, Incarnation{7}, true}}}}},
      {"SetToken", SetToken{SomeToken()}},
      {"DropToken", DropToken{"app"}},
  };
}

TEST(GoldenPlacementTest, CommandsSayWhatTheySaid) {
  GoldenFile file("placement_commands.txt");
  const auto changes = SomeChanges();
  constexpr std::size_t kOfLevel2 = 4;  // in golden_level_2_test.cc
  constexpr std::size_t kOfLevel3 = 2;  // in golden_level_3_test.cc
  constexpr std::size_t kOfLevel4 = 1;  // in golden_level_4_test.cc
  constexpr std::size_t kOfLevel5 = 3;  // in golden_founding_test.cc and golden_disk_use_test.cc
  constexpr std::size_t kOfLevel6 = 1;  // in golden_disk_use_test.cc
  constexpr std::size_t kOfLevel8 = 7;  // in golden_restore_test.cc
  EXPECT_EQ(changes.size() + kOfLevel2 + kOfLevel3 + kOfLevel4 + kOfLevel5 + kOfLevel6 + kOfLevel8,
            std::variant_size_v<PlacementChange>)
      << "a command is not recorded";
  for (const auto& [name, change] : changes) {
    file.Says(name, PlacementCommand{NodeId{200}, change});
  }
}

TEST(GoldenPlacementTest, RecordsSayWhatTheySaid) {
  GoldenFile file("placement_records.txt");
  file.Says("NodeRecord", SomeNode());
  file.Says("ShardRecord",
            ShardRecord{{Epoch{2}, {SomePlace(1), SomePlace(4)}}, ReplicaId{25}, MoveId{8}});
  file.Says("MoveRecord", MoveRecord{.id = MoveId{8},
                                     .shard = ShardId{3},
                                     .epoch = Epoch{2},
                                     .source = SomePlace(1),
                                     .target = SomePlace(4),
                                     .stage = Stage::kSeal,
                                     .cancelled = true,
                                     .paused = false,
                                     .cause = MoveCause::kOperator,
                                     .reason = "because",
                                     .error = "no room",
                                     .bytes_total = 2000,
                                     .bytes_done = 1000,
                                     .switch_pause_ms = 11,
                                     .digest = "digest",
                                     .created_ms = kThen,
                                     .finished_ms = kThen + 1,
                                     .approved = true,
                                     .keep_rows = false,
                                     .alarm = "copies differ"});
  file.Says("DecreeRecord", DecreeRecord{.slot = 50,
                                         .time_ms = kThen,
                                         .kind = "move_intent",
                                         .shard = ShardId{3},
                                         .move = MoveId{8},
                                         .proposer = NodeId{9},
                                         .reason = "because",
                                         .outcome = "ok"});
  file.Says("StartMove", SomeStart());
  file.Says("RememberAnswer", SomeAnswer());
  file.Says("Settings", SomeSettings());
  file.Says("TokenEntry", SomeToken());
}

// Rows of every kind.
void WriteRows(TestCluster& cluster) {
  cluster.Join(2);
  cluster.Do(SomeChangeOfSettings());
  cluster.Do(cluster.Intent(ShardId{0}, {}, NodeId{2}));
  cluster.Do(ApprovePlan{8, {cluster.Intent(ShardId{1}, {}, NodeId{2})}, 9});
  cluster.Do(SomeAnswer());
  cluster.Do(SetToken{SomeToken()});
}

TEST(GoldenPlacementTest, RowsOfTheFirstReleaseAreTakenUp) {
  TestCluster today(2);
  WriteRows(today);
  GoldenFile file("placement_rows.txt");
  const GoldenFile::Lines rows = file.All({today.rows.begin(), today.rows.end()});
  auto state = PlacementState::FromRows(rows);
  ASSERT_TRUE(state) << state.error().ToString() << kAdvice;
  EXPECT_EQ(state->cluster(), ClusterId{77}) << kAdvice;
  EXPECT_EQ(state->settings(), SomeSettings()) << kAdvice;
  ASSERT_EQ(state->nodes().size(), 2u) << kAdvice;
  EXPECT_EQ(state->nodes().at(NodeId{2}).rpc, "host-2:4740") << kAdvice;
  ASSERT_EQ(state->shards().size(), 2u) << kAdvice;
  EXPECT_EQ(state->shards().at(0).active_move, MoveId{1}) << kAdvice;
  EXPECT_EQ(state->placement().entry.replicas.size(), 1u) << kAdvice;
  EXPECT_EQ(state->moves().at(MoveId{1}).target.node, NodeId{2}) << kAdvice;
  ASSERT_EQ(state->approved().size(), 1u) << kAdvice;
  EXPECT_EQ(state->approved().begin()->second.shard, ShardId{1}) << kAdvice;
  const RememberAnswer* answer = state->Answer("name", 0);
  ASSERT_NE(answer, nullptr) << kAdvice;
  EXPECT_EQ(answer->location, "/v1/admin/moves/1") << kAdvice;
  ASSERT_EQ(state->tokens().size(), 1u) << kAdvice;
  EXPECT_EQ(state->tokens().at("app"), SomeToken()) << kAdvice;
  EXPECT_EQ(state->tokens_version(), today.state.tokens_version()) << kAdvice;
  EXPECT_EQ(state->decrees().begin()->second.kind, "bootstrap") << kAdvice;
  EXPECT_EQ(GoldenFile::Lines(today.rows.begin(), today.rows.end()), rows) << kUpgradeAdvice;
  // Move ids never come again: the last one is in the rows, too.
  const PlacementCommand next{NodeId{1}, today.Intent(ShardId{1}, {}, NodeId{2})};
  EXPECT_EQ(state->Apply(Slot{100}, kThen, next).version, 2u) << kAdvice;
}

}  // namespace
}  // namespace decree::formats
