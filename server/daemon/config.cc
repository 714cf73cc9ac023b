#include "server/daemon/config.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <utility>

#include "kv/base/c_locale.h"
#include "kv/base/utf8.h"
#include "server/daemon/check_files.h"
#include "server/daemon/config_file.h"
#include "server/daemon/daemon_log.h"
#include "server/daemon/settings.h"
#include "server/daemon/unknown_names.h"

namespace decree {
namespace {

constexpr char kDefault[] = "default";  // the source of a value that nobody gave

constexpr char kHelpFooter[] = R"(Examples:
  # Start a single node.
  decreed --data ./n1

  # Add a second node on the same machine.
  decreed --data ./n2 --listen 127.0.0.1:4741 --http 127.0.0.1:4781 \
    --join 127.0.0.1:4740

  # Show the effective configuration.
  decreed --config decreed.toml --print-config

Flags override environment variables (DECREE_LISTEN for --listen, and so on),
which override the --config file. Defaults are in brackets. See decreed(8).)";

// What the command line said.
struct Flags {
  RawValues values;
  std::string config_file;
  bool print_config = false;
  bool check_config = false;
  bool init = false;
  std::string recover;
  std::string lost;
  std::string left;
  std::string surveys;
  bool accept_loss = false;
};

ConfigOutcome Stop(int exit_code, std::string_view text) {
  ConfigOutcome outcome;
  outcome.exit_code = exit_code;
  outcome.text = EscapeControls(text);
  return outcome;
}

ConfigOutcome Usage(const std::string& detail) { return Stop(2, "decreed: " + detail + "\n"); }

std::string ShownDefault(const Setting& setting) {
  const std::string text = DefaultText(setting);
  if (text.empty() || setting.field.kind == SettingKind::kSwitch) return {};
  return " [" + text + "]";
}

// CLI11 2.1 indents the lines of a description but does not wrap them.
std::string WrapHelp(std::string text) {
  constexpr std::size_t kWidth = 50;  // descriptions start at column 30 of 80
  for (std::size_t line = 0; text.size() - line > kWidth;) {
    const std::size_t space = text.rfind(' ', line + kWidth);
    if (space == std::string::npos || space < line) break;
    text[space] = '\n';
    line = space + 1;
  }
  return text;
}

void AddRecoveryFlags(CLI::App& app, Flags& flags) {
  const std::string group = "Unsafe recovery (after permanent loss of a quorum or of files)";
  const auto add = [&](const char* flag, std::string& value, const char* placeholder,
                       const char* help) {
    return app.add_option(flag, value, WrapHelp(help))->type_name(placeholder)->group(group);
  };
  auto* recover = add("--recover", flags.recover, "all|SHARD,...",
                      "Recover these shards on a stopped node by dropping their lost voters, or on "
                      "a single node by giving up their damaged files. A dry run unless "
                      "--accept-loss is given.");
  add("--lost", flags.lost, "NODE,...", "IDs of the permanently lost nodes.")->needs(recover);
  add("--left", flags.left, "NODE,...", "IDs of all surviving nodes, including this one.")
      ->needs(recover);
  add("--surveys", flags.surveys, "DIR",
      "Directory in which the surviving nodes exchange replica reports.")
      ->needs(recover);
  app.add_flag("--accept-loss", flags.accept_loss,
               WrapHelp("Perform the recovery. Acknowledged writes may be lost."))
      ->group(group)
      ->needs(recover);
}

void AddFlags(CLI::App& app, Flags& flags, std::map<std::string, bool>& switches) {
  for (const Setting& setting : AllSettings()) {
    const std::string flag = std::string("--") + setting.name;
    const std::string help = WrapHelp(setting.help + ShownDefault(setting));
    if (setting.field.kind == SettingKind::kSwitch) {
      app.add_flag(flag, switches[setting.name], help)->group(setting.group);
      continue;
    }
    auto* option = app.add_option(flag, flags.values[setting.name], help);
    option->type_name(setting.placeholder)->allow_extra_args(false)->group(setting.group);
    if (setting.field.kind != SettingKind::kList) option->expected(1);
    if (std::string_view(setting.placeholder).ends_with(",...")) option->delimiter(',');
  }
  app.add_option("--config", flags.config_file, "TOML file with setting names as keys.")
      ->type_name("FILE.toml");
  app.add_flag("--print-config", flags.print_config,
               "Print each setting and its source, then exit.");
  app.add_flag("--check-config", flags.check_config,
               "Check the settings and their files, then exit: 0 if valid, else 2.");
  AddRecoveryFlags(app, flags);
  // It is no setting: in a file or a variable, it would outlast the data that it has created.
  app.add_flag("--init", flags.init,
               WrapHelp("Create a new cluster of one node in empty directories, then exit. Needed "
                        "once for an address other than loopback, unless --join or "
                        "--bootstrap-expect is given."))
      ->group("Cluster")
      ->excludes("--recover", "--print-config", "--check-config");
  app.set_version_flag("--version", "decreed " DECREE_VERSION);
}

ConfigOutcome RefuseExtras(const CLI::App& app) {
  std::vector<std::string> names;
  for (const CLI::Option* option : app.get_options()) {
    names.insert(names.end(), option->get_lnames().begin(), option->get_lnames().end());
  }
  return Usage(UnexpectedWord(app.remaining().front(), names) +
               "\nRun with --help for more information.");
}

// An unset shell variable must not turn a feature off, or found a cluster instead of joining one.
bool IsBlankValue(std::string_view text) { return text.find_first_not_of(" \t,") == text.npos; }

ConfigOutcome RefuseEmpty(const std::string& name) {
  return Usage(name + " is empty; give it a value, or omit it");
}

// decreed has no positional arguments, so a blank one is the value of the flag before it.
std::optional<ConfigOutcome> RefuseEmptyFlags(const std::vector<std::string>& arguments) {
  std::string flag;
  for (const std::string& argument : arguments) {
    if (flag.starts_with("--") && IsBlankValue(argument)) return RefuseEmpty(flag);
    flag = argument.substr(0, argument.find('='));
    if (flag.starts_with("--") && flag != argument) {
      if (IsBlankValue(argument.substr(flag.size() + 1))) return RefuseEmpty(flag);
      flag.clear();
    }
  }
  return std::nullopt;
}

// A file may have empty values, because --print-config writes them.
std::optional<ConfigOutcome> RefuseEmptyVariables(const Flags& flags,
                                                  const Environment& environment) {
  std::vector<std::string> names;
  if (flags.config_file.empty()) names.emplace_back("DECREE_CONFIG");
  for (const Setting& setting : AllSettings()) {
    if (!flags.values.contains(setting.name)) names.push_back(EnvironmentName(setting.name));
  }
  for (const std::string& name : names) {
    const char* const value = environment(name.c_str());
    if (value != nullptr && IsBlankValue(value)) return RefuseEmpty(name);
  }
  return std::nullopt;
}

// Nullopt: parsed. Else help, version or a usage error, as CLI11 words it.
std::optional<ConfigOutcome> ParseFlags(std::vector<std::string> arguments, Flags* flags) {
  CLI::App app{"Run one node of a Decree cluster.", "decreed"};
  app.footer(kHelpFooter);
  std::map<std::string, bool> switches;
  AddFlags(app, *flags, switches);
  std::reverse(arguments.begin(), arguments.end());  // as CLI11 takes a vector
  try {
    app.parse(std::move(arguments));
  } catch (const CLI::ParseError& error) {
    const bool extras = dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr;
    if (extras && !app.remaining().empty()) return RefuseExtras(app);
    std::ostringstream out, err;
    const bool wanted = app.exit(error, out, err) == 0;
    return wanted ? Stop(0, out.str()) : Stop(2, "decreed: " + WithoutUrls(err.str()));
  }
  for (const Setting& setting : AllSettings()) {
    const bool given = app.count(std::string("--") + setting.name) > 0;
    if (!given) {
      flags->values.erase(setting.name);
    } else if (setting.field.kind == SettingKind::kSwitch) {
      flags->values[setting.name] = {switches[setting.name] ? "true" : "false"};
    }
  }
  return std::nullopt;
}

Settings Merge(const RawValues& flags, const RawValues& environment, const RawValues& file,
               const std::string& file_path) {
  Settings settings;
  for (const Setting& setting : AllSettings()) {
    SettingValue& value = settings[setting.name];
    const auto take = [&](const RawValues& from, const std::string& source) {
      const auto found = from.find(setting.name);
      if (found == from.end()) return false;
      value = {found->second, source};
      return true;
    };
    if (take(flags, "flag") || take(environment, "environment " + EnvironmentName(setting.name)) ||
        take(file, "file " + file_path)) {
      continue;
    }
    value.source = kDefault;
    if (setting.field.kind != SettingKind::kList) value.values = {DefaultText(setting)};
  }
  return settings;
}

const std::string& Text(const Settings& settings, const char* name) {
  static const std::string kEmpty;
  const auto& values = settings.at(name).values;
  return values.empty() ? kEmpty : values.front();
}

Error Wrong(const Settings& settings, const char* name, const std::string& text,
            const ExpectedValue& expected) {
  return {Errc::kInvalidArgument, std::string(name) + " (" + settings.at(name).source + "): '" +
                                      WithoutUrls(text) + "' is not " + expected};
}

Status SetNodeOptions(const Settings& settings, NodeOptions& options) {
  for (const Setting& setting : NodeSettings()) {
    for (const std::string& text : settings.at(setting.name).values) {
      const ExpectedValue expected = setting.field.parse(text, options);
      if (!expected.empty()) return Wrong(settings, setting.name, text, expected);
    }
  }
  return {};
}

Status SetLog(const Settings& settings, DaemonConfig* config) {
  static const std::map<std::string, LogLevel> kLevels = {{"debug", LogLevel::kDebug},
                                                          {"info", LogLevel::kInfo},
                                                          {"warn", LogLevel::kWarn},
                                                          {"error", LogLevel::kError}};
  const auto level = kLevels.find(AsciiLower(Text(settings, "log-level")));
  if (level == kLevels.end()) {
    return Wrong(settings, "log-level", Text(settings, "log-level"), "debug, info, warn or error");
  }
  config->log_level = level->second;
  config->log_level_source = settings.at("log-level").source;
  const std::string format = AsciiLower(Text(settings, "log-format"));
  if (format != "logfmt" && format != "json")
    return Wrong(settings, "log-format", Text(settings, "log-format"), "logfmt or json");
  config->log_format = format == "json" ? LogFormat::kJson : LogFormat::kLogfmt;
  return {};
}

// Values that release 0.1.0 accepted and that keep their meaning, though it is rarely intended.
void WarnAboutValues(const Settings& settings, std::vector<std::string>& warnings) {
  const auto warn = [&](const char* name, const char* problem) {
    warnings.push_back(std::string(name) + " (" + settings.at(name).source + ") " + problem);
  };
  for (const char* name : {"data", "tls-cert", "tls-key", "tls-ca", "auth-file", "ports-file"}) {
    const std::vector<std::string>& paths = settings.at(name).values;
    if (std::ranges::any_of(paths, [](const std::string& path) { return path.starts_with('~'); })) {
      warn(name, "starts with ~, which is not expanded to a home directory; use an absolute path");
    }
  }
  for (const char* name : {"name", "zone"}) {
    const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
    if (std::ranges::any_of(Text(settings, name), is_control)) {
      warn(name, "contains a control character");
    }
  }
}

Result<DaemonConfig> ToConfig(const Settings& settings) {
  DaemonConfig config;
  net::ServerOptions& server = config.server;
  if (const Status parsed = SetNodeOptions(settings, server); !parsed) return parsed.error();
  if (server.dirs.empty()) return Error(Errc::kInvalidArgument, "--data DIR is required");
  if (const Status parsed = SetLog(settings, &config); !parsed) return parsed.error();
  server.settings = PrintSettings(settings);
  config.ports_file = Text(settings, "ports-file");
  for (const char* name : {"shards", "replicas", "format-level"}) {
    const std::string& source = settings.at(name).source;
    if (source == kDefault) continue;
    config.for_new_cluster.push_back(std::string(name) + " " + Text(settings, name) + " (" +
                                     source + ")");
  }
  const Status sensible = net::CheckOptions(server);
  if (!sensible) return sensible.error();
  return config;
}

ConfigOutcome LoadSettings(Flags flags, const Environment& environment) {
  if (flags.config_file.empty()) {
    if (const char* path = environment("DECREE_CONFIG")) flags.config_file = path;
  }
  Result<ConfigFile> file = ConfigFile{};
  if (!flags.config_file.empty()) file = ReadConfigFile(flags.config_file);
  if (!file) return Usage(file.error().detail());
  const Settings settings =
      Merge(flags.values, FromEnvironment(environment), file->values, flags.config_file);
  for (const auto& [name, setting] : settings) {
    if (flags.print_config && !std::ranges::all_of(setting.values, IsUtf8)) {
      return Usage("--print-config: TOML cannot hold the value of " + name +
                   ", which is not UTF-8");
    }
  }
  if (flags.print_config && !flags.check_config) return Stop(0, PrintSettings(settings));
  auto config = ToConfig(settings);
  if (!config) return Usage(config.error().detail());
  config->warnings = std::move(file->warnings);
  WarnAboutValues(settings, config->warnings);
  if (flags.check_config) {
    const Status files = CheckNamedFiles(config->server, config->warnings);
    if (!files) return Usage(files.error().detail());
    // As comments, so that the output of --print-config remains TOML.
    const std::string mark = flags.print_config ? "# " : "";
    std::string report = flags.print_config ? PrintSettings(settings) : "";
    for (const std::string& warning : config->warnings)
      report += mark + "warning: " + warning + "\n";
    return Stop(0, report + mark + "the configuration is valid\n");
  }
  ConfigOutcome outcome;
  outcome.run = true;
  outcome.config = std::move(*config);
  outcome.config.server.init = flags.init;
  outcome.config.config_file = flags.config_file;
  outcome.config.recover = flags.recover;
  outcome.config.lost = flags.lost;
  outcome.config.left = flags.left;
  outcome.config.surveys = flags.surveys;
  outcome.config.accept_loss = flags.accept_loss;
  return outcome;
}

}  // namespace

ConfigOutcome LoadConfig(const std::vector<std::string>& arguments, const Environment& environment,
                         const std::vector<std::string>& variables) {
  Flags flags;
  if (auto stop = RefuseEmptyFlags(arguments)) return std::move(*stop);
  if (auto stop = ParseFlags(arguments, &flags)) return std::move(*stop);
  if (auto stop = RefuseEmptyVariables(flags, environment)) return std::move(*stop);
  ConfigOutcome outcome = LoadSettings(std::move(flags), environment);
  for (std::string& warning : WarnOfUnknownVariables(variables)) {
    outcome.config.warnings.push_back(std::move(warning));
  }
  return outcome;
}

}  // namespace decree
