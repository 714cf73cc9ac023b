#include "client/backup/objects/s3/responses.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <charconv>
#include <chrono>
#include <sstream>
#include <utility>

#include "client/backup/objects/s3/xml.h"
#include "kv/base/timestamp.h"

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

std::optional<std::uint64_t> Since1970(std::optional<std::int64_t> ms) {
  if (!ms || *ms < 0) return std::nullopt;
  return static_cast<std::uint64_t>(*ms);
}

// `field` returns the text of a member, or an empty string.
template <class Field>
std::optional<RoleCredentials> ReadRoleCredentials(const Field& field, const char* token_name) {
  const std::string expiration = field("Expiration");
  RoleCredentials role{{field("AccessKeyId"), field("SecretAccessKey"), field(token_name)},
                       Since1970(ParseTimestamp(expiration))};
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
    const auto stored_ms = Since1970(ParseTimestamp(ChildWord(entry, "LastModified")));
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
  std::istringstream in{std::string(text)};
  in.imbue(std::locale::classic());
  std::chrono::sys_seconds time;
  if (!(in >> std::chrono::parse("%a, %d %b %Y %T GMT", time))) return std::nullopt;
  return Since1970(std::chrono::milliseconds(time.time_since_epoch()).count());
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
