// log: the placement decrees
#include <iostream>
#include <thread>

#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "kv/json/admin_moves.h"

namespace decree::cli {
namespace {

constexpr auto kFollowEvery = std::chrono::milliseconds(500);
constexpr std::uint64_t kPage = 1000;

struct LogArgs {
  std::string shard;  // its name; empty: all
  bool follow = false;
};

// Everything is read page by page from slot `from_` on.
class LogReader {
 public:
  LogReader(Context& context, const LogArgs& args) : context_(context), args_(args) {}

  // The next decrees; false: an error that was reported. `*more`: the page was full.
  bool NextPage(std::vector<admin::Decree>& found, bool* more, int* exit) {
    const auto answer = context_.AdminGet<admin::Decrees>(
        "/v1/admin/decrees?from=" + std::to_string(from_) + "&limit=" + std::to_string(kPage),
        exit);
    if (!answer) return false;
    const std::vector<admin::Decree>& decrees = answer->decrees;
    for (const admin::Decree& decree : decrees) {
      from_ = std::max(from_, decree.slot + 1);
      if (args_.shard.empty() || CellText(decree.shard) == args_.shard) found.push_back(decree);
    }
    *more = decrees.size() >= kPage;
    return true;
  }

 private:
  Context& context_;
  const LogArgs& args_;
  std::uint64_t from_ = 0;
};

Table TableOf(const std::vector<admin::Decree>& decrees, Format format) {
  Table table{{"SLOT", "TIME", "KIND", "SHARD", "MOVE", "BY", "OUTCOME", "REASON"}, {}};
  table.if_empty = "No decrees were found.";
  for (const admin::Decree& decree : decrees) {
    table.rows.push_back({CellText(decree.slot), FormatMoment(decree.time), CellText(decree.kind),
                          CellText(decree.shard), CellText(decree.move), CellText(decree.proposer),
                          WordedCell(decree.outcome, decree.outcome_text, format),
                          WordedCell(decree.reason, decree.reason_text, format)});
  }
  return table;
}

// One document, as over HTTP; what has no end yet comes as a line each.
void Print(Context& context, const std::vector<admin::Decree>& decrees, bool follow) {
  if (!context.json_wanted()) {
    PrintTable(context.out, context.format(), TableOf(decrees, context.format()));
  } else if (follow) {
    for (const admin::Decree& decree : decrees) context.out << JsonText(ToJson(decree)) << '\n';
  } else {
    context.out << JsonText(ToJson(admin::Decrees{decrees})) << '\n';
  }
}

int Log(Context& context, const LogArgs& args) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  int known = kExitOk;  // one that does not exist has no decrees either
  if (!args.shard.empty() &&
      !context.AdminGet<admin::Shard>("/v1/admin/shards/" + args.shard, &known)) {
    return known;
  }
  LogReader reader(context, args);
  std::vector<admin::Decree> decrees;
  int exit = kExitOk;
  for (bool more = true; more && !Interrupted();) {
    if (!reader.NextPage(decrees, &more, &exit)) return exit;
  }
  Print(context, decrees, args.follow);
  while (args.follow && !Interrupted()) {
    context.out.flush();
    std::this_thread::sleep_for(kFollowEvery);
    decrees.clear();
    bool more = false;
    if (!reader.NextPage(decrees, &more, &exit)) return exit;
    if (context.json_wanted()) {
      Print(context, decrees, true);
    } else {
      PrintTable(context.out, Format::kPlain, TableOf(decrees, context.format()));
    }
  }
  return Interrupted() ? kExitInterrupted : kExitOk;
}

}  // namespace

void AddLogCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<LogArgs>();
  auto* log =
      app.add_subcommand("log", "Show the placement decrees with their reasons and outcomes.");
  log->add_option("--shard", args->shard, "Show only this shard: a number, or \"placement\".")
      ->type_name("SHARD")
      ->check(ShardNames());
  log->add_flag("--follow", args->follow, "Keep printing new decrees until Ctrl-C.");
  log->callback([&context, args] { context.run = [args](Context& c) { return Log(c, *args); }; });
}

}  // namespace decree::cli
