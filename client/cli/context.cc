#include "client/cli/context.h"

#include <iostream>

#include "client/cli/empty_values.h"
#include "client/cli/help.h"
#include "client/cli/usage_error.h"
#include "client/src/remote_backend.h"
#include "client/src/transport/keys.h"
#include "kv/base/byte_size.h"

namespace decree::cli {
namespace {

constexpr std::string_view kUriScheme = "decree://";
constexpr char kUnavailableStep[] =
    "run `decree status` to see whether a quorum of nodes is up; also check --endpoints "
    "(DECREE_ENDPOINTS) and --timeout";

std::string NextStep(const Error& error, bool has_credentials) {
  switch (error.code()) {
    case Errc::kUnavailable:
    case Errc::kDeadlineExceeded:
      return kUnavailableStep;
    case Errc::kOutcomeUnknown:
      return "the request may have been applied; check the current state before retrying";
    case Errc::kPreconditionFailed:
      if (error.present() == Version{}) return {};  // there is no value to read
      return "read the current value and version with `decree -o json get KEY`";
    case Errc::kUnauthorized:
      if (has_credentials) {
        return "check that the token (--token-file, DECREE_TOKEN) or certificate is valid and that "
               "its role and key prefix allow this request";
      }
      return "pass credentials with --token-file (or DECREE_TOKEN), or with --tls-cert and "
             "--tls-key";
    case Errc::kWrongCluster:
      return "check that all --endpoints belong to the same cluster";
    default:
      return {};
  }
}

}  // namespace

Result<std::chrono::milliseconds> DurationOf(const char* option, const std::string& text) {
  auto duration = ParseDuration(text);
  if (duration) return duration;
  return Error(duration.error().code(), std::string(option) + ": " + duration.error().detail());
}

CLI::Validator ByteSizeUnits() {
  return {[](std::string& text) {
            if (const auto bytes = ParseByteSize(text)) text = std::to_string(*bytes);
            return std::string();
          },
          ""};
}

Status Context::Prepare() {
  auto timeout = DurationOf("--timeout", timeout_text);
  if (!timeout) return timeout.error();
  timeout_ = *timeout;
  if (format_text.empty()) format_ = out_is_terminal ? Format::kTable : Format::kPlain;
  if (format_text == "table") format_ = Format::kTable;
  if (format_text == "plain") format_ = Format::kPlain;
  if (format_text == "json") format_ = Format::kJson;
  const auto options = ConnectOptions();
  if (!options) return options.error();
  if (!timeout_given && options->timeout != kDefaultTimeout) {  // from the URI
    timeout_ = options->timeout;
    timeout_given = true;
  }
  const auto keys = client::LoadKeys(*options);  // so that the client can be made later on
  if (!keys) return keys.error();
  return {};
}

Result<ClientOptions> Context::ConnectOptions() const {
  std::string list = endpoints;
  std::erase(list, ' ');
  if (list.starts_with("http://") || list.starts_with("https://")) {
    return Error(Errc::kInvalidArgument,
                 "--endpoints: '" + endpoints +
                     "' is an HTTP URL; give the address of decreed --listen, such as "
                     "127.0.0.1:4740, and not the HTTP port");
  }
  // The scheme is optional, and may be repeated for each endpoint.
  for (std::size_t at = 0; (at = list.find(kUriScheme)) != std::string::npos;) {
    list.erase(at, kUriScheme.size());
  }
  auto options = ParseClientUri(std::string(kUriScheme) + list);
  if (!options) return options;
  if (!tls_ca.empty()) options->tls_ca = tls_ca;
  if (!tls_cert.empty()) options->tls_cert = tls_cert;
  if (!tls_key.empty()) options->tls_key = tls_key;
  if (!token_file.empty()) options->token_file = token_file;
  if (options->token_file.empty()) options->token = token;
  if (insecure) options->insecure = true;
  return options;
}

Result<Client> Context::Connect(std::chrono::milliseconds timeout) const {
  auto options = ConnectOptions();
  if (!options) return options.error();
  if (timeout.count() <= 0) return Error(Errc::kInvalidArgument, "the timeout must be above zero");
  const auto backend = client::ConnectRemote(*options, client::Purpose::kCommand);
  if (!backend) return backend.error();
  return Client(*backend, timeout);
}

Client& Context::db() {
  if (!client_) client_.emplace(*Connect(timeout_));  // Prepare has checked the options
  return *client_;
}

std::string Context::ForOutput(std::string text) const {
  if (out_is_terminal || format_ == Format::kTable) return Printable(text);
  return text;
}

int Context::FailWith(int exit, const std::string& what, const std::string& next_step) {
  err << "error: " << Printable(what) << '\n';
  if (!next_step.empty()) err << "  next: " << Printable(next_step) << '\n';
  return exit;
}

void Context::Note(const std::string& text) {
  if (!shows_notes()) return;
  out.flush();
  err << "note: " << Printable(text) << '\n';
}

int Context::Fail(const Error& error) {
  const std::string what = error.ToString();
  // The failure of a child process ends with lines of its log.
  const std::size_t colon = error.code() == Errc::kIo ? what.find(":\n") : std::string::npos;
  if (colon != std::string::npos) {
    FailWith(kExitError, what.substr(0, colon + 1));
    err << PrintableLines(std::string_view(what).substr(colon + 2)) << '\n';
    return ExitOf(error.code());
  }
  const auto options = ConnectOptions();
  const bool has_credentials = options && !(options->token.empty() && options->token_file.empty() &&
                                            options->tls_cert.empty());
  return FailWith(ExitOf(error.code()), what, NextStep(error, has_credentials));
}

int Context::FailWith(const AdminReply& refusal) {
  const admin::Problem problem = bulk::ProblemOf(refusal);
  return FailWith(ExitOfStatus(refusal.status), CellText(problem.code) + ": " + problem.detail);
}

int Context::AdminDo(const char* method, const std::string& target, const json::value& body,
                     const std::string& done) {
  int exit = kExitOk;
  const auto answer = Admin(method, target, body, &exit);
  if (!answer) return exit;
  return ShowDone(answer->json, done, *answer);
}

int Context::ShowDone(const json::value& answer, const std::string& done,
                      const admin::Accepted& remarks) {
  if (json_wanted()) {
    out << JsonText(answer) << '\n';
  } else {
    out << Printable(done) << '\n';
    if (remarks.note) out << Printable(*remarks.note) << '\n';
  }
  if (remarks.warning) err << "warning: " << Printable(*remarks.warning) << '\n';
  return kExitOk;
}

int Context::Show(const json::value& answer, const Table& table) {
  if (json_wanted()) {
    out << JsonText(answer) << '\n';
  } else {
    PrintTable(out, format_, table);
  }
  return kExitOk;
}

namespace {

// CLI11 takes -hello for -h and more, and shows the help.
const std::string* HelpByMistake(const std::vector<std::string>& arguments) {
  for (const std::string& argument : arguments) {
    if (argument == "--") return nullptr;
    if (argument.starts_with("-h") && argument.size() > 2) return &argument;
  }
  return nullptr;
}

// Adds commands that the help lists under one heading.
void AddCommandGroup(CLI::App& app, Context& context, const char* heading,
                     std::initializer_list<void (*)(CLI::App&, Context&)> adders) {
  const auto all = [](CLI::App*) { return true; };
  const std::size_t first = app.get_subcommands(all).size();
  for (const auto add : adders) add(app, context);
  const std::vector<CLI::App*> commands = app.get_subcommands(all);
  for (std::size_t i = first; i < commands.size(); ++i) commands[i]->group(heading);
}

}  // namespace

void DefineCli(CLI::App& app, Context& context) {
  app.name("decree");
  app.description("Command-line client for Decree, a sharded, replicated key-value store.");
  // Commands inherit the formatter, the default heading and the help flag.
  app.formatter_fn([](const CLI::App* command, const std::string&, CLI::AppFormatMode) {
    return HelpText(WordsOf(*command));
  });
  app.group("Commands");
  app.set_help_flag("-h,--help", "Print help and exit.");
  app.set_version_flag("--version", DECREE_VERSION)->description("Print the version and exit.");
  app.require_subcommand(1);
  app.fallthrough();
  app.add_option("--endpoints", context.endpoints,
                 "Node addresses (decreed --listen, not the HTTP port), or a decree:// URI.")
      ->type_name("HOST:PORT,...")
      ->envname("DECREE_ENDPOINTS")
      ->capture_default_str();
  app.add_option("--timeout", context.timeout_text,
                 "Timeout for each operation, such as 500ms or 2s.")
      ->type_name("DURATION")
      ->capture_default_str();
  app.add_option("--tls-ca", context.tls_ca, "CA certificate for verifying the nodes. Enables TLS.")
      ->envname("DECREE_TLS_CA")
      ->type_name("FILE");
  app.add_option("--tls-cert", context.tls_cert, "Client certificate.")
      ->envname("DECREE_TLS_CERT")
      ->type_name("FILE");
  app.add_option("--tls-key", context.tls_key, "Private key of the client certificate.")
      ->envname("DECREE_TLS_KEY")
      ->type_name("FILE");
  app.add_option("--token-file", context.token_file,
                 "File containing the access token. Overrides a token in DECREE_TOKEN.")
      ->envname("DECREE_TOKEN_FILE")
      ->type_name("FILE");
  app.add_flag("--insecure", context.insecure,
               "Send the token without TLS to an address other than loopback.");
  app.add_option(
         "-o,--output", context.format_text,
         "Output format. The default is table on a terminal and plain (tab-separated) otherwise.")
      ->check(CLI::IsMember({"table", "json", "plain"}));
  AddCommandGroup(app, context, "Data", {AddDataCommands, AddBatchCommand, AddWatchCommand});
  AddCommandGroup(app, context, "Import, export and backup",
                  {AddImportCommand, AddExportCommand, AddBackupCommand, AddLocationCommands,
                   AddRestoreCommand});
  AddCommandGroup(
      app, context, "Cluster",
      {AddStatusCommand, AddClusterCommands, AddDiskCommands, AddShardCommands, AddCheckCommand,
       AddCompactCommand, AddSnapshotCommands, AddTokenCommand, AddUpgradeCommand});
  AddCommandGroup(app, context, "Rebalancing", {AddMoveCommands, AddPlanCommands, AddLogCommand});
  AddCommandGroup(app, context, "Tools",
                  {AddDevCommand, AddDemoCommand, AddBenchCommand, AddDebugCommand,
                   AddCompletionCommand, AddManualCommand, AddHelpCommands});
}

namespace {

// CLI11 takes the arguments in reverse.
std::vector<std::string> ForParser(std::vector<std::string> arguments) {
  bool has_options = true;
  for (std::string& argument : arguments) {
    has_options = has_options && argument != "--";
    const std::size_t start =
        has_options && argument.starts_with("--") ? argument.find('=') + 1 : 0;
    argument.replace(start, std::string::npos, EscapeForParser(argument.substr(start)));
  }
  return {arguments.rbegin(), arguments.rend()};
}

int RefuseEmptyValue(Context& context, const std::string& name) {
  return context.FailWith(kExitUsage, name + " is empty", "give it a value, or omit it");
}

}  // namespace

int RunCli(const std::vector<std::string>& arguments, Context& context) {
  CLI::App app;
  DefineCli(app, context);
  if (const std::string* mistaken = HelpByMistake(arguments)) {
    return UnknownOption(app, *mistaken, context);
  }
  if (const auto empty = FindEmptyAssignment(arguments)) return RefuseEmptyValue(context, *empty);
  try {
    app.parse(ForParser(arguments));
  } catch (const CLI::ParseError& error) {
    return UsageError(app, error, context);
  }
  if (const auto empty = FindEmptyOption(app)) return RefuseEmptyValue(context, *empty);
  context.timeout_given = app.count("--timeout") > 0;
  if (auto ok = context.Prepare(); !ok) {
    context.Fail(ok.error());
    return kExitUsage;
  }
  return context.run ? context.run(context) : static_cast<int>(kExitUsage);
}

}  // namespace decree::cli
