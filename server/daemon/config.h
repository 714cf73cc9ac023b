// What decreed is told, and by whom: flag > environment (DECREE_LISTEN...) > file > default.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "decree/result.h"
#include "kv/base/log_sink.h"
#include "server/net/server.h"

namespace decree {

enum class LogFormat { kLogfmt, kJson };

struct DaemonConfig {
  net::ServerOptions server;  // without its callbacks
  // Settings that were given and matter to a new cluster only: "shards 32 (flag)".
  std::vector<std::string> for_new_cluster;
  std::vector<std::string> warnings;  // about settings that are valid but suspicious
  std::string ports_file;
  std::string config_file;  // empty: none
  LogLevel log_level = LogLevel::kInfo;
  std::string log_level_source;  // as in SettingValue
  LogFormat log_format = LogFormat::kLogfmt;
  std::string recover;  // shards, instead of running (recover.h)
  std::string lost;     // nodes
  std::string left;     // nodes
  std::string surveys;  // a folder
  bool accept_loss = false;
};

// One setting as it came out, for --print-config.
struct SettingValue {
  std::vector<std::string> values;  // one, but for data and join
  std::string source;               // "flag", "environment DECREE_X", "file PATH", "default"
};
using Settings = std::map<std::string, SettingValue>;

// What the command line came to: a configuration to run with, or a text to print and an exit code
// (--version, --help, --print-config, --check-config: 0; usage: 2).
struct ConfigOutcome {
  bool run = false;
  DaemonConfig config;  // without `run`, only its warnings, which are for stderr
  int exit_code = 0;
  std::string text;  // for stdout when exit_code is 0, else for stderr
};

// Null: not set.
using Environment = std::function<const char*(const char*)>;
// `variables` are the names of all environment variables, to warn of those that are mistyped.
ConfigOutcome LoadConfig(const std::vector<std::string>& arguments, const Environment& environment,
                         const std::vector<std::string>& variables = {});

}  // namespace decree
