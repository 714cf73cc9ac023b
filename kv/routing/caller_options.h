// The settings of the routing layer, which differ between a node and the client library.
#pragma once

#include <cstddef>
#include <cstdint>

#include "kv/base/time.h"

namespace decree {

struct CallerOptions {
  std::uint64_t client_id = 0;   // 0: drawn from the executor's random stream
  Duration backoff_first = 5ms;  // of fetching the map; operations bring their own
  Duration backoff_max = 200ms;
  // An attempt is repeated elsewhere when neither it nor its like in the shard was answered so
  // long.
  Duration attempt_timeout = 600ms;
  // The largest SendWindow of reads and of writes to one node. 0: no operation waits, as on a node,
  // whose listeners limit what comes in.
  std::size_t max_window = 0;
  // Unconditional puts and batches yield to other clients (kv/routing/bulk_pacer.h), as deletes of
  // a range always do. The time that they wait for that does not count towards their timeout.
  bool bulk = false;
  // A node that has never answered gets only a tenth of the timeout before another is asked too.
  bool hedge_first_contact = false;
};

}  // namespace decree
