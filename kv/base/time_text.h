// Wall-clock times as people read them.
#pragma once

#include <cstdint>
#include <string>

namespace decree {

// RFC 3339 in UTC with milliseconds, such as "2027-01-04T10:15:00.250Z".
std::string FormatRfc3339(std::uint64_t unix_ms);

}  // namespace decree
