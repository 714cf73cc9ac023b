// The body of a successful response to ChangeKind::kTransferLeader. Release 0.1.0 neither sends nor
// reads one.
#pragma once

#include <cstdint>

#include "kv/base/codec.h"

namespace decree::node {

struct TransferAnswer {
  // From the first write that waited until the successor was ready. 0: none waited.
  std::uint64_t pause_us = 0;
  DECREE_FIELDS(pause_us)
};

}  // namespace decree::node
