// Faults that leave a node half working until they are healed.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "tests/sim/env/cluster.h"

namespace decree::sim {

enum class Sickness : std::uint8_t {
  kCutLink,
  kOneWayLink,
  kLossyLink,
  kSlowLink,
  kWrongAddress,
  kLossyNetwork,
  kSlowNetwork,
  kSlowDisk,
  kHangingSyncs,
  kHangingReads,
  kFullDisk,
  kPauses,
  kDamagedTable,  // these eight need Storage::kFiles, and harm shard 0
  kShortTable,
  kMissingTable,
  kDamageAtCutLink,  // these two are found by the time that Inject returns
  kDamageInBackup,
  kDamagedBlob,  // these three also need large values
  kShortBlob,
  kMissingBlob,
};
inline constexpr int kSicknesses = 20;

std::string NameOf(Sickness sickness);
inline bool HarmsFiles(Sickness sickness) { return sickness >= Sickness::kDamagedTable; }
inline bool HarmsBlobs(Sickness sickness) { return sickness >= Sickness::kDamagedBlob; }
inline bool IsFoundAtOnce(Sickness sickness) {
  return sickness == Sickness::kDamageAtCutLink || sickness == Sickness::kDamageInBackup;
}

// Must outlive the world's events.
class LastingFault {
 public:
  // The fault of a single link lies between `sick` and `peer`.
  LastingFault(Cluster& cluster, Sickness sickness, MachineId sick, MachineId peer)
      : cluster_(cluster), sickness_(sickness), sick_(sick), peer_(peer) {}

  void Inject();
  void Heal();
  // The kinds of alarms that describe it. Empty: it needs none, or is repaired within seconds.
  std::set<std::string> Alarms() const;

 private:
  void KeepPausing();
  void DamageFiles(FileDamage damage);
  void DamageAndRead();

  Cluster& cluster_;
  const Sickness sickness_;
  const MachineId sick_;
  const MachineId peer_;
  bool healed_ = false;
};

}  // namespace decree::sim
