#include "client/cli/input/extra_fields.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <utility>

#include "client/cli/output.h"
#include "kv/base/check.h"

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
    {"expiration", FieldRole::kExpiryTime},
    {"expirationtime", FieldRole::kExpiryTime},
    {"expireat", FieldRole::kExpiryTime},
    {"expires", FieldRole::kExpiryTime},
    {"expiresat", FieldRole::kExpiryTime},
    {"expiretime", FieldRole::kExpiryTime},
    {"expiry", FieldRole::kExpiryTime},
    {"pexpireat", FieldRole::kExpiryTime},
});

// Since 2001, seconds and milliseconds since 1970 differ in size. A smaller number is neither.
std::optional<std::int64_t> ParseForeignTime(std::string_view content) {
  if (const auto time = ParseTimestamp(content)) return std::max<std::int64_t>(*time, 1);
  const auto number = ParseNumber(content);
  if (!number || *number < 1e9 || *number >= 1e14) return std::nullopt;
  return std::llround(*number < 1e11 ? *number * 1000 : *number);
}

// Returns how the field was understood, or null.
const char* SetForeignExpiry(FieldRole role, std::string_view content, RecordFields& fields) {
  if (role == FieldRole::kExpiryTime) {
    const auto ms = ParseForeignTime(content);
    if (!ms) return nullptr;
    fields.foreign_expires_at_ms = *ms;
    return "the time at which a key expires";
  }
  const bool seconds = role == FieldRole::kTtlSeconds;
  const auto ttl = ParseTtlNumber(content, std::chrono::milliseconds(seconds ? 1000 : 1));
  if (!ttl) return nullptr;
  fields.foreign_ttl = *ttl;
  return seconds ? "a TTL in seconds" : "a TTL in milliseconds";
}

}  // namespace

FieldRole RoleOf(std::string_view name, const InputOptions& options) {
  std::string normal = NormalizeName(name);
  if (normal == "enc") return FieldRole::kEnc;
  if (normal == "ttl") return FieldRole::kTtl;
  if (normal == "expires_at") return FieldRole::kExpiresAt;
  // In a table of the user's own, "expires" may be the date of a contract or a card.
  if (!options.value_column.empty()) return FieldRole::kNone;
  std::erase(normal, '_');
  for (const auto& [known, role] : kForeignFields) {
    if (normal == known) return role;
  }
  return FieldRole::kNone;
}

void SetField(FieldRole role, const std::string& name, std::string_view content,
              RecordFields& fields, InputNotes& notes) {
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
    if (flag != "true" && flag != "t" && flag != "1" && flag != "yes") return;
    fields.value_is_base64 = true;
    if (notes.First(Topic::kBase64Flag)) {
      notes.Note("values are decoded where \"" + Excerpt(name) + "\" is true");
    }
  } else if (!MeansNoExpiry(content)) {
    const char* meaning = SetForeignExpiry(role, content, fields);
    const Topic topic = role == FieldRole::kExpiryTime ? Topic::kForeignTime : Topic::kForeignTtl;
    if (meaning != nullptr && notes.First(topic)) {
      notes.Note("\"" + Excerpt(name) + "\" is read as " + meaning);
    } else if (meaning == nullptr && notes.First(Topic::kUnreadExpiry)) {
      notes.Warn("cannot read " + Excerpt(content) + " in \"" + Excerpt(name) +
                 "\" as an expiry, so such keys will never expire");
    }
  }
}

void WarnIfExpiry(const std::string& name, InputNotes& notes) {
  const std::string normal = NormalizeName(name);
  const bool expiry = normal.find("expir") != std::string::npos || normal.starts_with("ttl") ||
                      normal.ends_with("ttl") || normal == "time_to_live" || normal == "timetolive";
  if (!expiry || !notes.First(Topic::kIgnoredExpiry)) return;
  notes.Warn("\"" + Excerpt(name) + "\" is not read as an expiry, so the keys will never expire");
}

}  // namespace decree::cli::input
