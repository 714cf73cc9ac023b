// The clock of leases. It is monotonic, and counts the time for which the machine was suspended.
#pragma once

#include <cstdint>
#include <ctime>

#include "kv/base/time.h"

namespace decree::client {

inline Instant BootTime() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return Instant{static_cast<std::int64_t>(now.tv_sec) * 1'000'000'000 + now.tv_nsec};
}

}  // namespace decree::client
