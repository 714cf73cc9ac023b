#include "server/daemon/unknown_names.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "kv/base/c_locale.h"
#include "kv/base/suggest.h"
#include "server/daemon/settings.h"

namespace decree {
namespace {

// What other servers call a setting.
constexpr std::pair<std::string_view, std::string_view> kSettingSynonyms[] = {
    {"port", "listen"},     {"port", "http"},  {"host", "listen"},    {"host", "http"},
    {"bind", "listen"},     {"bind", "http"},  {"address", "listen"}, {"address", "http"},
    {"http-port", "http"},  {"dir", "data"},   {"data-dir", "data"},  {"datadir", "data"},
    {"path", "data"},       {"peers", "join"}, {"seeds", "join"},     {"threads", "workers"},
    {"backup", "backup-to"}};

std::vector<std::string> SettingNames() {
  std::vector<std::string> names;
  names.reserve(AllSettings().size());
  for (const Setting& setting : AllSettings()) names.emplace_back(setting.name);
  return names;
}

// `spell` writes a known name as the user would have to.
std::string HintForName(std::string name, const std::vector<std::string>& known,
                        std::string (*spell)(const std::string&)) {
  name = AsciiLower(std::move(name));
  std::ranges::replace(name, '_', '-');
  if (name == "init" && !std::ranges::contains(known, name)) {
    return "; run decreed once with the flag --init instead";
  }
  std::string meant;
  for (const auto& [synonym, setting] : kSettingSynonyms) {
    if (synonym == name) meant += (meant.empty() ? "" : " or ") + spell(std::string(setting));
  }
  if (meant.empty()) {
    const std::string nearest = NearestWord(name, known);
    if (nearest.empty()) return {};
    meant = spell(nearest);
  }
  return "; did you mean " + meant + "?";
}

// The first four are read by decreed or decree. Kubernetes sets the others for every service whose
// name begins with "decree".
bool IsExpectedVariable(const std::string& name) {
  return name == "DECREE_CONFIG" || name == "DECREE_ENDPOINTS" || name == "DECREE_TOKEN" ||
         name == "DECREE_TOKEN_FILE" || name.contains("_SERVICE_") || name.contains("_PORT_");
}

}  // namespace

std::string HintForKey(const std::string& key) {
  return HintForName(key, SettingNames(), [](const std::string& name) { return "'" + name + "'"; });
}

std::string WithoutUrls(const std::string& text) {
  const std::size_t scheme = text.find("://");
  if (scheme == std::string::npos) return text;
  const std::size_t line_end = std::min(text.find('\n', scheme), text.size());
  return text.substr(0, scheme) + "://..." + WithoutUrls(text.substr(line_end));
}

std::string UnexpectedWord(const std::string& word, const std::vector<std::string>& flags) {
  if (!word.starts_with('-')) {
    return "unexpected argument '" + WithoutUrls(word) +
           "'; every value follows a flag, as in --data DIR";
  }
  const std::string flag = word.substr(0, word.find('='));
  const std::string name = flag.substr(std::min(flag.find_first_not_of('-'), flag.size()));
  return "unknown option '" + flag + "'" +
         HintForName(name, flags, [](const std::string& known) { return "--" + known; });
}

std::vector<std::string> WarnOfUnknownVariables(const std::vector<std::string>& names) {
  constexpr std::string_view kPrefix = "DECREE_";
  const std::vector<std::string> settings = SettingNames();
  std::vector<std::string> warnings;
  for (const std::string& name : names) {
    const auto is_named = [&name](const std::string& one) { return EnvironmentName(one) == name; };
    if (!name.starts_with(kPrefix) || std::ranges::any_of(settings, is_named)) continue;
    // Kubernetes sets NAME_PORT beside NAME_SERVICE_HOST. Alone, it is more likely a mistake.
    const std::string service = name.substr(0, name.rfind("_PORT"));
    if (IsExpectedVariable(name) || std::ranges::count(names, service + "_SERVICE_HOST") > 0) {
      continue;
    }
    warnings.push_back("the environment variable " + name + " is not a setting and is ignored" +
                       HintForName(name.substr(kPrefix.size()), settings, EnvironmentName));
  }
  return warnings;
}

}  // namespace decree
