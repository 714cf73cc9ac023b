// Limits and timeouts of the connections that a node dials.
#pragma once

#include <cstddef>
#include <cstdint>

#include "kv/base/time.h"

namespace decree::net {

struct PeerTuning {
  std::size_t outbox_bytes = std::size_t{64} << 20;
  Duration connect_timeout = 2s;  // each: the lookup, an address, the handshakes
  Duration backoff_first = 20ms;
  Duration backoff_max = 500ms;
  Duration sweep_after = 10ms;  // a deadline: one look for all that fall due meanwhile
  // Consensus messages are dropped while more than this is queued. The message itself does not
  // count, so that a large one still gets through.
  std::size_t consensus_queue_bytes = SIZE_MAX;
};

}  // namespace decree::net
