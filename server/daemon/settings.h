// The settings of decreed, and where their values come from.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "server/daemon/config.h"
#include "server/net/node_settings.h"

namespace decree {

// Those of the node, and then those of the process, which have no parser.
std::span<const Setting> AllSettings();
std::string DefaultText(const Setting& setting);  // empty: unset

// The values of the environment and of a TOML file, by name of the setting.
using RawValues = std::map<std::string, std::vector<std::string>>;
RawValues FromEnvironment(const Environment& environment);
std::string EnvironmentName(const std::string& setting);  // "DECREE_ADVERTISE_HTTP"

std::string PrintSettings(const Settings& settings);

}  // namespace decree
