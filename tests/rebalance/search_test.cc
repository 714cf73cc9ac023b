// The model and the search, apart from any real goal.
#include "rebalance/planner/search.h"

#include <gtest/gtest.h>

#include "kv/base/check.h"
#include "rebalance/planner/goals/goals.h"
#include "tests/rebalance/planner_fixture.h"

namespace decree::rebalance {
namespace {

// One shard on nodes 1 to 3. Nodes 4 and 5 are empty.
class PlanSearchTest : public testing::Test {
 protected:
  PlanSearchTest() {
    for (std::uint64_t node = 2; node <= 3; ++node) cluster_.Join(node);
    cluster_.Settle();
    for (std::uint64_t node = 4; node <= 5; ++node) cluster_.Join(node);
    model_ = std::make_unique<PlanModel>(cluster_.Look());
  }
  void Move(std::size_t from, std::size_t to) {
    model_->Apply(
        Step{&model_->shards().front(), &model_->disks()[from - 1], &model_->disks()[to - 1]},
        {Decision()});
  }
  std::string Ways() const {
    std::string ways;
    for (const PlannedMove& move : model_->Difference().moves)
      ways += ToString(move.from) + ">" + ToString(move.start.to) + " ";
    return ways;
  }

  PlannedCluster cluster_{1};
  std::unique_ptr<PlanModel> model_;
};

TEST_F(PlanSearchTest, ThePlanIsTheDifferenceOfTheFirstAndTheLastState) {
  Move(1, 4);
  Move(4, 5);
  EXPECT_EQ(Ways(), "1>5 ");
  Move(2, 1);
  EXPECT_EQ(Ways(), "2>5 ");
  Move(5, 2);
  EXPECT_EQ(Ways(), "");
  for (const DiskModel& disk : model_->disks()) EXPECT_EQ(disk.used + disk.leaving, 0U);
}

// Wants shard 0 off a node. If it is not `Honest`, its cost misjudges every shard but the real one.
template <std::uint32_t Node, bool Honest = true>
class AvoidingGoal : public ShardGoal {
 public:
  explicit AvoidingGoal(const PlanModel& model) : ShardGoal(model, {}) { ListCostlyShards(); }
  static std::unique_ptr<PlanGoal> Make(const PlanModel& model) {
    return std::make_unique<AvoidingGoal>(model);
  }

  int CostOf(const ShardModel& shard) const final {
    if (!Honest) return &shard == &model_.shards().front() ? 1 : 0;
    return shard.numbered() && shard.On(model_.nodes()[Node - 1]) ? 1 : 0;
  }
  Decision Decide(const PlanAction& /*action*/, const Step& /*step*/) const override { return {}; }

 private:
  void ProposeFor(const ShardModel& shard, Candidates& candidates) const override {
    const ReplicaModel* replica = shard.On(model_.nodes()[Node - 1]);
    for (const DiskModel& disk : model_.disks()) {
      if (replica) candidates.Offer(Step{&shard, replica->disk, &disk});
    }
  }
};

TEST_F(PlanSearchTest, ALaterGoalWorsensNoEarlierOne) {
  Search(*model_, std::array{AvoidingGoal<4>::Make, AvoidingGoal<1>::Make, AvoidingGoal<2>::Make},
         9);
  EXPECT_EQ(Ways(), "1>5 ");
}

TEST_F(PlanSearchTest, AnActionThatLowersNoCostFailsTheAssertion) {
  const std::array<GoalFactory, 1> goals{AvoidingGoal<1, false>::Make};
  EXPECT_THROW(Search(*model_, goals, 9), CheckFailure);
}

}  // namespace
}  // namespace decree::rebalance
