#include "kv/base/time_text.h"

#include <algorithm>
#include <chrono>
#include <format>

namespace decree {

std::string FormatRfc3339(std::uint64_t unix_ms) {
  constexpr std::uint64_t kEndOfYear9999Ms = 253'402'300'799'999;
  const std::chrono::sys_time<std::chrono::milliseconds> time{
      std::chrono::milliseconds(std::min(unix_ms, kEndOfYear9999Ms))};
  return std::format("{:%FT%TZ}", time);
}

}  // namespace decree
