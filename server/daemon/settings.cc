#include "server/daemon/settings.h"

#include <toml++/toml.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <sstream>
#include <utility>

#include "client/backup/objects/location.h"
#include "kv/base/check.h"

namespace decree {
namespace {

// A string of TOML.
std::string Quoted(const std::string& text) {
  std::ostringstream quoted;
  quoted << toml::toml_formatter(toml::value(text), toml::format_flags::allow_unicode_strings);
  return quoted.str();
}

// "a,b" where that comes to the same list again, else an array.
std::string ShownList(const std::vector<std::string>& items) {
  std::string joined;
  std::string array;
  for (const std::string& item : items) {
    joined += (joined.empty() ? "" : ",") + item;
    array += (array.empty() ? "" : ", ") + Quoted(item);
  }
  return SplitList(joined) == items ? Quoted(joined) : '[' + array + ']';
}

// As TOML has it: numbers without zeros in front, and what is no number or switch in quotes.
std::string Shown(const Setting& setting, const std::vector<std::string>& values) {
  if (setting.field.kind == SettingKind::kList) return ShownList(values);
  const std::string& text = values.front();
  // A valid location has no place for a secret, but an invalid one may hold it anywhere.
  const bool is_url = std::string_view(setting.placeholder) == "URL" && !text.empty();
  if (is_url && !objects::Location::Parse(text)) return "\"(invalid, so not shown)\"";
  if (setting.field.kind == SettingKind::kText) return Quoted(text);
  if (setting.field.kind == SettingKind::kSwitch) {
    const std::optional<bool> on = ParseSwitch(text);
    if (!on) return Quoted(text);
    return *on ? "true" : "false";
  }
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool whole = error == std::errc() && end == text.data() + text.size();
  return whole ? std::to_string(number) : Quoted(text);
}

// A comment ends with its line.
std::string OneLine(std::string text) {
  std::replace_if(
      text.begin(), text.end(), [](unsigned char c) { return c < 0x20 || c == 0x7f; }, '?');
  return text;
}

// These concern the process instead of the node, so ToConfig reads them itself.
constexpr SettingField kOfProcess = {SettingKind::kText, nullptr, nullptr};
constexpr Setting kProcessSettings[] = {
    {"ports-file", kOfProcess, "FILE", "Network",
     "Write the ports and node ID to this JSON file once the node is listening and registered."},
    {"log-level", kOfProcess, "LEVEL", "Logging", "Log level: debug, info, warn or error."},
    {"log-format", kOfProcess, "FORMAT", "Logging", "Log format: logfmt or json."},
};

// The other defaults are those of NodeOptions.
constexpr std::pair<std::string_view, std::string_view> kOwnDefaults[] = {
    {"listen", "127.0.0.1:4740"}, {"http", "127.0.0.1:4780"}, {"memory", "auto"},
    {"join-timeout", "0s"},       {"ports-file", ""},         {"log-level", "info"},
    {"log-format", "logfmt"}};

}  // namespace

std::span<const Setting> AllSettings() {
  static const auto* const all = [] {
    auto* const settings = new std::vector(NodeSettings().begin(), NodeSettings().end());
    settings->insert(settings->end(), std::begin(kProcessSettings), std::end(kProcessSettings));
    return settings;
  }();
  return *all;
}

std::string DefaultText(const Setting& setting) {
  for (const auto& [name, text] : kOwnDefaults) {
    if (name == setting.name) return std::string(text);
  }
  DECREE_CHECK(setting.field.format != nullptr);
  return setting.field.format(NodeOptions());
}

std::string EnvironmentName(const std::string& setting) {
  std::string name = "DECREE_" + setting;
  for (char& c : name) c = c == '-' ? '_' : static_cast<char>(std::toupper(c));
  return name;
}

RawValues FromEnvironment(const Environment& environment) {
  RawValues values;
  for (const Setting& setting : AllSettings()) {
    const char* text = environment(EnvironmentName(setting.name).c_str());
    if (text == nullptr) continue;
    values[setting.name] = setting.field.kind == SettingKind::kList
                               ? SplitList(text)
                               : std::vector<std::string>{std::string(text)};
  }
  return values;
}

std::string PrintSettings(const Settings& settings) {
  std::string text;
  for (const Setting& setting : AllSettings()) {
    const SettingValue& value = settings.at(setting.name);
    text += std::string(setting.name) + " = " + Shown(setting, value.values) + "  # " +
            OneLine(value.source) + "\n";
  }
  return text;
}

}  // namespace decree
