// How much background work yields to clients. The numbers are part of the protocol.
#pragma once

#include <cstdint>

namespace decree {

enum class IoPriority : std::uint8_t {
  kNormal,
  kHigh,    // repairs, flushes, and compactions that are falling behind
  kUrgent,  // writes may have to wait for it, as for the snapshot of a voter
  kMax = kUrgent
};

}  // namespace decree
