// How a long operation reports its progress and learns that it is to stop.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "kv/base/interrupt.h"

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

using decree::GivenUp;
using decree::interrupted;
using decree::Interrupted;

}  // namespace decree::bulk
