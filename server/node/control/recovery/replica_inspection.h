// Finds out, without changing it, whether a replica of a stopped node is damaged, and whether it
// can be repaired without loss.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "kv/engine/offline_disk.h"
#include "kv/state/state_machine.h"
#include "server/node/control/recovery/last_resort_locks.h"

namespace decree::node {

enum class LosslessRepair : std::uint8_t {
  kNotNeeded,
  kRewriteCurrent,  // only the file that names the manifest is damaged
  kReplayLog,       // the log still holds every slot
  kCopyRows,        // the damage is in bytes that no row needs
  kImpossible,
};

struct InspectedReplica {
  store::OfflineDisk* disk = nullptr;
  ReplicaShell shell;
  LosslessRepair repair = LosslessRepair::kNotNeeded;
  std::optional<Error> damage;  // set unless no repair is needed
  // A gap in the log may hide its latest slots. Its state then ends before the first missing one.
  bool may_lack_slots = false;
  Slot stored_slot;  // the last that its rows have without the log
  // The highest that its log mentions.
  Slot last_slot;
  Epoch last_epoch;
  // The state at the end of its log. Without `facts`, nothing of it can be read.
  std::optional<store::MachineFacts> facts;
  std::optional<rebalance::PlacementState> placement;
  std::vector<HeldLocks> locks;

  bool is_whole() const { return repair != LosslessRepair::kImpossible; }
};

// Damage is a result. An error is anything else, such as a lack of permissions or descriptors.
Result<InspectedReplica> InspectReplica(store::OfflineDisk& disk, const ReplicaShell& shell);

// The rows at the end of the replica's log. It must have `facts`.
Result<store::OfflineDisk::Rows> ReadInspectedRows(const InspectedReplica& replica);

}  // namespace decree::node
