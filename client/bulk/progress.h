// How a long operation reports its progress and learns that it is to stop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>

#include "decree/result.h"

namespace decree::bulk {

struct PhaseProgress {
  const char* phase = "";
  std::uint64_t done = 0;
  std::uint64_t total = 0;
  bool finished = false;
  std::optional<std::uint64_t> records;
  std::optional<std::uint64_t> bytes_read;
};
// Called by one thread at a time.
using ProgressSink = std::function<void(const PhaseProgress&)>;
inline void IgnoreProgress(const PhaseProgress& /*progress*/) {}

// Only the command line's signal handler sets it.
inline std::atomic<bool> interrupted{false};
inline bool Interrupted() { return interrupted; }
inline Error GivenUp() { return {Errc::kCancelled, "interrupted"}; }

}  // namespace decree::bulk
