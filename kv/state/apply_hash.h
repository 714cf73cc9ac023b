// The apply hash: a chain over the row writes of all slots since a shard reached format level 3.
// Replicas with equal hashes at a slot have made the same writes, so a move can compare them
// without reading a row. docs/internals/storage-formats.md, "The apply hash", defines it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "consensus/decree.h"
#include "kv/engine/engine.h"
#include "kv/state/state_machine.h"

namespace decree::store {

// The result does not depend on how a sequence of writes is divided among calls.
std::uint64_t ExtendApplyHash(std::uint64_t hash, std::span<const RowChange> writes);

// What a replica reports for a marked slot in place of the digest of its rows; `facts` are as of
// that slot. Nullopt if a mark in the slot asks for that digest, or the hash has not begun. Both
// follow from the log, so all replicas answer a mark in the same way (F4).
std::optional<std::string> HashForMark(const consensus::Decree& marked, const MachineFacts& facts);

}  // namespace decree::store
