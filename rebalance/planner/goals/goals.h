// The goals, and the base of those that look at one shard at a time. planner.cc has their order.
#pragma once

#include "rebalance/move/move_members.h"
#include "rebalance/planner/search.h"

namespace decree::rebalance {

// replica_goals.cc
std::unique_ptr<PlanGoal> MakeRepairGoal(const PlanModel& model);
std::unique_ptr<PlanGoal> MakeVoteGoal(const PlanModel& model);
std::unique_ptr<PlanGoal> MakeDrainGoal(const PlanModel& model);
std::unique_ptr<PlanGoal> MakeMinorityGoal(const PlanModel& model);
std::unique_ptr<PlanGoal> MakeZoneGoal(const PlanModel& model);
// all_shards_goal.cc
std::unique_ptr<PlanGoal> MakeAllShardsGoal(const PlanModel& model);
// leader_goals.cc
std::unique_ptr<PlanGoal> MakeDepartureGoal(const PlanModel& model);
std::unique_ptr<PlanGoal> MakePreferenceGoal(const PlanModel& model);
std::unique_ptr<PlanGoal> MakeLeaderLoadGoal(const PlanModel& model);
std::unique_ptr<PlanGoal> MakeLeaderCountGoal(const PlanModel& model);
// load_goal.cc
std::unique_ptr<PlanGoal> MakeLoadGoal(const PlanModel& model);
// disk_goals.cc
std::unique_ptr<PlanGoal> MakeSpaceGoal(const PlanModel& model);
std::unique_ptr<PlanGoal> MakeReplicaCountGoal(const PlanModel& model);
std::unique_ptr<PlanGoal> MakeBytesGoal(const PlanModel& model);

// Whether the Seal of a promotion would give the learner the vote of another replica.
bool WouldTakeVote(const ShardModel& shard, const ReplicaModel& learner, MemberFacts facts);

class ShardGoal : public PlanGoal {
 public:
  using PlanGoal::PlanGoal;

  bool BeginPass(std::size_t pass) override {
    next_ = 0;
    return pass == 0;
  }
  // It stays with a shard for as long as that improves.
  void Propose(Candidates& candidates) final {
    for (; next_ < shards_.size(); ++next_) {
      ProposeFor(*shards_[next_], candidates);
      if (candidates.best()) return;
    }
  }

 protected:
  virtual void ProposeFor(const ShardModel& shard, Candidates& candidates) const = 0;
  void ListCostlyShards() {
    for (const ShardModel& shard : model_.shards()) {
      if (CostOf(shard) > 0) shards_.push_back(&shard);
    }
  }

  std::vector<const ShardModel*> shards_;  // that it looks at, in this order

 private:
  std::size_t next_ = 0;
};

}  // namespace decree::rebalance
