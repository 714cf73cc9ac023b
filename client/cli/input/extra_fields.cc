#include "client/cli/input/extra_fields.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <utility>

#include "client/cli/input/json_path.h"
#include "client/cli/input/record_source.h"
#include "client/cli/output.h"
#include "kv/base/check.h"
#include "kv/base/shell_word.h"
#include "kv/base/timestamp.h"

namespace decree::cli::input {
namespace {

// Without underscores, so that "expirationTtl" matches too.
constexpr auto kForeignFields = std::to_array<std::pair<std::string_view, FieldRole>>({
    {"base64", FieldRole::kBase64Flag},
    {"expirationttl", FieldRole::kTtlSeconds},
    {"expiresin", FieldRole::kTtlSeconds},
    {"ttlseconds", FieldRole::kTtlSeconds},
    {"ttlsec", FieldRole::kTtlSeconds},
    {"pttl", FieldRole::kTtlMilliseconds},
    {"ttlms", FieldRole::kTtlMilliseconds},
    {"expiresat", FieldRole::kExpiryTime},
});

// Since 2001, seconds and milliseconds since 1970 differ in size. A smaller number is neither.
std::optional<std::int64_t> ParseForeignTime(std::string_view content) {
  if (const auto time = ParseTimestamp(content)) return std::max<std::int64_t>(*time, 1);
  const auto number = ParseNumber(content);
  if (!number || *number < 1e9 || *number >= 1e14) return std::nullopt;
  return std::llround(*number < 1e11 ? *number * 1000 : *number);
}

Status SetForeignExpiry(FieldRole role, const std::string& name, std::string_view content,
                        RecordFields& fields, InputNotes& notes) {
  const auto unreadable = [&](const char* expected) {
    return Invalid("\"" + Excerpt(name) + "\" must be " + expected + ", found " + Excerpt(content));
  };
  if (role == FieldRole::kExpiryTime) {
    const auto ms = ParseForeignTime(content);
    if (!ms) {
      return unreadable(
          "seconds or milliseconds since 1970, or a time such as 2030-01-31T12:00:00Z");
    }
    fields.foreign_expires_at_ms = *ms;
    return {};
  }
  const bool seconds = role == FieldRole::kTtlSeconds;
  const char* meaning = seconds ? "a TTL in seconds" : "a TTL in milliseconds";
  const auto ttl = ParseTtlNumber(content, std::chrono::milliseconds(seconds ? 1000 : 1));
  if (!ttl) return unreadable(meaning);
  fields.foreign_ttl = *ttl;
  if (notes.First(Topic::kForeignTtl))
    notes.Note("\"" + Excerpt(name) + "\" is read as " + meaning);
  return {};
}

// "expires" may be the end of a session, or the date of a contract or a card.
Status IgnorePossibleExpiry(const std::string& name, const InputOptions& options,
                            InputNotes& notes) {
  if (options.value_column.empty() && options.expiry_column.empty()) {
    return Invalid("\"" + Excerpt(name) + "\" may say when a key expires; if it holds that time, " +
                   "pass --expiry-column " + ShellWord(name) +
                   ". To ignore it, select the values with --value-column");
  }
  if (notes.First(Topic::kIgnoredExpiry)) {
    notes.Note("\"" + Excerpt(name) + "\" is not read as an expiry");
  }
  return {};
}

bool SuggestsExpiry(std::string_view name) {
  return name.contains("expir") || name.starts_with("ttl") || name.ends_with("ttl") ||
         name == "timetolive";
}

}  // namespace

FieldRole RoleOf(std::string_view name, const InputOptions& options) {
  std::string normal = NormalizeName(name);
  if (!normal.empty() && normal == NormalizeName(options.expiry_column)) {
    return FieldRole::kExpiryTime;
  }
  // In a whole record, every field is data.
  if (options.value_column != kWholeRecord) {
    if (normal == "enc") return FieldRole::kEnc;
    if (normal == "ttl") return FieldRole::kTtl;
    if (normal == "expires_at") return FieldRole::kExpiresAt;
  }
  std::erase(normal, '_');
  for (const auto& [known, role] : kForeignFields) {
    if (normal == known && options.value_column.empty()) return role;
  }
  return SuggestsExpiry(normal) ? FieldRole::kPossibleExpiry : FieldRole::kNone;
}

Status SetField(FieldRole role, const std::string& name, std::string_view content,
                const InputOptions& options, RecordFields& fields, InputNotes& notes) {
  DECREE_CHECK(role != FieldRole::kNone);
  content = Trim(content);
  if (role == FieldRole::kEnc) {
    fields.enc = content;
  } else if (role == FieldRole::kTtl) {
    fields.ttl = content;
  } else if (role == FieldRole::kExpiresAt) {
    fields.expires_at = content;
  } else if (role == FieldRole::kBase64Flag) {
    const std::string flag = NormalizeName(content);
    if (flag != "true" && flag != "t" && flag != "1" && flag != "yes") return {};
    fields.value_is_base64 = true;
    if (notes.First(Topic::kBase64Flag)) {
      notes.Note("values are decoded where \"" + Excerpt(name) + "\" is true");
    }
  } else if (!MeansNoExpiry(content)) {
    return role == FieldRole::kPossibleExpiry
               ? IgnorePossibleExpiry(name, options, notes)
               : SetForeignExpiry(role, name, content, fields, notes);
  }
  return {};
}

}  // namespace decree::cli::input
