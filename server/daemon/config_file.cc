#include "server/daemon/config_file.h"

#include <toml++/toml.h>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string_view>
#include <utility>

#include "kv/text/whole_text.h"
#include "server/daemon/unknown_names.h"

namespace decree {
namespace {

constexpr std::size_t kMaxKeyDots = 64;

Error ConfigError(const std::string& where, const std::string& problem) {
  return {Errc::kInvalidArgument, where + ": " + problem};
}

// The offset of the last quote of the string that starts at `at`.
std::size_t StringEnd(std::string_view content, std::size_t at) {
  const char quote = content[at];
  const std::string triple(3, quote);
  const bool multiline = content.substr(at).starts_with(triple);
  for (at += multiline ? 3 : 1; at < content.size(); ++at) {
    if (quote == '"' && content[at] == '\\') {
      ++at;
    } else if (!multiline && content[at] == quote) {
      return at;
    } else if (multiline && content.substr(at).starts_with(triple)) {
      return std::min(content.find_first_not_of(quote, at), content.size()) - 1;
    }
  }
  return content.size();
}

// toml++ limits the nesting of values but recurses once per part of a dotted key, which can
// overflow the stack. No setting has a dot outside a string.
Status CheckKeyDepth(std::string_view content, const std::string& path) {
  std::size_t dots = 0;
  for (std::size_t at = 0; at < content.size(); ++at) {
    if (content[at] == '#') {
      at = std::min(content.find('\n', at), content.size());
    } else if (content[at] == '"' || content[at] == '\'') {
      at = StringEnd(content, at);
    } else if (content[at] == '.' && ++dots > kMaxKeyDots) {
      return ConfigError(path + ":" + std::to_string(text::LineAt(content, at)),
                         "keys are nested too deeply; a setting's name has no dots");
    }
  }
  return {};
}

std::string PlaceOf(const std::string& path, const toml::node& node) {
  return path + ":" + std::to_string(node.source().begin.line);
}

// data = "DIR"
std::string QuotedExample(const Setting& setting) {
  const std::string_view placeholder = setting.placeholder;
  const std::string fallback = DefaultText(setting);
  const std::string_view value = placeholder == "SIZE"     ? "512MiB"
                                 : placeholder == "N|auto" ? "auto"
                                 : !fallback.empty()       ? std::string_view(fallback)
                                                           : placeholder;
  return std::string(setting.name) + " = \"" + std::string(value) + '"';
}

bool IsToml(std::string_view line) {
  try {
    return !toml::parse(line).empty();
  } catch (const toml::parse_error&) {
    return false;
  }
}

// The setting whose text stands in line `number` without quotes, or null. toml++ calls such a value
// a bad number, a bad date or a bad boolean, depending on its first character.
const Setting* UnquotedSetting(const std::string& content, std::size_t number) {
  std::istringstream lines(content);
  std::string line;
  for (std::size_t i = 0; i < number; ++i) std::getline(lines, line);
  line = line.substr(0, line.find_first_of("#\r"));
  const std::size_t equals = line.find('=');
  if (equals == std::string::npos || line.find_first_of("\"'") != std::string::npos) return nullptr;
  const std::vector<std::string> key = SplitList(line.substr(0, equals));  // trims it
  const Setting* setting = key.size() == 1 ? FindSetting(AllSettings(), key.front()) : nullptr;
  if (setting == nullptr || IsToml(line)) return nullptr;
  const bool text =
      setting->field.kind == SettingKind::kText || setting->field.kind == SettingKind::kList;
  const bool automatic = std::string_view(setting->placeholder) == "N|auto" &&
                         line.find("auto", equals) != std::string::npos;
  return text || automatic ? setting : nullptr;
}

Result<std::string> ScalarText(const Setting& setting, const toml::node& node,
                               const std::string& path) {
  const bool size = std::string_view(setting.placeholder) == "SIZE";
  if ((size || setting.field.kind == SettingKind::kNumber) && node.is_integer()) {
    return std::to_string(node.as_integer()->get());
  }
  if (setting.field.kind == SettingKind::kSwitch && node.is_boolean()) {
    return std::string(node.as_boolean()->get() ? "true" : "false");
  }
  if (std::string_view(setting.placeholder) == "on|off" && node.is_boolean()) {
    return std::string(node.as_boolean()->get() ? "on" : "off");
  }
  if (std::string_view(setting.placeholder) == "N|auto" && node.value<std::string>() == "auto") {
    return std::string("auto");
  }
  const bool wants_text =
      setting.field.kind == SettingKind::kText || setting.field.kind == SettingKind::kList;
  if (wants_text && node.is_string()) return node.as_string()->get();
  const std::string wanted = size ? "a size such as \"512MiB\", or a whole number of bytes"
                             : setting.field.kind == SettingKind::kNumber ? "a number"
                             : setting.field.kind == SettingKind::kSwitch
                                 ? "true or false"
                                 : "a string in quotes, as in " + QuotedExample(setting);
  return ConfigError(PlaceOf(path, node), std::string("'") + setting.name + "' must be " + wanted);
}

Result<std::vector<std::string>> SettingValues(const Setting& setting, const toml::node& node,
                                               const std::string& path) {
  std::vector<std::string> values;
  if (setting.field.kind != SettingKind::kList || !node.is_array()) {
    auto value = ScalarText(setting, node, path);
    if (!value) return value.error();
    if (setting.field.kind == SettingKind::kList) return SplitList(*value);
    values.push_back(std::move(*value));
    return values;
  }
  for (const toml::node& element : *node.as_array()) {
    auto value = ScalarText(setting, element, path);
    if (!value) return value.error();
    values.push_back(std::move(*value));
  }
  return values;
}

Result<ConfigFile> ToConfigFile(const toml::table& table, const std::string& path) {
  ConfigFile file;
  for (const auto& [key, node] : table) {
    const std::string where = PlaceOf(path, node);
    std::string name(key.str());
    const Setting* setting = FindSetting(AllSettings(), name);
    if (setting == nullptr) {
      std::replace_if(
          name.begin(), name.end(), [](unsigned char c) { return c < 0x20 || c == 0x7f; }, '?');
      return ConfigError(where, "unknown key '" + name + "'" + HintForKey(name));
    }
    auto values = SettingValues(*setting, node, path);
    if (!values) return values.error();
    if (name == "data" && node.is_string() && values->size() > 1) {
      file.warnings.push_back(where + ": 'data' is split at its commas into " +
                              std::to_string(values->size()) +
                              " directories; use an array to list directories or to keep a comma");
    }
    if (!file.values.insert_or_assign(setting->name, std::move(*values)).second) {
      file.warnings.push_back(where + ": '" + setting->name + "' is given in two spellings");
    }
  }
  return file;
}

}  // namespace

Result<ConfigFile> ReadConfigFile(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  const auto content = text::ReadText(in, kMaxConfigFileBytes);
  if (!content) return ConfigError(path, content.error().detail());
  if (const Status flat = CheckKeyDepth(*content, path); !flat) return flat.error();
  try {
    return ToConfigFile(toml::parse(std::string_view(*content), std::string_view(path)), path);
  } catch (const toml::parse_error& error) {
    const auto line = error.source().begin.line;
    std::string problem(error.description());
    if (const Setting* setting = UnquotedSetting(*content, line)) {
      problem = std::string("put the value of '") + setting->name + "' in quotes, as in " +
                QuotedExample(*setting);
    }
    return ConfigError(line > 0 ? path + ":" + std::to_string(line) : path, problem);
  }
}

}  // namespace decree
