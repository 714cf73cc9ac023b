#include "server/daemon/config.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "kv/base/c_locale.h"
#include "kv/base/duration_text.h"
#include "server/daemon/check_files.h"
#include "server/daemon/config_file.h"
#include "server/daemon/daemon_log.h"
#include "server/daemon/memory_limit.h"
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
  if (*setting.fallback == '\0' || setting.kind == SettingKind::kSwitch) return {};
  return std::string(" [") + setting.fallback + "]";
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
    if (setting.kind == SettingKind::kSwitch) {
      app.add_flag(flag, switches[setting.name], help)->group(setting.group);
      continue;
    }
    auto* option = app.add_option(flag, flags.values[setting.name], help);
    option->type_name(setting.placeholder)->allow_extra_args(false)->group(setting.group);
    if (setting.kind != SettingKind::kList) option->expected(1);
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
    } else if (setting.kind == SettingKind::kSwitch) {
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
    if (setting.kind != SettingKind::kList) value.values = {setting.fallback};
  }
  return settings;
}

const std::string& Text(const Settings& settings, const char* name) {
  static const std::string kEmpty;
  const auto& values = settings.at(name).values;
  return values.empty() ? kEmpty : values.front();
}

Error Wrong(const Settings& settings, const char* name, const std::string& wanted) {
  return {Errc::kInvalidArgument, std::string(name) + " (" + settings.at(name).source + "): '" +
                                      Text(settings, name) + "' is not " + wanted};
}

Status SetNumber(const Settings& settings, const char* name, std::uint32_t* number) {
  const std::string& text = Text(settings, name);
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *number);
  if (error != std::errc() || end != text.data() + text.size()) {
    return Wrong(settings, name, "a number");
  }
  return {};
}

Status SetShards(const Settings& settings, std::uint32_t* shards) {
  *shards = net::kAutoShards;
  return Text(settings, "shards") == "auto" ? Status() : SetNumber(settings, "shards", shards);
}

Status SetMillis(const Settings& settings, const char* name, Duration* duration) {
  std::uint32_t number = 0;
  const Status status = SetNumber(settings, name, &number);
  if (status) *duration = milliseconds(number);
  return status;
}

// The limits are those of net::CheckOptions.
Status SetDuration(const Settings& settings, const char* name, milliseconds* duration) {
  constexpr double kLargestMs = 1e18;  // fits the type
  const std::optional<double> ms = ParseMilliseconds(Text(settings, name));
  if (!ms) return Wrong(settings, name, "a duration such as 30s, 5m, 1h30m or 7d");
  *duration = milliseconds(std::llround(std::min(*ms, kLargestMs)));
  return {};
}

Status SetSwitch(const Settings& settings, const char* name, bool* flag) {
  const std::string& text = Text(settings, name);
  *flag = text == "true" || text == "1";
  if (!*flag && text != "false" && text != "0") return Wrong(settings, name, "true or false");
  return {};
}

Status SetOnOff(const Settings& settings, const char* name, bool* flag) {
  const std::string& text = Text(settings, name);
  *flag = text == "on";
  if (!*flag && text != "off") return Wrong(settings, name, "on or off");
  return {};
}

Status SetMemory(const Settings& settings, std::uint64_t* bytes) {
  const std::string& text = Text(settings, "memory");
  const std::optional<std::uint64_t> size =
      text == "auto" ? DefaultMemoryBudget(ReadSystemMemory()) : ParseByteSize(text);
  if (!size || *size < node::kMinMemoryBytes) {
    return Wrong(settings, "memory",
                 "auto or a size of at least " + std::to_string(node::kMinMemoryBytes >> 20) +
                     "MiB, such as 512MiB or 4GiB");
  }
  *bytes = *size;
  return {};
}

Status SetLog(const Settings& settings, DaemonConfig* config) {
  static const std::map<std::string, LogLevel> kLevels = {{"debug", LogLevel::kDebug},
                                                          {"info", LogLevel::kInfo},
                                                          {"warn", LogLevel::kWarn},
                                                          {"error", LogLevel::kError}};
  const auto level = kLevels.find(AsciiLower(Text(settings, "log-level")));
  if (level == kLevels.end()) {
    return Wrong(settings, "log-level", "debug, info, warn or error");
  }
  config->log_level = level->second;
  config->log_level_source = settings.at("log-level").source;
  const std::string format = AsciiLower(Text(settings, "log-format"));
  if (format != "logfmt" && format != "json")
    return Wrong(settings, "log-format", "logfmt or json");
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
  server.dirs = settings.at("data").values;
  if (server.dirs.empty()) return Error(Errc::kInvalidArgument, "--data DIR is required");
  server.listen = Text(settings, "listen");
  server.http = Text(settings, "http");
  if (const std::string& own = Text(settings, "admin-http"); !own.empty()) server.admin_http = own;
  server.advertise = Text(settings, "advertise");
  server.advertise_http = Text(settings, "advertise-http");
  server.allowed_hosts = settings.at("allowed-hosts").values;
  server.cors_origins = settings.at("cors-origins").values;
  server.join = settings.at("join").values;
  server.name = Text(settings, "name");
  server.zone = Text(settings, "zone");
  server.auth_file = Text(settings, "auth-file");
  server.tls = {Text(settings, "tls-cert"), Text(settings, "tls-key"), Text(settings, "tls-ca")};
  server.backup.to = Text(settings, "backup-to");
  server.settings = PrintSettings(settings);
  config.ports_file = Text(settings, "ports-file");
  std::uint32_t workers = 0;
  for (const Status& status :
       {SetSwitch(settings, "insecure", &server.insecure),
        SetSwitch(settings, "all-shards", &server.all_shards),
        SetOnOff(settings, "leases", &server.consensus.leases),
        SetMillis(settings, "heartbeat-ms", &server.consensus.heartbeat),
        SetMillis(settings, "election-min-ms", &server.consensus.election_min),
        SetMillis(settings, "election-max-ms", &server.consensus.election_max),
        SetMillis(settings, "lease-ms", &server.consensus.lease),
        SetNumber(settings, "lease-drift-ppm", &server.consensus.lease_drift_ppm),
        SetMillis(settings, "sleep-after-ms", &server.consensus.sleep_after),
        SetMillis(settings, "slow-request-ms", &server.slow_request),
        SetNumber(settings, "workers", &workers),
        SetShards(settings, &server.shards),
        SetNumber(settings, "compare-every-s", &server.compare_every_s),
        SetNumber(settings, "replicas", &server.replicas),
        SetNumber(settings, "bootstrap-expect", &server.bootstrap_expect),
        SetNumber(settings, "format-level", &server.format_level),
        SetDuration(settings, "backup-every", &server.backup.every),
        SetDuration(settings, "backup-keep-all", &server.backup.keep_all),
        SetDuration(settings, "backup-keep", &server.backup.keep),
        SetSwitch(settings, "restore-if-new", &server.backup.restore_if_new),
        SetMemory(settings, &server.memory_bytes),
        SetLog(settings, &config)}) {
    if (!status) return status.error();
  }
  server.workers = workers;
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
  if (auto stop = ParseFlags(arguments, &flags)) return std::move(*stop);
  ConfigOutcome outcome = LoadSettings(std::move(flags), environment);
  for (std::string& warning : WarnOfUnknownVariables(variables)) {
    outcome.config.warnings.push_back(std::move(warning));
  }
  return outcome;
}

}  // namespace decree
