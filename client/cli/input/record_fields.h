// Builds a record from the text of its fields. The rules are the same in every format.
#pragma once

#include <chrono>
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
  std::optional<std::chrono::milliseconds> ttl_unit;  // of a `ttl` that is a bare number
  // From another store's fields; zero if absent. Decree's own fields override them.
  std::chrono::milliseconds foreign_ttl{0};
  std::int64_t foreign_expires_at_ms = 0;
};

// Also checks the limits on keys and values.
Result<Record> MakeRecord(RecordFields fields);

// A finite decimal number that fills the field.
std::optional<double> ParseNumber(std::string_view field);
// A positive number of units, rounded up to a millisecond.
std::optional<std::chrono::milliseconds> ParseTtlNumber(std::string_view field,
                                                        std::chrono::milliseconds unit);
// Whether the field is empty, 0, or the -1 that Redis reports for a key without a TTL.
bool MeansNoExpiry(std::string_view field);

// Without surrounding spaces, tabs and line endings.
std::string_view Trim(std::string_view field);
// The form in which names of columns and fields are compared: "expires_at" for " Expires At".
std::string NormalizeName(std::string_view name);
bool EqualIgnoringCase(std::string_view a, std::string_view b);
// In any letter case, and also before a final ".gz".
bool HasExtension(std::string_view file_name, std::string_view extension);

}  // namespace decree::cli::input
