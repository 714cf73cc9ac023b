// Judges read leases, and the reads that a replica answers without a message. Such a read takes no
// simulated time, so it must show exactly what the replica that is furthest ahead has.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/shard_ranges.h"
#include "server/node/common/host_watch.h"
#include "tests/sim/env/world.h"

namespace decree::sim {

class LocalReadChecker {
 public:
  LocalReadChecker(World& world, const ShardRanges& ranges) : world_(world), ranges_(ranges) {}

  // Both ends are in the world's time, and 0 if the replica has no such lease.
  void OnLeases(ReplicaKey key, const consensus::Replica& replica, Nanos own_until,
                Nanos read_until);
  void OnChosen(ShardId shard, const consensus::ChosenDecree& chosen);
  // `written` has the keys that no replica had changed before this run.
  void OnApplied(ShardId shard, const node::AppliedRun& run, std::vector<std::string> written);

  void CheckGet(const std::string& key, std::uint64_t version);  // 0: it was absent
  void CheckPage(const txn::ScanRange& covered, const std::vector<ScanRow>& rows);

  // Is told of keys that have just been written, locked or expired. It must act in its own event.
  std::function<void(const std::vector<std::string>&)> on_change;

 private:
  struct Holder {
    Nanos until = 0;
    Slot received;
  };
  struct Shard {
    Slot chosen;
    Slot applied;
    WallMs time_ms = 0;
    txn::LockTable locks;
    std::multimap<Slot, std::string> unapplied;  // the keys that chosen slots write
    std::multimap<WallMs, std::string> expiries;
    std::map<consensus::Ballot, Nanos> leader_leases;
    std::map<ReplicaId, Holder> holders;
  };

  World& world_;
  const ShardRanges& ranges_;
  std::map<ShardId, Shard> shards_;
  std::map<std::string, std::optional<RowHead>> rows_;  // none: a fault kept it from being read
};

}  // namespace decree::sim
