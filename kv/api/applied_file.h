// What a node adds to the files of a shard that it lends to a backup (kv/api/backup.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree {

// Holds an encoded AppliedState. Nodes before release 0.8.0 do not send it.
inline constexpr std::string_view kAppliedFile = "APPLIED";

// The source takes it from its memory at the cut, or else when it begins the checkpoint, so damage
// to its files cannot change it.
struct AppliedState {
  Slot slot;
  std::uint64_t keys = 0;  // as the replica counts them
  DECREE_FIELDS(slot, keys)
};

// Whether a checkpoint, without its file UNDO, holds what its source had applied. Writes go on
// while a checkpoint is made, so it may be of a later slot, which has its own key count.
constexpr bool HoldsSourceState(const AppliedState& checkpoint, const AppliedState& source) {
  if (checkpoint.slot.value != source.slot.value) return checkpoint.slot.value > source.slot.value;
  return checkpoint.keys == source.keys;
}

}  // namespace decree
