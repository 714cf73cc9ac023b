// The settings of a node: one table of the fields of NodeOptions as text. It serves the flags, the
// environment and the TOML file of decreed, and decree_open. docs/configuration.md lists the rows.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "decree/node_options.h"

namespace decree {

// How a command line and TOML write a value. A list is parsed once for each item.
enum class SettingKind : std::uint8_t { kText, kList, kNumber, kSwitch };

// What a refused value should have been, such as "true or false". Empty: it was accepted.
using ExpectedValue = std::string;

struct SettingField {
  SettingKind kind;
  // Checks only the syntax. net::CheckOptions judges the ranges, because C++ programs need it too.
  ExpectedValue (*parse)(std::string_view text, NodeOptions& options);
  std::string (*format)(const NodeOptions& options);  // as `parse` reads it; empty: unset
};

struct Setting {
  const char* name;  // as the flag, without its dashes
  SettingField field;
  const char* placeholder;
  const char* group;  // the heading in --help
  const char* help;
};

std::span<const Setting> NodeSettings();

// An underscore in `name` stands for a dash. Null if there is none.
const Setting* FindSetting(std::span<const Setting> settings, std::string name);

// true, on or 1; false, off or 0.
std::optional<bool> ParseSwitch(std::string_view text);

// "a,b" as a list of two; spaces around commas do not count.
std::vector<std::string> SplitList(std::string_view text);

}  // namespace decree
