#include "tests/sim/faults/lasting_fault.h"

#include <array>

#include "server/node/common/node_rpc.h"
#include "tests/sim/workload/damage_readers.h"

namespace decree::sim {

std::string NameOf(Sickness sickness) {
  constexpr std::array<const char*, kSicknesses> kSicknessNames = {
      "CutLink",         "OneWayLink",     "LossyLink",    "SlowLink",     "WrongAddress",
      "LossyNetwork",    "SlowNetwork",    "SlowDisk",     "HangingSyncs", "HangingReads",
      "FullDisk",        "Pauses",         "DamagedTable", "ShortTable",   "MissingTable",
      "DamageAtCutLink", "DamageInBackup", "DamagedBlob",  "ShortBlob",    "MissingBlob"};
  return kSicknessNames.at(static_cast<std::size_t>(sickness));
}

void LastingFault::Inject() {
  Network& network = cluster_.network();
  DiskTimes& disk = cluster_.node(sick_).disk_times();
  const Links all = LinksOf(sick_, true, true, cluster_.size());
  switch (sickness_) {
    case Sickness::kCutLink:
      return network.CutBothWays({sick_}, {peer_});
    case Sickness::kOneWayLink:
      return network.Cut(peer_, sick_);
    case Sickness::kLossyLink:
      return network.LosePackets(LinksBetween({sick_}, {peer_}));
    case Sickness::kSlowLink:
      return network.Slow(LinksBetween({sick_}, {peer_}), 20 * kMillis);
    case Sickness::kWrongAddress:  // only its own calls work
      network.on_send = [sick = sick_](MachineId to, Frame& frame) {
        if (to == sick && frame.from_node && frame.kind != FrameKind::kResponse)
          frame.to_node = NodeId{999};
      };
      return;
    case Sickness::kLossyNetwork:
      return network.LosePackets(all);
    case Sickness::kSlowNetwork:
      return network.Slow(all, 20 * kMillis);
    case Sickness::kSlowDisk:
      disk.min_sync = disk.max_sync = 100 * kMillis;
      return;
    case Sickness::kHangingSyncs:
      disk.syncs_hang = true;
      return;
    case Sickness::kHangingReads:
      disk.reads_hang = true;
      return;
    case Sickness::kFullDisk:
      return cluster_.node(sick_).disk(0).SetPressure(store::SpacePressure::kCritical);
    case Sickness::kPauses:
      return KeepPausing();
    case Sickness::kDamagedTable:
    case Sickness::kDamagedBlob:
      return DamageFiles(FileDamage::kFlippedBit);
    case Sickness::kShortTable:
    case Sickness::kShortBlob:
      return DamageFiles(FileDamage::kShort);
    case Sickness::kMissingTable:
    case Sickness::kMissingBlob:
      return DamageFiles(FileDamage::kMissing);
    case Sickness::kDamageAtCutLink:
      network.CutBothWays({sick_}, {peer_});
      return DamageAndRead();
    case Sickness::kDamageInBackup:
      return DamageAndRead();
  }
}

void LastingFault::KeepPausing() {
  if (healed_) return;
  cluster_.node(sick_).Pause(800 * kMillis);
  cluster_.world().After(3 * kSeconds, [this] { KeepPausing(); });
}

// Caches and open descriptors can hide damage for as long as the process runs.
void LastingFault::DamageFiles(FileDamage damage) {
  Machine& machine = cluster_.node(sick_);
  World& world = cluster_.world();
  if (!machine.disk(0).DamageFiles(ShardId{0}, HarmsBlobs(sickness_) ? ".blob" : ".sst", damage))
    world.Fail("there is no file to damage");
  world.After(world.Between(0, 3 * kSeconds), [&machine, &world] {
    machine.Crash(world.random());
    machine.Boot();
  });
}

// A backup reads past the caches, and so does the source of a failed transfer. The replica stays
// open.
void LastingFault::DamageAndRead() {
  World& world = cluster_.world();
  if (!cluster_.node(sick_).disk(0).DamageFiles(ShardId{0}, ".sst", FileDamage::kFlippedBit))
    world.Fail("there is no file to damage");
  if (sickness_ == Sickness::kDamageInBackup) {
    ReadAsBackup(cluster_, sick_, ShardId{0});
    return;
  }
  for (const consensus::Member& voter : cluster_.atlas().Begun(ShardId{0})->voters) {
    const node::SnapshotClose failed{0, {voter.id}};
    cluster_.Ask(sick_, MakeCall<Method::kSnapshotClose>(ShardId{0}, 1000, failed));
  }
}

void LastingFault::Heal() {
  healed_ = true;
  cluster_.network().on_send = nullptr;
  cluster_.network().HealAll();
  cluster_.node(sick_).disk_times() = cluster_.options().disk_times;
  cluster_.node(sick_).disk(0).SetPressure(store::SpacePressure::kNone);
}

std::set<std::string> LastingFault::Alarms() const {
  switch (sickness_) {
    case Sickness::kCutLink:
    case Sickness::kOneWayLink:
    case Sickness::kDamageAtCutLink:
      return {"link_down"};
    case Sickness::kLossyLink:
    case Sickness::kSlowLink:
      return {"link_slow"};
    case Sickness::kWrongAddress:
      return {"node_unreachable"};
    case Sickness::kLossyNetwork:
    case Sickness::kSlowDisk:
    case Sickness::kPauses:
      return {"node_slow"};
    case Sickness::kHangingSyncs:
    case Sickness::kHangingReads:
      return {"disk_slow"};
    case Sickness::kFullDisk:
      return {"disk_full"};
    default:
      return {};
  }
}

}  // namespace decree::sim
