// Limits the log lines that anybody with access to a port can cause.
#pragma once

#include <cstddef>
#include <functional>

#include "kv/base/log_sink.h"
#include "kv/base/time.h"

namespace decree::net {

inline constexpr std::size_t kThrottledLines = 20;  // of each level above debug, in a period
inline constexpr Duration kThrottlePeriod = std::chrono::minutes(1);

// Passes the first lines of each period on to `log`. The next line that passes says how many were
// dropped. Any thread; copies share their limit. `now` is the monotonic clock if it is empty.
LogSink Throttled(LogSink log, std::function<Duration()> now = {});

}  // namespace decree::net
