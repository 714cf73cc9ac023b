// The request target taken apart: path, query, percent escapes, durations, entity tags. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "decree/result.h"
#include "kv/api/command.h"
#include "kv/base/time.h"

namespace decree::net {

struct Target {
  std::string_view path;                                   // still encoded
  std::vector<std::pair<std::string, std::string>> query;  // decoded, in order; '+' is a space
  std::string_view raw_query;                              // as it came
};
// Takes "/a/b?x=y" and "http://host/a/b?x=y" apart; the views point into `text`.
Result<Target> ParseTarget(std::string_view text);
// Path and query again, in origin form, without the parameters of that name.
std::string WithoutParameter(const Target& target, std::string_view name);

// "500ms", "1.5s", "5m", "1h30m", "7d": from a millisecond to 100 years.
std::optional<Duration> ParseDuration(std::string_view text);

// The key in "/v1/kv/{key}", which is the rest of the path, taken literally: "a/../b" is not "b".
// kInvalidArgument or kTooLarge say what is wrong with it.
Result<std::string> ParseKey(std::string_view encoded);

// What If-Match and If-None-Match ask of a write. A tag that no version can have (weak, or no
// number) becomes a version that never is: the log decides, and answers 412 with the current one.
// Of a list of tags it returns the lowest version; see NextListedVersion.
Result<Condition> ParseCondition(const std::optional<std::string>& if_match,
                                 const std::optional<std::string>& if_none_match);
// Whether If-Match has several tags.
bool IsTagList(std::string_view tags);
// Whether a list of tags names the version; compared weakly, as GET does. `*` names every one.
bool NamesVersion(std::string_view tags, std::uint64_t version, bool weak_too = true);

}  // namespace decree::net
