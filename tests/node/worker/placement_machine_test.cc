#include "server/node/worker/placement_machine.h"

#include <gtest/gtest.h>

#include "kv/api/payload.h"
#include "kv/engine/row_digest.h"
#include "tests/support/mem_disk.h"

namespace decree::node {
namespace {

constexpr ReplicaKey kPlacementKey{kPlacementShard, ReplicaId{1}};

consensus::Config Genesis() {
  consensus::Config config;
  config.epoch = Epoch{1};
  config.start = Slot{1};
  config.voters = {{ReplicaId{1}, NodeId{1}}};
  return config;
}

Command Placement(rebalance::PlacementChange change) {
  Command command;
  command.kind = CommandKind::kPlacement;
  command.value = Encode(rebalance::PlacementCommand{NodeId{1}, std::move(change)});
  return command;
}

rebalance::Bootstrap Bootstrap() {
  rebalance::Bootstrap bootstrap;
  bootstrap.cluster = ClusterId{3};
  bootstrap.shards = 2;
  bootstrap.first.disks = {{Incarnation{8}, "/d", 100, rebalance::DiskState::kOk}};
  return bootstrap;
}

class PlacementMachineTest : public ::testing::Test {
 protected:
  PlacementMachineTest() { Reopen(); }
  void Reopen() {
    machine_.reset();
    if (!engine_) engine_ = *disk_.OpenRows(kPlacementKey);
    auto opened = PlacementMachine::Open(*engine_, Genesis());
    ASSERT_TRUE(opened) << opened.error().ToString();
    machine_ = std::move(*opened);
  }
  const rebalance::PlacementState& State() {
    return static_cast<PlacementMachine&>(*machine_).state();
  }
  static consensus::ChosenDecree At(Slot slot, std::string payload) {
    consensus::ChosenDecree chosen;
    chosen.slot = slot;
    chosen.decree.kind = consensus::DecreeKind::kCommandBatch;
    chosen.decree.payload = std::make_shared<const std::string>(std::move(payload));
    return chosen;
  }
  std::vector<store::AppliedSlot> Apply(std::vector<Command> commands) {
    const Slot next = machine_->facts().applied.Next();
    auto applied = machine_->Apply({At(next, EncodePayload({50, std::move(commands)}))});
    EXPECT_TRUE(applied);
    return std::move(*applied);
  }

  store::MemDisk disk_{store::MemDiskOptions{}};
  std::unique_ptr<store::Engine> engine_;
  std::unique_ptr<store::StateMachine> machine_;
};

TEST_F(PlacementMachineTest, StateAndFactsSurviveReopening) {
  EXPECT_EQ(Apply({Placement(Bootstrap())})[0].results[0].code, Errc::kOk);
  const std::string digest = *store::DigestRows(*engine_->View());
  Reopen();
  EXPECT_EQ(machine_->facts().applied, Slot{1});
  EXPECT_EQ(machine_->facts().config, Genesis());
  EXPECT_EQ(State().cluster(), ClusterId{3});
  EXPECT_EQ(State().shards().size(), 2u);
  EXPECT_EQ(State().decrees().begin()->second.time_ms, 50u);
  EXPECT_EQ(*store::DigestRows(*engine_->View()), digest);
}

TEST_F(PlacementMachineTest, CommandsOfABatchAreAnsweredInOrder) {
  const auto applied =
      Apply({Placement(Bootstrap()), Placement(rebalance::CancelMove{MoveId{4}, ""})});
  ASSERT_EQ(applied[0].results.size(), 2u);
  EXPECT_EQ(applied[0].results[0].code, Errc::kOk);
  EXPECT_EQ(applied[0].results[1].code, Errc::kNotFound);
}

TEST_F(PlacementMachineTest, AMarkAnswersItsSlotAndAsksForADigest) {
  Command mark;
  mark.kind = CommandKind::kMark;
  const auto applied = Apply({mark});
  EXPECT_TRUE(applied[0].has_mark);
  EXPECT_EQ(applied[0].results[0].version, applied[0].slot.value);
}

TEST_F(PlacementMachineTest, OtherCommandsAndGarbageAreRefused) {
  Command garbage = Placement(Bootstrap());
  garbage.value.pop_back();
  const auto applied = Apply({Command{}, garbage});
  EXPECT_EQ(applied[0].results[0].code, Errc::kInvalidArgument);
  EXPECT_EQ(applied[0].results[1].code, Errc::kInvalidArgument);
  EXPECT_FALSE(State().bootstrapped());
}

TEST_F(PlacementMachineTest, APayloadOfAnUnknownFormatIsAnErrorThatChangesNothing) {
  std::string newer = EncodePayload({50, {}});
  newer.front() = kNewestPayloadFormat + 1;
  const std::string good = EncodePayload({50, {Placement(Bootstrap())}});
  const auto applied = machine_->Apply({At(Slot{1}, good), At(Slot{2}, newer)});
  ASSERT_FALSE(applied);
  EXPECT_EQ(applied.error(), Errc::kImpossible);
  EXPECT_FALSE(State().bootstrapped());
  EXPECT_EQ(machine_->facts().applied, Slot{0});
  EXPECT_TRUE(Apply({Placement(Bootstrap())})[0].results[0].code == Errc::kOk);
}

TEST_F(PlacementMachineTest, APayloadThatIsNoBatchIsASlotWithoutCommands) {
  const auto applied = machine_->Apply({At(Slot{1}, std::string(1, kPayloadFormat) + "x")});
  ASSERT_TRUE(applied);
  EXPECT_TRUE(applied->front().results.empty());
  EXPECT_EQ(machine_->facts().applied, Slot{1});
}

TEST_F(PlacementMachineTest, MembershipDecreesChangeTheConfiguration) {
  consensus::ChosenDecree add;
  add.slot = Slot{1};
  add.decree.kind = consensus::DecreeKind::kAddLearner;
  add.decree.move = MoveId{1};
  add.decree.member = {ReplicaId{2}, NodeId{2}};
  ASSERT_TRUE(machine_->Apply({add}));
  Reopen();
  EXPECT_TRUE(machine_->facts().config.IsLearner(ReplicaId{2}));
}

TEST_F(PlacementMachineTest, ADamagedRowIsCorruption) {
  Apply({Placement(Bootstrap())});
  ASSERT_TRUE(engine_->Write({{"pc", std::string("damaged")}}));
  const auto opened = PlacementMachine::Open(*engine_, Genesis());
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error(), Errc::kCorruption);
}

}  // namespace
}  // namespace decree::node
