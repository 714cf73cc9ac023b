// Builds a record from the text of its fields. The rules are the same in every format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/cli/bulk/rows.h"
#include "decree/result.h"

namespace decree::cli::input {

struct RecordFields {
  std::string key;
  std::string value;
  bool key_is_base64 = false;
  bool value_is_base64 = false;
  // Empty if absent.
  std::string enc;
  std::string ttl;
  std::string expires_at;
};

// Also checks the limits on keys and values.
Result<Record> MakeRecord(RecordFields fields);

// Milliseconds since 1970 of an RFC 3339 time. A space may replace the T, and the seconds and the
// colon in the offset may be left out.
std::optional<std::int64_t> ParseTimestamp(std::string_view time);

// Without surrounding spaces, tabs and line endings.
std::string_view Trim(std::string_view field);
// The form in which names of columns and fields are compared: "expires_at" for " Expires At".
std::string NormalizeName(std::string_view name);

}  // namespace decree::cli::input
