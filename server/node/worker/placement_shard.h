// The service of a replica of the placement group. It only proposes: the control plane reads the
// machine's state directly, and is notified whenever that has changed.
#pragma once

#include "server/node/worker/placement_machine.h"
#include "server/node/write/shard_replica.h"

namespace decree::node {

class PlacementShard final : public ShardReplica {
 public:
  using Machine = PlacementMachine;
  static MachineFactory<Machine> FactoryOf(ShardId /*shard*/, const NodeConfig& /*config*/) {
    return PlacementMachine::Open;
  }

  // `machine` is the one in `recovered`.
  PlacementShard(HostEnv& env, ReplicaDriver& driver, RecoveredReplica recovered,
                 const Machine& machine);

  const rebalance::PlacementState& state() const { return machine_.state(); }  // as applied
  using ShardReplica::Write;
  void Write(PendingWrite&& write) override;

 private:
  void OnTick() override;
  void Propose() override;
  Instant Reschedule() override { return proposer().ScheduleTime(); }
  void OnApplied(const AppliedRun& run, Instant started, Instant ended) override;
  void OnAppliedSlotAdvanced() override { host().NotifyOwner(); }
  void OnRoleChanged() override;
  void Close() override;
  bool HasWaitingWrites() const override { return proposer().HasWaiting(); }

  const Machine& machine_;
  bool time_due_ = false;  // from OnTick to Propose
};

}  // namespace decree::node
