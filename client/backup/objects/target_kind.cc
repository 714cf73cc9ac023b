#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <locale>

#include "client/backup/objects/location.h"
#include "kv/base/utf8.h"

namespace decree::objects {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";

std::size_t LeadingDigits(std::string_view text) {
  return std::min(text.find_first_not_of(kDecimalDigits), text.size());
}

// Whether the colon between these two is that of a time such as "T10:30". The digits at the end of
// an IP address are no hour.
bool IsTimeOfDay(std::string_view before, std::string_view after) {
  const std::size_t hour = before.find_last_not_of(kDecimalDigits) + 1;
  const bool has_hour = hour < before.size() && (hour == 0 || before[hour - 1] != '.');
  return has_hour && LeadingDigits(after) == 2;
}

}  // namespace

TargetKind ClassifyTarget(std::string_view target) {
  if (target == "-") return TargetKind::kRemote;
  const std::size_t colon = target.find_first_of(":/");
  if (colon == target.npos || target[colon] == '/') return TargetKind::kDirectory;
  const std::string_view before = target.substr(0, colon);
  const std::string_view after = target.substr(colon + 1);
  const std::locale& ascii = std::locale::classic();
  if (boost::iequals(before, "s3", ascii) || boost::iequals(before, "file", ascii)) {
    return TargetKind::kLocation;
  }
  if (target.starts_with('[') && target.find("]:") < target.find('/')) return TargetKind::kRemote;
  if (IsTimeOfDay(before, after)) return TargetKind::kDirectory;
  if (after.empty() || after.starts_with('~') || before.find('@') != before.npos) {
    return TargetKind::kRemote;
  }
  if (LeadingDigits(after) > 0) {  // a date, unless a path follows as in "host:9000/bucket"
    const bool has_path = after.find('/') < after.find_last_not_of('/');
    return has_path ? TargetKind::kRemote : TargetKind::kDirectory;
  }
  return after.find('/') == after.npos ? TargetKind::kAmbiguous : TargetKind::kRemote;
}

Error RefuseRemoteTarget(std::string_view target) {
  // A URL can hold a password before an '@', and a token anywhere after its scheme.
  const std::size_t scheme_end = target.find("://");
  std::string shown(target);
  if (scheme_end != target.npos || target.find_first_of("@?=") != target.npos) {
    const std::size_t colon = target.find(':');
    shown = std::string(target.substr(0, colon)) + (colon == scheme_end ? "://..." : ":...");
  }
  const char* const problem = target == "-" ? "a backup cannot use standard input or output"
                                            : "this kind of remote target is not supported";
  return {Errc::kInvalidArgument,
          "'" + ToUtf8(shown) + "': " + problem +
              ". Use s3://BUCKET/PATH, file:///PATH or a directory. For a local directory of "
              "this name, write ./ before it"};
}

}  // namespace decree::objects
