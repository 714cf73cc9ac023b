#include "server/net/http/http_target.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include "decree/types.h"
#include "kv/api/limits.h"
#include "kv/base/duration_text.h"
#include "kv/base/url.h"

namespace decree::net {
namespace {

constexpr std::uint64_t kNoSuchVersion = std::numeric_limits<std::uint64_t>::max();

std::optional<std::uint64_t> ParseNumber(std::string_view digits) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  const bool canonical = digits.size() == 1 || (!digits.empty() && digits.front() != '0');
  if (error != std::errc() || end != digits.data() + digits.size() || !canonical) {
    return std::nullopt;
  }
  return number;
}

std::string_view Trimmed(std::string_view text) {
  while (!text.empty() && (text.front() == ' ' || text.front() == '\t')) text.remove_prefix(1);
  while (!text.empty() && (text.back() == ' ' || text.back() == '\t')) text.remove_suffix(1);
  return text;
}

bool IsQuoted(std::string_view tag) {
  return tag.size() >= 2 && tag.front() == '"' && tag.back() == '"' &&
         tag.substr(1, tag.size() - 2).find('"') == std::string_view::npos;
}

Error BadTag(const char* header, std::string_view value) {
  return {Errc::kInvalidArgument, std::string(header) +
                                      " must be * or versions such as \"42\", not '" +
                                      std::string(value) + "'"};
}

Result<Condition> ParseIfMatch(std::string_view value) {
  const std::string_view tag = Trimmed(value);
  if (tag == "*") return Condition{ConditionKind::kPresent, 0, {}};
  const bool weak = tag.starts_with("W/");
  const std::string_view strong = weak ? tag.substr(2) : tag;
  const bool quoted = IsQuoted(strong);
  const auto number = ParseNumber(quoted ? strong.substr(1, strong.size() - 2) : strong);
  if (!quoted && (weak || !number)) return BadTag("If-Match", value);
  const bool possible = !weak && number && *number != 0;
  return Condition{ConditionKind::kVersionIs, possible ? *number : kNoSuchVersion, {}};
}

Result<Condition> ParseIfMatchList(std::string_view list) {
  Condition lowest{ConditionKind::kVersionIs, kNoSuchVersion, {}};
  for (std::string_view rest = list; !rest.empty();) {
    const std::string_view tag = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(rest.size(), tag.size() + 1));
    if (Trimmed(tag).empty()) continue;  // RFC 9110, 5.6.1.2
    const auto one = ParseIfMatch(tag);
    if (!one || one->kind != ConditionKind::kVersionIs) return BadTag("If-Match", list);
    lowest.version = std::min(lowest.version, one->version);
  }
  return lowest;
}

}  // namespace

Result<Target> ParseTarget(std::string_view text) {
  const url::Parts parts = url::SplitRequestTarget(text);
  Target target{parts.path, {}, parts.query};
  for (const url::Parameter& parameter : url::SplitQuery(parts.query)) {
    if (parameter.text.empty()) continue;
    auto name = url::FormDecode(parameter.name);
    auto value = url::FormDecode(parameter.value);
    if (!name || !value) {
      return Error(Errc::kInvalidArgument,
                   "the query has a % without two hexadecimal digits; write a literal % as %25");
    }
    for (const auto& [known, ignored] : target.query) {
      if (known != *name) continue;
      return Error(Errc::kInvalidArgument, "the parameter '" + *name + "' is given twice");
    }
    target.query.emplace_back(std::move(*name), std::move(*value));
  }
  return target;
}

std::string WithoutParameter(const Target& target, std::string_view name) {
  std::string text(target.path);
  char separator = '?';
  for (const url::Parameter& parameter : url::SplitQuery(target.raw_query)) {
    if (parameter.text.empty() || url::FormDecode(parameter.name) == name) continue;
    text.append(1, separator).append(parameter.text);
    separator = '&';
  }
  return text;
}

std::optional<Duration> ParseDuration(std::string_view text) {
  const double ms = ParseMilliseconds(text).value_or(0);
  if (ms < 1 || ms > static_cast<double>(kMaxTtlMs)) return std::nullopt;
  return milliseconds(std::llround(ms));
}

Result<std::string> ParseKey(std::string_view encoded) {
  auto key = url::PercentDecode(encoded);
  if (!key) {
    return Error(Errc::kInvalidArgument,
                 "the key has a % without two hexadecimal digits; write a literal % as %25");
  }
  if (key->empty()) return Error(Errc::kInvalidArgument, "the key is empty");
  if (key->size() > kMaxKeyBytes) {
    return Error(Errc::kTooLarge, "the key has " + std::to_string(key->size()) +
                                      " bytes, the limit is " + std::to_string(kMaxKeyBytes));
  }
  return std::move(*key);
}

Result<Condition> ParseCondition(const std::optional<std::string>& if_match,
                                 const std::optional<std::string>& if_none_match) {
  if (if_match && if_none_match) {
    return Error(Errc::kInvalidArgument, "If-Match and If-None-Match are mutually exclusive");
  }
  if (if_match) return IsTagList(*if_match) ? ParseIfMatchList(*if_match) : ParseIfMatch(*if_match);
  if (!if_none_match) return Condition{};
  if (Trimmed(*if_none_match) != "*") {
    return Error(Errc::kInvalidArgument, "If-None-Match must be * on a write");
  }
  return Condition{ConditionKind::kAbsent, 0, {}};
}

bool IsTagList(std::string_view tags) {
  std::string_view tag = Trimmed(tags);
  if (tag.starts_with("W/")) tag.remove_prefix(2);
  return tag.find(',') != std::string_view::npos && !IsQuoted(tag);
}

bool NamesVersion(std::string_view tags, std::uint64_t version, bool weak_too) {
  const std::string wanted = std::to_string(version);
  while (!tags.empty()) {
    std::string_view tag = tags.substr(0, tags.find(','));
    tags.remove_prefix(std::min(tags.size(), tag.size() + 1));
    tag = Trimmed(tag);
    if (tag == "*") return true;
    if (tag.starts_with("W/") && weak_too) tag.remove_prefix(2);
    if (IsQuoted(tag)) tag = tag.substr(1, tag.size() - 2);
    if (tag == wanted) return true;
  }
  return false;
}

}  // namespace decree::net
