#include "client/cli/context.h"

#include <array>
#include <fstream>
#include <iostream>

#include "client/cli/help.h"
#include "client/src/transport/keys.h"

namespace decree::cli {
namespace {

std::string NextStep(Errc code, bool has_credentials) {
  switch (code) {
    case Errc::kUnavailable:
    case Errc::kDeadlineExceeded:
      return "check that --endpoints (DECREE_ENDPOINTS) names a node's --listen port (default "
             "4740), not its HTTP port, that a quorum of nodes is up (curl "
             "http://HOST:4780/readyz), and that --timeout is long enough";
    case Errc::kOutcomeUnknown:
      return "the request may have been applied; check the current state before retrying";
    case Errc::kPreconditionFailed:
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
  const auto keys = client::LoadKeys(*options);  // so that the client can be made later on
  if (!keys) return keys.error();
  return {};
}

Result<ClientOptions> Context::ConnectOptions() const {
  std::string list = endpoints;
  std::erase(list, ' ');
  auto options = ParseClientUri("decree://" + list);
  if (!options) return options;
  options->tls_ca = tls_ca;
  options->tls_cert = tls_cert;
  options->tls_key = tls_key;
  options->token_file = token_file;
  if (token_file.empty()) options->token = token;
  return options;
}

Result<Client> Context::Connect(std::chrono::milliseconds timeout) const {
  auto options = ConnectOptions();
  if (!options) return options.error();
  options->timeout = timeout;
  return Client::Connect(*options);
}

Client& Context::db() {
  if (!client_) client_.emplace(*Connect(timeout_));  // Prepare has checked the options
  return *client_;
}

Result<std::string> Context::ReadAll(const std::string& name) const {
  std::ifstream file;
  if (name != "-") file.open(name, std::ios::binary);
  std::istream& from = name == "-" ? in : file;
  std::string text;
  std::array<char, 65536> piece;
  while (from.read(piece.data(), piece.size()) || from.gcount() > 0) {
    text.append(piece.data(), static_cast<std::size_t>(from.gcount()));
  }
  if (from.eof() && !from.bad()) return text;  // a directory opens, too, and cannot be read
  return Error(Errc::kIo, "cannot read " + (name == "-" ? "standard input" : name));
}

int Context::FailWith(int exit, const std::string& what, const std::string& next_step) {
  err << "error: " << what << '\n';
  if (!next_step.empty()) err << "  next: " << next_step << '\n';
  return exit;
}

int Context::Fail(const Error& error) {
  const bool has_credentials = !token.empty() || !token_file.empty() || !tls_cert.empty();
  return FailWith(ExitOf(error.code()), error.ToString(), NextStep(error.code(), has_credentials));
}

std::optional<json::value> Context::Admin(const char* method, const std::string& target,
                                          const json::value& body, int* exit) {
  const std::string text = body.is_null() ? std::string() : json::serialize(body);
  const auto reply = db().Admin(method, target, text, timeout_);
  if (!reply) {
    *exit = Fail(reply.error());
    return std::nullopt;
  }
  boost::system::error_code bad;
  json::value answer = reply->body.empty() ? json::value() : json::parse(reply->body, bad);
  if (reply->status >= 400) {
    const std::string detail =
        At(answer, "detail").is_null() ? reply->body : Field(answer, "detail");
    *exit = FailWith(ExitOfStatus(reply->status), Field(answer, "code") + ": " + detail);
    return std::nullopt;
  }
  if (bad) {
    *exit = FailWith(kExitError, "the response is not valid JSON: " + Excerpt(reply->body));
    return std::nullopt;
  }
  return answer;
}

int Context::AdminDo(const char* method, const std::string& target, const json::value& body,
                     const std::string& done) {
  int exit = kExitOk;
  const auto answer = Admin(method, target, body, &exit);
  if (!answer) return exit;
  if (json_wanted()) {
    out << JsonText(answer->is_null() ? json::value(json::object()) : *answer) << '\n';
  } else {
    out << done << '\n';
    const bool notes = answer->is_object() && answer->get_object().contains("note");
    if (notes) out << Field(*answer, "note") << '\n';
  }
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

// Points to the help of the innermost command that was recognized.
std::string HelpHint(const CLI::App& app) {
  std::string path = app.get_name();
  for (const CLI::App* command = &app; !command->get_subcommands().empty();) {
    command = command->get_subcommands().front();
    path += " " + command->get_name();
  }
  return "see `" + path + " --help`";
}

int FailOfOption(const CLI::App& app, const std::string& option, Context& context) {
  std::string hint = HelpHint(app);
  // A word with two dashes was almost certainly meant as an option.
  if (!option.starts_with("--")) hint += "; put -- before a value that begins with a dash";
  return context.FailWith(kExitUsage, "unknown option '" + Excerpt(option) + "'", hint);
}

// CLI11 takes -hello for -h and more, and shows the help.
const std::string* HelpByMistake(const std::vector<std::string>& arguments) {
  for (const std::string& argument : arguments) {
    if (argument == "--") return nullptr;
    if (argument.starts_with("-h") && argument.size() > 2) return &argument;
  }
  return nullptr;
}

// CLI11 tells of a mistyped command only that one is required.
int UsageError(const CLI::App& app, const CLI::ParseError& error, Context& context) {
  const std::vector<std::string> unknown = app.remaining(true);
  if (!unknown.empty() && unknown.front().starts_with('-')) {
    return FailOfOption(app, unknown.front(), context);
  }
  if (dynamic_cast<const CLI::RequiredError*>(&error) != nullptr && !unknown.empty()) {
    return context.FailWith(kExitUsage, "unknown command '" + Excerpt(unknown.front()) + "'",
                            HelpHint(app));
  }
  if (error.get_exit_code() != 0) return context.FailWith(kExitUsage, error.what(), HelpHint(app));
  return app.exit(error, context.out, context.err);  // --help or --version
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
                 "Node addresses (decreed --listen, not the HTTP port).")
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
  app.add_option(
         "-o,--output", context.format_text,
         "Output format. The default is table on a terminal and plain (tab-separated) otherwise.")
      ->check(CLI::IsMember({"table", "json", "plain"}));
  AddCommandGroup(app, context, "Data", {AddDataCommands, AddBatchCommand, AddWatchCommand});
  AddCommandGroup(app, context, "Import, export and backup",
                  {AddImportCommand, AddExportCommand, AddBackupCommand, AddRestoreCommand});
  AddCommandGroup(app, context, "Cluster",
                  {AddClusterCommands, AddShardCommands, AddCheckCommand, AddCompactCommand,
                   AddTokenCommand, AddUpgradeCommand});
  AddCommandGroup(app, context, "Rebalancing", {AddMoveCommands, AddPlanCommands, AddLogCommand});
  AddCommandGroup(app, context, "Tools",
                  {AddDevCommand, AddDemoCommand, AddBenchCommand, AddDebugCommand,
                   AddCompletionCommand, AddManualCommand});
}

int RunCli(const std::vector<std::string>& arguments, Context& context) {
  CLI::App app;
  DefineCli(app, context);
  if (const std::string* mistaken = HelpByMistake(arguments)) {
    return FailOfOption(app, *mistaken, context);
  }
  try {
    app.parse(std::vector<std::string>(arguments.rbegin(), arguments.rend()));
  } catch (const CLI::ParseError& error) {
    return UsageError(app, error, context);
  }
  context.timeout_given = app.count("--timeout") > 0;
  if (auto ok = context.Prepare(); !ok) {
    context.Fail(ok.error());
    return kExitUsage;
  }
  return context.run ? context.run(context) : static_cast<int>(kExitUsage);
}

}  // namespace decree::cli
