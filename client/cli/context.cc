#include "client/cli/context.h"

#include <array>
#include <fstream>
#include <iostream>

#include "client/src/transport/keys.h"

namespace decree::cli {
namespace {

std::string NextStep(Errc code) {
  switch (code) {
    case Errc::kUnavailable:
    case Errc::kDeadlineExceeded:
      return "is a node running there, and most of the others? See --endpoints "
             "(DECREE_ENDPOINTS) and --timeout; a node's own state: curl http://HOST:4780/readyz";
    case Errc::kOutcomeUnknown:
      return "it may have been applied: look before you repeat it";
    case Errc::kPreconditionFailed:
      return "read the present value and version with `decree -o json get`";
    case Errc::kUnauthorized:
      return "show who you are: --token-file (or DECREE_TOKEN), or --tls-cert and --tls-key";
    case Errc::kWrongCluster:
      return "give --endpoints of one cluster only";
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
  return FailWith(ExitOf(error.code()), error.ToString(), NextStep(error.code()));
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
    *exit = FailWith(kExitError, "the answer is not JSON: " + reply->body);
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

int FailOfOption(const std::string& option, Context& context) {
  return context.FailWith(kExitUsage, "there is no option '" + option + "'",
                          "put -- before a value that begins with a dash");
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
    return FailOfOption(unknown.front(), context);
  }
  if (dynamic_cast<const CLI::RequiredError*>(&error) != nullptr && !unknown.empty()) {
    return context.FailWith(kExitUsage, "there is no command '" + unknown.front() + "'",
                            "see `decree --help`");
  }
  return app.exit(error, context.out, context.err) == 0 ? kExitOk : kExitUsage;
}

}  // namespace

int RunCli(const std::vector<std::string>& arguments, Context& context) {
  CLI::App app("Decree: a sharded, replicated key-value store", "decree");
  app.set_version_flag("--version", DECREE_VERSION);
  app.require_subcommand(1);
  app.fallthrough();
  app.add_option("--endpoints", context.endpoints, "HOST:PORT,... of nodes (their --listen)")
      ->envname("DECREE_ENDPOINTS")
      ->capture_default_str();
  const CLI::Option* const timeout =
      app.add_option("--timeout", context.timeout_text, "of one operation, such as 500ms or 2s")
          ->capture_default_str();
  app.add_option("--tls-ca", context.tls_ca, "who signed the nodes' certificates; turns TLS on")
      ->envname("DECREE_TLS_CA")
      ->type_name("FILE");
  app.add_option("--tls-cert", context.tls_cert, "certificate to show them")
      ->envname("DECREE_TLS_CERT")
      ->type_name("FILE");
  app.add_option("--tls-key", context.tls_key, "its private key")
      ->envname("DECREE_TLS_KEY")
      ->type_name("FILE");
  app.add_option("--token-file", context.token_file,
                 "file with the token that says who you are; else DECREE_TOKEN holds it")
      ->envname("DECREE_TOKEN_FILE")
      ->type_name("FILE");
  app.add_option("-o,--output", context.format_text, "table, json or plain")
      ->check(CLI::IsMember({"table", "json", "plain"}));
  for (const auto add :
       {AddDataCommands,  AddBatchCommand,  AddWatchCommand,      AddImportCommand,
        AddExportCommand, AddBackupCommand, AddRestoreCommand,    AddClusterCommands,
        AddShardCommands, AddMoveCommands,  AddPlanCommands,      AddLogCommand,
        AddCheckCommand,  AddDevCommand,    AddDemoCommand,       AddBenchCommand,
        AddTokenCommand,  AddDebugCommand,  AddCompletionCommand, AddManualCommand}) {
    add(app, context);
  }
  if (const std::string* mistaken = HelpByMistake(arguments)) {
    return FailOfOption(*mistaken, context);
  }
  try {
    app.parse(std::vector<std::string>(arguments.rbegin(), arguments.rend()));
  } catch (const CLI::ParseError& error) {
    return UsageError(app, error, context);
  }
  context.timeout_given = timeout->count() > 0;
  if (auto ok = context.Prepare(); !ok) {
    context.Fail(ok.error());
    return kExitUsage;
  }
  return context.run ? context.run(context) : static_cast<int>(kExitUsage);
}

}  // namespace decree::cli
