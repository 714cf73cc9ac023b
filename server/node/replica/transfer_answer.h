// The body of the response to a ChangeKind::kTransferLeader that was attempted. Release 0.1.0
// neither sends nor reads one.
#pragma once

#include <cstdint>

#include "kv/base/codec.h"

namespace decree::node {

struct TransferAnswer {
  // From the first write that waited until a leader took writes again. 0: none waited.
  std::uint64_t pause_us = 0;
  DECREE_FIELDS(pause_us)
};

}  // namespace decree::node
