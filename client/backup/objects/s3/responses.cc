#include "client/backup/objects/s3/responses.h"

#include <algorithm>
#include <array>
#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <charconv>
#include <chrono>
#include <sstream>
#include <utility>

#include "client/backup/objects/s3/settings.h"

namespace decree::objects {
namespace {

using XmlTree = boost::property_tree::ptree;

constexpr int kMaxXmlDepth = 16;
constexpr std::size_t kMaxXmlTags = 100'000;  // a page has 1,000 keys with about 20 tags each
constexpr std::size_t kMaxXmlNameBytes = 100;
constexpr std::size_t kMaxTokenBytes = 4096;

std::optional<std::uint64_t> WholeNumber(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// The parser recurses for each level of nesting. It gets only text and bare tags, so that no
// attribute or comment can hide a level from the count here.
std::optional<std::string> BoundedXml(std::string_view xml) {
  if (xml.size() > kMaxXmlBytes || xml.find('\0') != xml.npos) return std::nullopt;
  std::string bare;
  int depth = 0;
  std::size_t tags = 0;
  for (std::size_t open = xml.find('<'); open != xml.npos; open = xml.find('<')) {
    const std::size_t close = xml.find('>', open);
    if (close == xml.npos || ++tags > kMaxXmlTags) return std::nullopt;
    bare += xml.substr(0, open);
    std::string_view tag = xml.substr(open + 1, close - open - 1);
    xml.remove_prefix(close + 1);
    if (tag.starts_with('?')) continue;
    const bool ends = tag.starts_with('/');
    if (ends) tag.remove_prefix(1);
    const bool empty = !ends && tag.ends_with('/');
    const std::string_view name = tag.substr(0, tag.find_first_of(" \t\r\n/"));
    if (!empty) depth += ends ? -1 : 1;
    if (!IsPlainName(name, ":-_.", kMaxXmlNameBytes) || depth < 0 || depth > kMaxXmlDepth) {
      return std::nullopt;
    }
    bare.append(ends ? "</" : "<").append(name).append(empty ? "/>" : ">");
  }
  return depth == 0 ? std::optional(std::move(bare)) : std::nullopt;
}

// The content of the document's only element, if that has this name.
std::optional<XmlTree> ParseXml(std::string_view xml, std::string_view root) {
  std::optional<std::string> bare = BoundedXml(xml);
  if (!bare) return std::nullopt;
  std::istringstream in(*std::move(bare));
  XmlTree document;
  try {
    boost::property_tree::read_xml(in, document);
  } catch (const boost::property_tree::ptree_error&) {
    return std::nullopt;
  }
  if (document.size() != 1 || document.front().first != root) return std::nullopt;
  std::optional<XmlTree> content(std::in_place);
  content->swap(document.front().second);
  return content;
}

// Empty unless there is exactly one such child.
std::string ChildText(const XmlTree& tree, const std::string& name) {
  return tree.count(name) == 1 ? tree.find(name)->second.data() : std::string();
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

// "2009-10-12T17:50:30.000Z". The fraction is optional.
std::optional<std::uint64_t> ParseLastModified(std::string_view text) {
  constexpr std::size_t kSecondsEnd = 19;
  const std::string_view zone = text.ends_with('Z') ? "Z" : "+00:00";
  if (!text.ends_with(zone)) return std::nullopt;
  text.remove_suffix(zone.size());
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

Error BadListPage(const char* what) { return {Errc::kUnavailable, what}; }

}  // namespace

Result<ListPage> ParseListPage(std::string_view xml) {
  const std::optional<XmlTree> list = ParseXml(xml, "ListBucketResult");
  if (!list) return BadListPage("the answer is not an S3 object list. Check the endpoint");
  ListPage page;
  const std::string truncated = ChildText(*list, "IsTruncated");
  if (truncated == "true") {
    page.next_token = ChildText(*list, "NextContinuationToken");
    if (page.next_token.empty() || page.next_token.size() > kMaxTokenBytes) {
      return BadListPage("the object list is truncated, but has no valid continuation token");
    }
  } else if (truncated != "false") {
    return BadListPage("the object list has no valid IsTruncated");
  }
  for (const auto& [name, entry] : *list) {
    if (name != "Contents") continue;
    std::string key = ChildText(entry, "Key");
    const auto bytes = WholeNumber(ChildText(entry, "Size"));
    const auto stored_ms = ParseLastModified(ChildText(entry, "LastModified"));
    if (key.empty() || !bytes || !stored_ms) {
      return BadListPage("an entry of the object list has no valid Key, Size or LastModified");
    }
    page.objects.push_back({std::move(key), *bytes, *stored_ms});
  }
  return page;
}

ErrorDocument ParseErrorDocument(std::string_view xml) {
  const std::optional<XmlTree> error = ParseXml(xml, "Error");
  if (!error) return {};
  return {ChildText(*error, "Code"), ChildText(*error, "Message"), ChildText(*error, "Region")};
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
