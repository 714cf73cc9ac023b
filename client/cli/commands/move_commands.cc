// move start|list|show|pause|resume|cancel
#include "client/cli/commands/move_commands.h"

#include <algorithm>
#include <charconv>
#include <functional>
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
  bool all = false;
};

// Returns the node of "NODE" or "NODE:DISK", and adds the disk to the request.
std::string SplitOffDisk(const std::string& text, admin::MoveRequest& request) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string::npos) return text;
  std::uint32_t disk = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data() + colon + 1, end, disk);
  if (parsed.ec != std::errc{} || parsed.ptr != end) return text;  // a name with a colon
  request.to_disk = disk;
  return text.substr(0, colon);
}

int MoveStart(Context& context, const MoveArgs& args) {
  admin::MoveRequest request{ShardNamed(args.shard)};
  int exit = kExitOk;
  const auto from = ResolveNode(context, args.from, &exit);
  if (!from) return exit;
  const auto to = ResolveNode(context, SplitOffDisk(args.to, request), &exit);
  if (!to) return exit;
  request.from = *from;
  request.to = *to;
  const auto answer = context.Admin("POST", "/v1/admin/moves", ToJson(request), &exit);
  if (!answer) return exit;
  return ReportStartedMove(context, *answer, args.watch);
}

// Active moves in their order, then finished ones, newest first. Returns how many are active.
std::size_t SortActiveFirst(std::vector<admin::Move>& moves) {
  const auto finished =
      std::partition(moves.begin(), moves.end(), std::not_fn(&admin::Move::ended));
  std::ranges::sort(moves.begin(), finished, {}, &admin::Move::id);
  std::ranges::sort(finished, moves.end(), std::greater(),
                    [](const admin::Move& move) { return std::pair(move.finished, move.id); });
  return static_cast<std::size_t>(finished - moves.begin());
}

int MoveList(Context& context, bool all) {
  int exit = kExitOk;
  auto answer = context.AdminGet<admin::Moves>("/v1/admin/moves", &exit);
  if (!answer) return exit;
  std::vector<admin::Move>& moves = answer->moves;
  std::size_t shown = moves.size();
  if (context.format() == Format::kTable) {
    const std::size_t active = SortActiveFirst(moves);
    // A long history would scroll the active moves off the screen.
    if (context.out_is_terminal && !all) shown = std::min(shown, active + kFinishedMovesOnTerminal);
  }
  Table table{MoveColumns(), {}, "No moves have been started."};
  for (std::size_t i = 0; i < shown; ++i) table.rows.push_back(MoveRow(moves[i], context.format()));
  const bool fits_terminal = context.format() == Format::kTable && context.out_columns > 0;
  const bool shortened = fits_terminal && FitMoveTable(table, context.out_columns);
  context.Show(answer->json, table);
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
    const auto move = context.AdminGet<admin::Move>(target, &exit);
    if (!move) return exit;
    std::string now = context.out_is_terminal ? MoveLineWithBar(*move, context.format())
                                              : MoveLine(*move, context.format());
    if (now != line) {
      line = std::move(now);
      if (context.out_is_terminal && move->stage == stage) context.out << "\x1b[A\x1b[K";
      stage = move->stage;
      context.out << (context.json_wanted() ? JsonText(move->json) : line) << std::endl;
    }
    if (move->ended()) return move->done() ? kExitOk : kExitError;
    std::this_thread::sleep_for(kWatchEvery);
  }
  return kExitInterrupted;
}

int ShowMove(Context& context, std::uint64_t id, bool watch) {
  const std::string target = "/v1/admin/moves/" + std::to_string(id);
  if (watch) return WatchMove(context, target);
  int exit = kExitOk;
  const auto move = context.AdminGet<admin::Move>(target, &exit);
  if (!move) return exit;
  Table table{{"FIELD", "VALUE"}, {}};
  const auto names = MoveColumns();
  const auto values = MoveRow(*move, context.format());
  for (std::size_t i = 0; i < names.size(); ++i) table.rows.push_back({names[i], values[i]});
  table.rows.push_back({"DIGEST", CellText(move->digest)});
  return context.Show(move->json, table);
}

void AddMoveAction(CLI::App* group, Context& context, const std::string& action,
                   const std::string& help) {
  auto args = std::make_shared<MoveArgs>();
  auto* command = group->add_subcommand(action, help);
  auto* id = command->add_option("ID", args->id, "Move ID, as shown by `decree move list`.");
  id->required(action == "cancel");
  if (action != "cancel") {
    command
        ->add_flag(
            "--all", args->all,
            action == "pause"
                ? "Pause every move, and start no move, repair or split until `resume --all`."
                : "Resume every move, and let new ones start.")
        ->excludes(id);
  }
  command->callback([&context, args, action, id] {
    if (!args->all && id->count() == 0) throw CLI::RequiredError("ID or --all");
    context.run = [args, action](Context& c) {
      if (args->all) {
        return c.AdminDo("POST", "/v1/admin/moves:" + action, json::value(),
                         "all moves are " + action + "d");
      }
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

int ReportStartedMove(Context& context, const Parsed<admin::Accepted>& move, bool watch) {
  const std::string id = CellText(move.id);
  if (context.json_wanted()) {
    context.out << JsonText(move.json) << '\n';
  } else if (context.format() == Format::kTable) {
    context.out << "move " << id << " started; to follow it, run: decree move show " << id
                << " --watch\n";
  } else {
    context.out << id << '\n';
  }
  return watch ? ShowMove(context, move.id.value_or(0), true) : static_cast<int>(kExitOk);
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
