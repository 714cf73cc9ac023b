// What every command has at hand: the global options, a client made when it is first needed, and
// the streams. Streams are given, so that tests run commands inside their own process.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <chrono>
#include <functional>
#include <iosfwd>
#include <optional>
#include <string>

#include "client/bulk/admin_call.h"
#include "client/cli/exit_code.h"
#include "client/cli/output.h"
#include "decree/client.h"

namespace decree::cli {

class Context {
 public:
  Context(std::istream& in, std::ostream& out, std::ostream& err) : in(in), out(out), err(err) {}

  std::istream& in;
  std::ostream& out;
  std::ostream& err;

  // Global options as given; Prepare checks them.
  std::string endpoints = "127.0.0.1:4740";
  std::string timeout_text = "2s";
  std::string format_text;
  std::string tls_ca;
  std::string tls_cert;
  std::string tls_key;
  std::string token_file;
  std::string token;  // from the environment: a command line is seen by others
  bool insecure = false;
  bool out_is_terminal = false;
  bool err_is_terminal = false;
  std::size_t out_columns = 0;  // the width of the terminal; 0: `out` is no terminal

  bool timeout_given = false;

  // Set by the subcommand that was chosen.
  std::function<int(Context&)> run;

  Status Prepare();
  Format format() const { return format_; }
  bool json_wanted() const { return format_ == Format::kJson; }
  std::chrono::milliseconds timeout() const { return timeout_; }
  // Of each call in a long command, which waits through elections and moves rather than fail,
  // unless it was told how long.
  std::chrono::milliseconds patience() const {
    return timeout_given ? timeout_ : std::max(timeout_, std::chrono::milliseconds(15'000));
  }
  Result<ClientOptions> ConnectOptions() const;  // from the global options
  Result<Client> Connect(std::chrono::milliseconds timeout) const;
  Client& db();

  // A key or value, already in TSV form, for a line of `out`. Only a pipe gets control characters.
  std::string ForOutput(std::string text) const;

  // Prints the error and what to try next to `err`, with control characters escaped; returns the
  // exit status.
  int Fail(const Error& error);
  int FailWith(int exit, const std::string& what, const std::string& next_step = {});
  int FailWith(const AdminReply& refusal);

  // Adds a remark to the output of a command. It goes to `err`, and only where a person reads it.
  void Note(const std::string& text);
  bool shows_notes() const {
    return format_ == Format::kTable || (format_ == Format::kPlain && err_is_terminal);
  }

  // One administrative call. Without a value: it failed, was reported, and `*exit` is set.
  template <class Resource = admin::Accepted>
  std::optional<Parsed<Resource>> Admin(const char* method, const std::string& target,
                                        const json::value& body, int* exit) {
    const std::string text = body.is_null() ? std::string() : json::serialize(body);
    return AdminAnswer<Resource>(db().Admin(method, target, text, timeout_), exit);
  }
  // The same for a call that has been made.
  template <class Resource = admin::Accepted>
  std::optional<Parsed<Resource>> AdminAnswer(const Result<AdminReply>& reply, int* exit) {
    auto answer = bulk::ParseAnswer<Resource>(reply);
    if (answer) return *std::move(answer);
    *exit = reply && reply->status >= 400 ? FailWith(*reply) : Fail(answer.error());
    return std::nullopt;
  }
  template <class Resource>
  std::optional<Parsed<Resource>> AdminGet(const std::string& target, int* exit) {
    return Admin<Resource>("GET", target, json::value(), exit);
  }
  // For calls whose answer is of no interest: says `done` unless JSON was asked for.
  int AdminDo(const char* method, const std::string& target, const json::value& body,
              const std::string& done);
  // After such a call. It adds the `remarks` of the answer.
  int ShowDone(const json::value& answer, const std::string& done,
               const admin::Accepted& remarks = {});
  // JSON if asked for (the answer as it came), else the table.
  int Show(const json::value& answer, const Table& table);

 private:
  Format format_ = Format::kPlain;
  std::chrono::milliseconds timeout_ = kDefaultTimeout;
  std::optional<Client> client_;
};

// The value of an option such as --ttl, which an error names.
Result<std::chrono::milliseconds> DurationOf(const char* option, const std::string& text);

// Newer versions of CLI11 would leave `target` unset if the value is empty.
inline CLI::Option* AddOptionalText(CLI::App& command, const char* name,
                                    std::optional<std::string>& target, const char* help) {
  return command.add_option_function<std::string>(
      name, [&target](const std::string& value) { target = value; }, help);
}

// Of numbers: CLI11 alone takes -1 and what is too large for another one.
inline CLI::Validator WholeNumber() {
  return {[](const std::string& text) {
            std::uint64_t number = 0;
            const char* const end = text.data() + text.size();
            const auto parsed = std::from_chars(text.data(), end, number);
            const bool whole = parsed.ec == std::errc() && parsed.ptr == end;
            return whole ? std::string() : "expected a non-negative integer, found '" + text + "'";
          },
          "N"};
}

// For Option::transform: turns a size such as 10MB or 4KiB into a number of bytes.
CLI::Validator ByteSizeUnits();

// Of arguments that name a shard: its number, or "placement".
inline CLI::Validator ShardNames() {
  return {[](const std::string& text) {
            return IsShardName(text)
                       ? std::string()
                       : "expected a shard number or 'placement', found '" + text + "'";
          },
          "SHARD"};
}

// Each adds its commands; one file a group.
void AddDataCommands(CLI::App& app, Context& context);
void AddBatchCommand(CLI::App& app, Context& context);
void AddWatchCommand(CLI::App& app, Context& context);
void AddImportCommand(CLI::App& app, Context& context);
void AddExportCommand(CLI::App& app, Context& context);
void AddBackupCommand(CLI::App& app, Context& context);  // backup, backup verify
void AddLocationCommands(CLI::App& app, Context& context);  // backups
void AddRestoreCommand(CLI::App& app, Context& context);
void AddStatusCommand(CLI::App& app, Context& context);
void AddClusterCommands(CLI::App& app, Context& context);  // node
void AddDiskCommands(CLI::App& app, Context& context);
void AddShardCommands(CLI::App& app, Context& context);
void AddMoveCommands(CLI::App& app, Context& context);
void AddPlanCommands(CLI::App& app, Context& context);  // plan, rebalance
void AddLogCommand(CLI::App& app, Context& context);
void AddCheckCommand(CLI::App& app, Context& context);
void AddUpgradeCommand(CLI::App& app, Context& context);
void AddCompactCommand(CLI::App& app, Context& context);
void AddSnapshotCommands(CLI::App& app, Context& context);
void AddDevCommand(CLI::App& app, Context& context);
void AddDemoCommand(CLI::App& app, Context& context);
void AddBenchCommand(CLI::App& app, Context& context);
void AddTokenCommand(CLI::App& app, Context& context);
void AddDebugCommand(CLI::App& app, Context& context);
void AddCompletionCommand(CLI::App& app, Context& context);
void AddManualCommand(CLI::App& app, Context& context);
void AddHelpCommands(CLI::App& app, Context& context);  // help, version

// Adds the global options, every command and the help to an empty parser.
void DefineCli(CLI::App& app, Context& context);

// The whole program: arguments without the program's name; returns the exit status.
int RunCli(const std::vector<std::string>& arguments, Context& context);

}  // namespace decree::cli
