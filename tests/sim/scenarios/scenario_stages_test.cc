// Every machine with a part in a move is harmed just before and just after each of its stage
// decrees: the source, the target, the leader of the shard and the one of the placement group
// crash, are cut off, or stay away. The move ends, and there is one owner an epoch, equal rows, and
// nothing left behind.
#include <algorithm>
#include <set>

#include "kv/api/payload.h"
#include "rebalance/placement/placement.h"
#include "tests/sim/scenarios/scenario_fixture.h"

namespace decree::sim {
namespace {

using rebalance::Stage;

constexpr ShardId kMoved{0};

enum Victim { kSource, kTarget, kShardLeader, kPlacementLeader };
enum Harm { kCrash, kCutOff, kAway };

const char* const kVictims[] = {"Source", "Target", "ShardLeader", "PlacementLeader"};
const char* const kHarms[] = {"Crashes", "IsCutOff", "StaysAway"};

// Whether the replica is about to vote for the decree that brings a move to that stage.
bool VotesForStage(const consensus::Output& output, Stage stage) {
  if (!output.persist) return false;
  for (const consensus::Vote& vote : output.persist->votes) {
    if (vote.decree.kind != consensus::DecreeKind::kCommandBatch) continue;
    const auto batch = DecodePayload(View(vote.decree.payload));
    if (!batch || !*batch) continue;
    for (const Command& command : (*batch)->commands) {
      const auto placement = Decode<rebalance::PlacementCommand>(command.value);
      if (!placement) continue;
      const bool begins = std::holds_alternative<rebalance::StartMove>(placement->change);
      if (begins && stage == Stage::kIntent) return true;
      const auto* advance = std::get_if<rebalance::AdvanceMove>(&placement->change);
      if (advance && advance->stage == stage) return true;
    }
  }
  return false;
}

class MoveStageTest : public ScenarioTest,
                      public testing::WithParamInterface<std::tuple<int, int, int, bool>> {
 protected:
  Victim victim() const { return static_cast<Victim>(std::get<0>(GetParam())); }
  Harm harm() const { return static_cast<Harm>(std::get<1>(GetParam())); }
  Stage stage() const { return static_cast<Stage>(std::get<2>(GetParam())); }
  bool after() const { return std::get<3>(GetParam()); }

  void FormAndWatch() {
    ClusterOptions options;
    options.shards = 1;
    Form(4, options);
    Patch(R"({"rebalance":"off"})");
    const MachineId leader = AwaitLeader(kMoved.value);
    target_ = MachineWithout(kMoved.value);
    for (const consensus::Member& voter : VotersOf(kMoved.value)) {
      if (voter.node.value != leader) source_ = voter.node.value;
    }
    const auto moves = cluster_->Admin(leader, "GET", "/v1/admin/moves");
    const auto last = boost::json::parse(moves->body).at("moves").as_array().back().at("id");
    move_ = "/v1/admin/moves/" + std::to_string(last.to_number<int>() + 1);
    leaders_ = {{kMoved, leader}, {kPlacementShard, AwaitLeader(kPlacementShard.value)}};
    cluster_->network().core_checker().on_step =
        [this](ReplicaKey key, const consensus::Replica& replica, const consensus::Output& output) {
          if (replica.ReadyLeader()) {
            leaders_[key.shard] = replica.config().Find(key.replica)->node.value;
          }
          proposed_ |= key.shard == kPlacementShard && VotesForStage(output, stage());
        };
  }

  bool Reached() {
    if (!after()) return proposed_;
    const auto& moves = cluster_->network().core_checker().placement().active();
    const bool ended = proposed_ && moves.empty();
    return ended || (!moves.empty() && moves.begin()->second.stage >= stage());
  }

  MachineId WhoIsIt() {
    switch (victim()) {
      case kSource:
        return source_;
      case kTarget:
        return target_;
      case kShardLeader:
        return leaders_[kMoved];
      default:
        return leaders_[kPlacementShard];
    }
  }

  // Up to the stage that is looked for. Where that is the first, nobody waits for the answer.
  void Begin() {
    if (stage() != Stage::kIntent) StartMove(kMoved.value, source_, target_);
    if (stage() == Stage::kIntent) {
      const std::string body = R"({"shard":0,"from":)" + std::to_string(source_) + R"(,"to":)" +
                               std::to_string(target_) + "}";
      cluster_->StartAdmin(leaders_[kPlacementShard], {"POST", "/v1/admin/moves", body},
                           [](const AdminResponse&) {});
    }
    if (stage() != Stage::kRolledBack) return;
    const auto& moves = cluster_->network().core_checker().placement().active();
    ASSERT_TRUE(world_.RunUntil(
        [&] { return !moves.empty() && moves.begin()->second.stage >= Stage::kAddLearner; },
        10 * kSeconds));
    cluster_->StartAdmin(leaders_[kPlacementShard], {"DELETE", move_, ""},
                         [](const AdminResponse&) {});
  }

  // `none`: its first decree was lost with the leader that proposed it.
  std::string StageNow() {
    const auto answer = cluster_->Admin(*cluster_->AnyUp(), "GET", move_);
    if (answer && answer->status == 404) return "none";
    return StageOf(move_);
  }
  bool Ended() {
    const std::string now = StageNow();
    return now == "done" || now == "rolled_back" || (now == "none" && stage() == Stage::kIntent);
  }

  void Hurt(MachineId machine) {
    if (harm() == kCutOff) {
      cluster_->network().Isolate(machine, true, true, static_cast<MachineId>(cluster_->size()));
      world_.RunFor(3 * kSeconds);
      return cluster_->network().HealAll();
    }
    cluster_->node(machine).Crash();
    if (harm() == kCrash) {
      world_.RunFor(2 * kSeconds);
    } else {
      // A move that is not chosen yet is reported as "none" too, but has not ended.
      if (stage() == Stage::kIntent) world_.RunFor(2 * kSeconds);
      EXPECT_TRUE(WaitUntil([&] { return Ended(); }, 120 * kSeconds)) << StageNow();
    }
    cluster_->node(machine).Boot();
  }

  MachineId source_ = 0;
  MachineId target_ = 0;
  std::map<ShardId, MachineId> leaders_;  // the last that was seen ready
  std::string move_;                      // where it is to be seen
  bool proposed_ = false;
};

TEST_P(MoveStageTest, TheMoveEndsAndNothingIsLeftBehind) {
  FormAndWatch();
  StartLoad({.value_bytes = 200});
  world_.RunFor(1 * kSeconds);
  Begin();
  ASSERT_TRUE(world_.RunUntil([this] { return Reached(); }, 30 * kSeconds)) << "is never reached";
  Hurt(WhoIsIt());
  ASSERT_TRUE(WaitUntil([&] { return Ended(); }, 60 * kSeconds)) << StageNow();
  const bool done = StageNow() == "done";
  if (harm() == kAway && victim() == kTarget && stage() < Stage::kSeal) {
    EXPECT_FALSE(done) << "there is no target to move to";
  }
  if (stage() == Stage::kRolledBack) {
    EXPECT_FALSE(done) << "it was cancelled";
  } else if (stage() >= Stage::kActivate) {
    EXPECT_TRUE(done) << "the switch was decided";
  }
  std::set<MachineId> holders;
  for (const consensus::Member& voter : VotersOf(kMoved.value)) holders.insert(voter.node.value);
  EXPECT_EQ(holders.size(), 3u);
  EXPECT_EQ(holders.contains(target_), done);
  EXPECT_EQ(holders.contains(source_), !done);
  StopLoad();
  ExpectAllIsWell();
}

using StageCase = std::tuple<int, int, int, bool>;

std::string StageCaseName(const testing::TestParamInfo<StageCase>& info) {
  const auto [victim, harm, stage, after] = info.param;
  const std::string when = after ? "After_" : "Before_";
  return std::string(kVictims[victim]) + kHarms[harm] + when +
         std::string(rebalance::StageName(static_cast<Stage>(stage)));
}

INSTANTIATE_TEST_SUITE_P(EveryStage, MoveStageTest,
                         testing::Combine(testing::Range(0, 4), testing::Range(0, 3),
                                          testing::Range(static_cast<int>(Stage::kIntent),
                                                         static_cast<int>(Stage::kRolledBack) + 1),
                                          testing::Bool()),
                         StageCaseName);

}  // namespace
}  // namespace decree::sim
