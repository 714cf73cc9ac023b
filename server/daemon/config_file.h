// Reads the TOML file of `decreed --config`.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "decree/result.h"
#include "server/daemon/settings.h"

namespace decree {

inline constexpr std::size_t kMaxConfigFileBytes = std::size_t{1} << 20;

struct ConfigFile {
  RawValues values;
  std::vector<std::string> warnings;
};

// Errors and warnings start with "PATH:LINE: ", or with "PATH: ".
Result<ConfigFile> ReadConfigFile(const std::string& path);

}  // namespace decree
