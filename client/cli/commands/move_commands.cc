// move start|list|show|pause|resume|cancel
#include "client/cli/commands/move_commands.h"

#include <algorithm>
#include <charconv>
#include <iostream>
#include <thread>

#include "client/cli/commands/move_view.h"
#include "client/cli/commands/node_names.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

constexpr auto kWatchEvery = std::chrono::milliseconds(250);
constexpr std::size_t kFinishedMovesOnTerminal = 10;

struct MoveArgs {
  std::uint64_t id = 0;
  std::string shard;
  std::string from;
  std::string to;
  bool watch = false;
};

// Returns the node of "NODE" or "NODE:DISK", and adds the disk to the request.
std::string SplitOffDisk(const std::string& text, json::object& body) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string::npos) return text;
  std::uint32_t disk = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data() + colon + 1, end, disk);
  if (parsed.ec != std::errc{} || parsed.ptr != end) return text;  // a name with a colon
  body["to_disk"] = disk;
  return text.substr(0, colon);
}

int MoveStart(Context& context, const MoveArgs& args) {
  json::object body{{"shard", ShardValue(args.shard)}};
  int exit = kExitOk;
  const auto from = ResolveNode(context, args.from, &exit);
  if (!from) return exit;
  const auto to = ResolveNode(context, SplitOffDisk(args.to, body), &exit);
  if (!to) return exit;
  body["from"] = *from;
  body["to"] = *to;
  const auto answer = context.Admin("POST", "/v1/admin/moves", body, &exit);
  if (!answer) return exit;
  return ReportStartedMove(context, *answer, args.watch);
}

// Active moves in their order, then finished ones, newest first. Returns how many are active.
std::size_t SortActiveFirst(std::vector<const json::value*>& moves) {
  const auto is_active = [](const json::value* move) { return !MoveEnded(*move); };
  const auto finished = std::partition(moves.begin(), moves.end(), is_active);
  std::sort(moves.begin(), finished, [](const json::value* a, const json::value* b) {
    return Number(*a, "id") < Number(*b, "id");
  });
  std::sort(finished, moves.end(), [](const json::value* a, const json::value* b) {
    return std::pair(Number(*a, "finished"), Number(*a, "id")) >
           std::pair(Number(*b, "finished"), Number(*b, "id"));
  });
  return static_cast<std::size_t>(finished - moves.begin());
}

int MoveList(Context& context, bool all) {
  int exit = kExitOk;
  const auto answer = context.AdminGet("/v1/admin/moves", &exit);
  if (!answer) return exit;
  std::vector<const json::value*> moves;
  for (const json::value& move : List(*answer, "moves")) moves.push_back(&move);
  std::size_t shown = moves.size();
  if (context.format() == Format::kTable) {
    const std::size_t active = SortActiveFirst(moves);
    // A long history would scroll the active moves off the screen.
    if (context.out_is_terminal && !all) shown = std::min(shown, active + kFinishedMovesOnTerminal);
  }
  Table table{MoveColumns(), {}, "No moves have been started."};
  for (std::size_t i = 0; i < shown; ++i)
    table.rows.push_back(MoveRow(*moves[i], context.format()));
  const bool fits_terminal = context.format() == Format::kTable && context.out_columns > 0;
  const bool shortened = fits_terminal && FitMoveTable(table, context.out_columns);
  context.Show(*answer, table);
  if (shown < moves.size()) {
    context.out << "... and " << moves.size() - shown << " older moves; --all shows them\n";
  }
  if (shortened) context.Note("`decree move show ID` shows all fields of a move");
  return kExitOk;
}

// One line a change; on a terminal the line is drawn over until the stage changes.
int WatchMove(Context& context, const std::string& target) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  std::string stage;
  std::string line;
  while (!Interrupted()) {
    int exit = kExitOk;
    const auto move = context.AdminGet(target, &exit);
    if (!move) return exit;
    std::string now = context.out_is_terminal ? MoveLineWithBar(*move, context.format())
                                              : MoveLine(*move, context.format());
    if (now != line) {
      line = std::move(now);
      if (context.out_is_terminal && Field(*move, "stage") == stage) context.out << "\x1b[A\x1b[K";
      stage = Field(*move, "stage");
      context.out << (context.json_wanted() ? JsonText(*move) : line) << std::endl;
    }
    if (MoveEnded(*move)) return stage == "done" ? kExitOk : kExitError;
    std::this_thread::sleep_for(kWatchEvery);
  }
  return kExitInterrupted;
}

