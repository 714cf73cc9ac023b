#include "client/backup/objects/s3/responses.h"

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <charconv>
#include <chrono>
#include <utility>

#include "client/backup/objects/s3/xml.h"

namespace decree::objects {
namespace {

constexpr std::size_t kMaxTokenBytes = 4096;

std::optional<std::uint64_t> WholeNumber(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// For a value that is no free text, so that blanks around it mean nothing.
std::string ChildWord(const XmlTree& tree, const std::string& name) {
  return std::string(WithoutBlanks(ChildText(tree, name)));
}

// `clock` is "HH:MM:SS".
std::optional<std::uint64_t> CivilTimeMs(std::string_view year_text, std::uint64_t month,
                                         std::string_view day_text, std::string_view clock) {
  constexpr std::uint64_t kInvalid = 99;
  const std::uint64_t year = WholeNumber(year_text).value_or(kInvalid);
  const std::uint64_t day = WholeNumber(day_text).value_or(kInvalid);
  const std::uint64_t hour = WholeNumber(clock.substr(0, 2)).value_or(kInvalid);
  const std::uint64_t minute = WholeNumber(clock.substr(3, 2)).value_or(kInvalid);
  const std::uint64_t second = WholeNumber(clock.substr(6, 2)).value_or(kInvalid);
  const std::chrono::year_month_day date(std::chrono::year(static_cast<int>(year)),
                                         std::chrono::month(static_cast<unsigned>(month)),
                                         std::chrono::day(static_cast<unsigned>(day)));
  if (year < 1970 || !date.ok() || clock[2] != ':' || clock[5] != ':') return std::nullopt;
  if (hour > 23 || minute > 59 || second > 60) return std::nullopt;
  const auto days =
      static_cast<std::uint64_t>(std::chrono::sys_days(date).time_since_epoch().count());
  return (((days * 24 + hour) * 60 + minute) * 60 + second) * 1000;
}

// "2009-10-12T17:50:30.000". The fraction is optional.
std::optional<std::uint64_t> ParseTimeWithoutZone(std::string_view text) {
  constexpr std::size_t kSecondsEnd = 19;
  if (text.size() < kSecondsEnd || text[4] != '-' || text[7] != '-' || text[10] != 'T') {
    return std::nullopt;
  }
  const auto time = CivilTimeMs(text.substr(0, 4), WholeNumber(text.substr(5, 2)).value_or(0),
                                text.substr(8, 2), text.substr(11, 8));
  if (!time || text.size() == kSecondsEnd) return time;
  const std::string fraction(text.substr(kSecondsEnd + 1));
  if (text[kSecondsEnd] != '.' || !WholeNumber(fraction)) return std::nullopt;
  return *time + WholeNumber((fraction + "00").substr(0, 3)).value_or(0);
}

// The same, followed by "Z" or by an offset such as "+01:00".
std::optional<std::uint64_t> ParseTimestamp(std::string_view text) {
  constexpr std::size_t kOffsetBytes = 6;
  if (text.ends_with('Z')) return ParseTimeWithoutZone(text.substr(0, text.size() - 1));
  if (text.size() < kOffsetBytes) return std::nullopt;
  const std::string_view offset = text.substr(text.size() - kOffsetBytes);
  const auto time = ParseTimeWithoutZone(text.substr(0, text.size() - kOffsetBytes));
  const auto offset_ms = CivilTimeMs("1970", 1, "1", std::string(offset.substr(1)) + ":00");
  if (!time || !offset_ms) return std::nullopt;
  if (offset.starts_with('-')) return *time + *offset_ms;
  if (offset.starts_with('+') && *time >= *offset_ms) return *time - *offset_ms;
  return std::nullopt;
}

// `field` returns the text of a member, or an empty string.
template <class Field>
std::optional<RoleCredentials> ReadRoleCredentials(const Field& field, const char* token_name) {
  const std::string expiration = field("Expiration");
  RoleCredentials role{{field("AccessKeyId"), field("SecretAccessKey"), field(token_name)},
                       ParseTimestamp(expiration)};
  if (!role.expires_ms && !expiration.empty()) return std::nullopt;
  return role;
}

Error BadListPage(const char* what) { return {Errc::kUnavailable, what}; }

}  // namespace

Result<ListPage> ParseListPage(std::string_view xml) {
  const std::optional<XmlTree> list = ParseXml(xml, "ListBucketResult");
  if (!list) return BadListPage("the answer is not an S3 object list. Check the endpoint");
  ListPage page;
  const std::string truncated = ChildWord(*list, "IsTruncated");
  if (truncated == "true" || truncated == "1") {
    page.next_token = ChildText(*list, "NextContinuationToken");
    if (page.next_token.empty() || page.next_token.size() > kMaxTokenBytes) {
      return BadListPage("the object list is truncated, but has no valid continuation token");
    }
  } else if (truncated != "false" && truncated != "0") {
    return BadListPage("the object list has no valid IsTruncated");
  }
  for (const auto& [name, entry] : *list) {
    if (name != "Contents") continue;
    std::string key = ChildText(entry, "Key");
    const auto bytes = WholeNumber(ChildWord(entry, "Size"));
    const auto stored_ms = ParseTimestamp(ChildWord(entry, "LastModified"));
    if (key.empty() || !bytes || !stored_ms) {
      return BadListPage("an entry of the object list has no valid Key, Size or LastModified");
    }
    page.objects.push_back({std::move(key), *bytes, *stored_ms});
  }
  return page;
}

ErrorDocument ParseErrorDocument(std::string_view xml) {
  const std::optional<XmlTree> of_s3 = ParseXml(xml, "Error");
  const std::optional<XmlTree> of_sts = of_s3 ? std::nullopt : ParseXml(xml, "ErrorResponse");
  const XmlTree* const error = of_s3 ? &*of_s3 : of_sts ? OnlyChild(*of_sts, "Error") : nullptr;
  if (error == nullptr) return {};
  return {ChildWord(*error, "Code"), ChildWord(*error, "Message"), ChildWord(*error, "Region")};
}

std::optional<RoleCredentials> ParseRoleJson(std::string_view json) {
  boost::system::error_code error;
  const boost::json::value document = boost::json::parse(json, error);
  if (error || !document.is_object()) return std::nullopt;
  const auto field = [&document](const char* name) {
    const boost::json::value* const value = document.get_object().if_contains(name);
    return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
  };
  return ReadRoleCredentials(field, "Token");
}

std::optional<RoleCredentials> ParseRoleXml(std::string_view xml) {
  const std::optional<XmlTree> response = ParseXml(xml, "AssumeRoleWithWebIdentityResponse");
  const XmlTree* const result =
      response ? OnlyChild(*response, "AssumeRoleWithWebIdentityResult") : nullptr;
  const XmlTree* const found = result != nullptr ? OnlyChild(*result, "Credentials") : nullptr;
  if (found == nullptr) return std::nullopt;
  return ReadRoleCredentials([found](const char* name) { return ChildWord(*found, name); },
                             "SessionToken");
}

std::optional<std::uint64_t> ParseHttpDate(std::string_view text) {
  constexpr std::array<std::string_view, 12> kMonths = {" Jan ", " Feb ", " Mar ", " Apr ",
                                                        " May ", " Jun ", " Jul ", " Aug ",
                                                        " Sep ", " Oct ", " Nov ", " Dec "};
  constexpr std::size_t kDateBytes = 29;
  if (text.size() != kDateBytes || text.substr(3, 2) != ", " || text[16] != ' ' ||
      !text.ends_with(" GMT")) {
    return std::nullopt;
  }
  const auto month = std::ranges::find(kMonths, text.substr(7, 5)) - kMonths.begin() + 1;
  return CivilTimeMs(text.substr(12, 4), static_cast<std::uint64_t>(month), text.substr(5, 2),
                     text.substr(17, 8));
}

Duration ParseRetryAfter(std::string_view text, std::string_view date) {
  constexpr std::uint64_t kDaySeconds = 86'400;
  const std::optional<std::uint64_t> until_ms = ParseHttpDate(text);
  const std::optional<std::uint64_t> now_ms = ParseHttpDate(date);
  const std::uint64_t wait_s = until_ms && now_ms && *until_ms > *now_ms
                                   ? (*until_ms - *now_ms) / 1000
                                   : WholeNumber(text).value_or(0);
  return std::chrono::seconds(std::min(wait_s, kDaySeconds));
}

std::optional<ContentRange> ParseContentRange(std::string_view text) {
  constexpr std::string_view kUnit = "bytes ";
  if (!text.starts_with(kUnit)) return std::nullopt;
  text.remove_prefix(kUnit.size());
  const std::size_t dash = text.find('-');
  const std::size_t slash = text.find('/', dash);
  if (slash == text.npos) return std::nullopt;
  const auto first = WholeNumber(text.substr(0, dash));
  const auto last = WholeNumber(text.substr(dash + 1, slash - dash - 1));
  const auto total = WholeNumber(text.substr(slash + 1));
  if (!first || !last || *first > *last) return std::nullopt;
  if (total ? *last >= *total : text.substr(slash + 1) != "*") return std::nullopt;
  return ContentRange{*first, *last, total};
}

}  // namespace decree::objects
