#include "client/cli/input/record_fields.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>
#include <utility>

#include "client/cli/input/record_source.h"
#include "client/cli/output.h"
#include "decree/client.h"
#include "kv/api/limits.h"
#include "kv/base/base64.h"
#include "kv/base/timestamp.h"

namespace decree::cli::input {
namespace {

Result<std::int64_t> ParseExpiry(std::string_view field) {
  if (const auto time = ParseTimestamp(field)) return std::max<std::int64_t>(*time, 1);
  // pandas writes a column with empty cells as floating-point numbers.
  if (field.ends_with(".0")) field.remove_suffix(2);
  std::int64_t ms = 0;
  const auto [end, error] = std::from_chars(field.data(), field.data() + field.size(), ms);
  // Seconds, read as milliseconds, would be a time in the 1970s and silently drop the record.
  const bool seconds = ms >= 1'000'000'000 && ms < 100'000'000'000;
  constexpr std::int64_t kYear10000Ms = 253'402'300'800'000;
  if (error == std::errc() && end == field.data() + field.size() && ms >= 0 && !seconds &&
      ms < kYear10000Ms) {
    return ms;
  }
  return Invalid(
      "\"expires_at\" must be milliseconds since 1970 or a time with an offset, such as "
      "2030-01-31T12:00:00Z, found " +
      Excerpt(field));
}

Status SetExpiry(const RecordFields& fields, Record& record) {
  if (const std::string_view field = Trim(fields.expires_at); !field.empty()) {
    const auto ms = ParseExpiry(field);
    if (!ms) return ms.error();
    record.expires_at_ms = *ms;
  }
  if (record.expires_at_ms != 0) return {};
  const std::string_view ttl = Trim(fields.ttl);
  const bool has_foreign = fields.foreign_ttl.count() != 0 || fields.foreign_expires_at_ms != 0;
  const bool lacks_unit = ParseNumber(ttl) && !fields.ttl_unit;
  if (MeansNoExpiry(ttl) || (lacks_unit && has_foreign)) {
    // Workers KV, which allows both, prefers the TTL.
    record.ttl = fields.foreign_ttl;
    if (record.ttl.count() == 0) record.expires_at_ms = fields.foreign_expires_at_ms;
    return {};
  }
  if (const auto counted = fields.ttl_unit ? ParseTtlNumber(ttl, *fields.ttl_unit) : std::nullopt) {
    record.ttl = *counted;
    return {};
  }
  const auto duration = ParseDuration(ttl);
  if (!duration) {
    return Invalid("\"ttl\" must be a duration with a unit, such as \"30s\", found " +
                   Excerpt(ttl) + (lacks_unit ? "; pass --ttl-unit s or --ttl-unit ms" : ""));
  }
  record.ttl = *duration;
  return {};
}

Status DecodeBase64Field(const char* name, std::string& field) {
  auto bytes = FromBase64(field);
  if (!bytes) return Invalid(std::string("\"") + name + "\" is not valid base64");
  field = std::move(*bytes);
  return {};
}

}  // namespace

Result<Record> MakeRecord(RecordFields fields) {
  const std::string_view enc = Trim(fields.enc);
  if (!enc.empty() && !EqualIgnoringCase(enc, "base64")) {
    return Invalid("\"enc\" must be \"base64\", found \"" + Excerpt(enc) + "\"");
  }
  Record record{std::move(fields.key), std::move(fields.value)};
  Status status;
  if (fields.key_is_base64 || !enc.empty()) status = DecodeBase64Field("key", record.key);
  if (status && (fields.value_is_base64 || !enc.empty())) {
    status = DecodeBase64Field("value", record.value);
  }
  if (status) status = SetExpiry(fields, record);
  if (status) {
    status = CheckWriteLimits(CommandKind::kPut, record.key, record.value, {},
                              static_cast<std::uint64_t>(record.ttl.count()));
  }
  if (!status) return status.error();
  return record;
}

std::optional<double> ParseNumber(std::string_view field) {
  double number = 0;
  const auto [end, error] = std::from_chars(field.data(), field.data() + field.size(), number);
  const bool valid = error == std::errc() && end == field.data() + field.size();
  return valid && std::isfinite(number) ? std::optional(number) : std::nullopt;
}

std::optional<std::chrono::milliseconds> ParseTtlNumber(std::string_view field,
                                                        std::chrono::milliseconds unit) {
  const auto number = ParseNumber(field);
  if (!number || *number <= 0) return std::nullopt;
  // What is too long stays too long, and MakeRecord reports it.
  const double ms = std::min(*number * static_cast<double>(unit.count()), 1e18);
  return std::chrono::milliseconds(std::llround(std::ceil(ms)));
}

bool MeansNoExpiry(std::string_view field) {
  const auto number = ParseNumber(field);
  return field.empty() || number == 0.0 || number == -1.0;
}

std::string_view Trim(std::string_view field) {
  constexpr std::string_view kSpace = " \t\r\n";
  field.remove_prefix(std::min(field.find_first_not_of(kSpace), field.size()));
  return field.substr(0, field.find_last_not_of(kSpace) + 1);
}

std::string NormalizeName(std::string_view name) {
  constexpr std::string_view kNoBreakSpace = "\xC2\xA0";
  name = Trim(name);
  if (name.starts_with(kNoBreakSpace)) name.remove_prefix(kNoBreakSpace.size());
  if (name.ends_with(kNoBreakSpace)) name.remove_suffix(kNoBreakSpace.size());
  std::string normal(name);
  for (char& c : normal) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    if (c == ' ' || c == '-') c = '_';
  }
  return normal;
}

bool EqualIgnoringCase(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : int{c}; };
  return std::ranges::equal(a, b, {}, lower, lower);
}

bool HasExtension(std::string_view file_name, std::string_view extension) {
  const std::string name = NormalizeName(file_name);
  return name.ends_with(extension) || name.ends_with(std::string(extension) + ".gz");
}

}  // namespace decree::cli::input