int ShowMove(Context& context, std::uint64_t id, bool watch) {
  const std::string target = "/v1/admin/moves/" + std::to_string(id);
  if (watch) return WatchMove(context, target);
  int exit = kExitOk;
  const auto move = context.AdminGet(target, &exit);
  if (!move) return exit;
  Table table{{"FIELD", "VALUE"}, {}};
  const auto names = MoveColumns();
  const auto values = MoveRow(*move, context.format());
  for (std::size_t i = 0; i < names.size(); ++i) table.rows.push_back({names[i], values[i]});
  table.rows.push_back({"DIGEST", Field(*move, "digest")});
  return context.Show(*move, table);
}

void AddMoveAction(CLI::App* group, Context& context, const std::string& action,
                   const std::string& help) {
  auto args = std::make_shared<MoveArgs>();
  auto* command = group->add_subcommand(action, help);
  command->add_option("ID", args->id, "Move ID, as shown by `decree move list`.")->required();
  command->callback([&context, args, action] {
    context.run = [args, action](Context& c) {
      const std::string target = "/v1/admin/moves/" + std::to_string(args->id);
      const char* const state = c.format() == Format::kPlain ? " asked for" : " requested";
      const std::string done = "move " + std::to_string(args->id) + ": " + action + state;
      if (action == "cancel") return c.AdminDo("DELETE", target, json::value(), done);
      return c.AdminDo("POST", target + ":" + action, json::value(), done);
    };
  });
}

void AddMoveStart(CLI::App* group, Context& context) {
  auto args = std::make_shared<MoveArgs>();
  auto* start =
      group->add_subcommand("start", "Move one replica of a shard while it serves requests.");
  start->add_option("SHARD", args->shard, "Shard number, or \"placement\".")
      ->required()
      ->check(ShardNames());
  start->add_option("--from", args->from, "ID or name of the source node.")
      ->type_name("NODE")
      ->required();
  start->add_option("--to", args->to, "ID or name of the target node, and optionally a disk ID.")
      ->type_name("NODE[:DISK]")
      ->required();
  start->add_flag("--watch", args->watch,
                  "Show progress until the move ends. Exit with status 1 if it is rolled back.");
  start->callback(
      [&context, args] { context.run = [args](Context& c) { return MoveStart(c, *args); }; });
}

void AddMoveList(CLI::App* group, Context& context) {
  auto all = std::make_shared<bool>(false);
  auto* list = group->add_subcommand(
      "list",
      "List moves with their stage and progress.\n"
      "A terminal shows the active moves first, then the last ten that finished.");
  list->add_flag("--all", *all, "Show all finished moves on a terminal too.");
  list->callback(
      [&context, all] { context.run = [all](Context& c) { return MoveList(c, *all); }; });
}

void AddMoveShow(CLI::App* group, Context& context) {
  auto args = std::make_shared<MoveArgs>();
  auto* show = group->add_subcommand("show", "Show one move.");
  show->add_option("ID", args->id, "Move ID, as shown by `decree move list`.")->required();
  show->add_flag("--watch", args->watch,
                 "Show progress until the move ends. Exit with status 1 if it is rolled back.");
  show->callback([&context, args] {
    context.run = [args](Context& c) { return ShowMove(c, args->id, args->watch); };
  });
}

}  // namespace

int ReportStartedMove(Context& context, const json::value& move, bool watch) {
  const std::string id = Field(move, "id");
  if (context.json_wanted()) {
    context.out << JsonText(move) << '\n';
  } else if (context.format() == Format::kTable) {
    context.out << "move " << id << " started; to follow it, run: decree move show " << id
                << " --watch\n";
  } else {
    context.out << id << '\n';
  }
  return watch ? ShowMove(context, static_cast<std::uint64_t>(Number(move, "id")), true)
               : static_cast<int>(kExitOk);
}

void AddMoveCommands(CLI::App& app, Context& context) {
  auto* move = app.add_subcommand("move", "Start, inspect, pause and cancel replica moves.");
  move->require_subcommand(1);
  AddMoveStart(move, context);
  AddMoveList(move, context);
  AddMoveShow(move, context);
  AddMoveAction(move, context, "pause", "Pause a move.");
  AddMoveAction(move, context, "resume", "Resume a paused move.");
  AddMoveAction(move, context, "cancel", "Roll back a move whose cutover is not yet decided.");
}

}  // namespace decree::cli
