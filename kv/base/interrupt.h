// A request to stop long work, such as reading a large file.
#pragma once

#include <atomic>

#include "decree/result.h"

namespace decree {

// Only the command line's signal handler sets it.
inline std::atomic<bool> interrupted{false};
inline bool Interrupted() { return interrupted; }
inline Error GivenUp() { return {Errc::kCancelled, "interrupted"}; }

}  // namespace decree
