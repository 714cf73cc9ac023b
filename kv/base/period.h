// Schedules periodic work, so that all of it shares few wake-ups of an idle thread.
#pragma once

#include "kv/base/check.h"
#include "kv/base/time.h"

namespace decree {

// The first multiple of `period` after `now`. Periods that divide each other end together.
inline Instant NextPeriod(Instant now, Duration period) {
  DECREE_CHECK(period > Duration::zero());
  const std::int64_t elapsed = (now.ns % period.count() + period.count()) % period.count();
  return now + (period - Duration(elapsed));
}

}  // namespace decree
