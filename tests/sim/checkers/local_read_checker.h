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

  // `read_until` is in the world's time, and 0 if the replica has no read lease.
  void OnReadLease(ReplicaKey key, const consensus::Replica& replica, Nanos read_until);
  void OnChosen(ShardId shard, const consensus::ChosenDecree& chosen);
  // `written` has the keys that no replica had changed before this run.
  void OnApplied(ShardId shard, const node::AppliedRun& run, std::vector<std::string> written);

  // Version 0: the key was absent.
  void CheckGet(const std::string& key, std::uint64_t version) {
    CheckRead(key, version, shards_[ranges_.Locate(key)].time_ms);
  }
  // A shared lock blocks a replica's reads once any of its keys may have expired. A cache knows the
  // expiry of each entry, so it need only respect the locks of writers.
  void CheckCacheHit(const std::string& key, std::uint64_t version) { CheckRead(key, version, 0); }
  void CheckPage(const txn::ScanRange& covered, const std::vector<ScanRow>& rows);

  // By name. They are told of keys that have just been written, locked or expired, and must act in
  // events of their own.
  std::map<std::string, std::function<void(const std::vector<std::string>&)>> listeners;

 private:
  void CheckRead(const std::string& key, std::uint64_t version, WallMs lock_time_ms);
  void Announce(const std::vector<std::string>& keys) const;

  struct Holder {
    consensus::Ballot ballot;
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
    consensus::Ballot leads;  // the latest that has had a leader
    std::map<ReplicaId, Holder> holders;
  };

  World& world_;
  const ShardRanges& ranges_;
  std::map<ShardId, Shard> shards_;
  std::map<std::string, std::optional<RowHead>> rows_;  // none: a fault kept it from being read
};

}  // namespace decree::sim
