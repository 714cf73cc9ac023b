// The pause between two attempts of a call.
#pragma once

#include "decree/result.h"
#include "kv/base/time.h"

namespace decree::objects {

// How often every wait of a store calls Interrupted().
inline constexpr Duration kStopCheckInterval = 20ms;

// kCancelled if Interrupted() becomes true first.
Status SleepUnlessInterrupted(Duration duration);

}  // namespace decree::objects
