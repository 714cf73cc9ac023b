#include "client/cli/commands/await_moves.h"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <utility>

#include "client/cli/commands/admin_poll.h"
#include "client/cli/commands/move_progress.h"
#include "client/cli/commands/stall_reporter.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

constexpr char kActiveMovesTarget[] = "/v1/admin/moves?ended=0";

// Redraws one line on a terminal. Elsewhere, prints a line whenever the percentage changes.
class MoveProgressPrinter {
 public:
  MoveProgressPrinter(std::ostream& out, bool terminal, bool json, std::string label)
      : out_(out), redraws_(terminal && !json), json_(json), label_(std::move(label)) {}
  ~MoveProgressPrinter() { EndLine(); }
  MoveProgressPrinter(const MoveProgressPrinter&) = delete;
  MoveProgressPrinter& operator=(const MoveProgressPrinter&) = delete;

  void Show(const RemainingMoves& remaining) {
    progress_.Observe(remaining, std::chrono::duration<double>(PollClock::now() - began_).count());
    const std::string step = CellText(progress_.Percent()) + " " + CellText(remaining.moves) + " " +
                             CellText(remaining.paused) + (progress_.EtaSeconds() ? "" : "?");
    if (redraws_) {
      out_ << "\r\x1b[K" << label_ << ' ' << progress_.Line() << std::flush;
      line_open_ = true;
    } else if (std::exchange(printed_step_, step) != step) {
      out_ << (json_ ? JsonText(progress_.Json()) : label_ + ' ' + progress_.Line()) << std::endl;
    }
  }
  void Interject(std::ostream& to, const std::string& lines) {
    if (!lines.empty()) EndLine();
    to << lines << std::flush;
  }
  void EndLine() {
    if (std::exchange(line_open_, false)) out_ << std::endl;
  }

 private:
  std::ostream& out_;
  const bool redraws_;
  const bool json_;
  const std::string label_;
  const PollClock::time_point began_ = PollClock::now();
  MoveProgress progress_;
  std::string printed_step_;
  bool line_open_ = false;
};

Status PollDrain(Context& context, std::uint32_t id, std::optional<std::uint32_t> disk,
                 const std::string& name) {
  MoveProgressPrinter printer(context.err, context.err_is_terminal, false, "drain");
  StallReporter stalls(context.db(), id);
  for (;;) {
    const auto began = PollClock::now();
    const auto moves = PollAdmin<admin::Moves>(context, kActiveMovesTarget);
    if (!moves) return moves.error();
    const auto nodes = PollAdmin<admin::Nodes>(context, "/v1/admin/nodes");
    if (!nodes) return nodes.error();
    const auto node = std::ranges::find(nodes->nodes, id, &admin::Node::id);
    if (node == nodes->nodes.end()) return Error(Errc::kNotFound, name + " does not exist");
    const admin::Disk* part = disk && *disk < node->disks.size() ? &node->disks[*disk] : nullptr;
    const std::string& state = part != nullptr ? part->state : node->state;
    if (state == "up" || state == "ok" || state == "failed")
      return Error(Errc::kConflict, "the drain of " + name + " was cancelled");
    const RemainingMoves remaining = RemainingOnNode(*moves, *node, part);
    printer.Show(remaining);
    if (remaining.moves == 0) return {};
    printer.Interject(context.err, stalls.Observe(remaining.moves));
    PauseAfterPoll(began);
  }
}

// The map names a new voter only once that has started its epoch and needs the old one no more.
bool DependsOnNode(const admin::Shard& shard, std::uint32_t id) {
  const auto votes_elsewhere = [id](const admin::Replica& replica) {
    return replica.votes() && replica.node != id;
  };
  return shard.leader == id || std::ranges::none_of(shard.replicas, votes_elsewhere);
}

Status PollMaintenance(Context& context, std::uint32_t id) {
  const auto depends = [id](const admin::Shard& shard) { return DependsOnNode(shard, id); };
  const auto is_maintained = [id](const admin::Node& node) {
    return node.id == id && node.maintained_until;
  };
  StallReporter stalls(context.db(), id);
  for (;;) {
    const auto began = PollClock::now();
    const auto shards = PollAdmin<admin::Shards>(context, "/v1/admin/shards");
    if (!shards) return shards.error();
    const auto placement = PollAdmin<admin::Shard>(context, "/v1/admin/shards/placement");
    if (!placement) return placement.error();
    const auto left = std::ranges::count_if(shards->shards, depends);
    if (left == 0 && !depends(*placement)) return {};
    context.err << stalls.Observe(static_cast<double>(left)) << std::flush;
    const auto nodes = PollAdmin<admin::Nodes>(context, "/v1/admin/nodes");
    if (!nodes) return nodes.error();
    if (std::ranges::none_of(nodes->nodes, is_maintained)) {
      return Error(Errc::kConflict,
                   "the maintenance of node " + CellText(id) + " ended while it still led shards");
    }
    PauseAfterPoll(began);
  }
}

Status PollRebalance(Context& context) {
  MoveProgressPrinter printer(context.out, context.out_is_terminal, context.json_wanted(),
                              "rebalance");
  StallReporter stalls(context.db());
  bool may_plan = true;
  bool noted = false;
  bool was_idle = false;
  while (context.out) {
    const auto began = PollClock::now();
    const auto moves = PollAdmin<admin::Moves>(context, kActiveMovesTarget);
    if (!moves) return moves.error();
    Result<Parsed<admin::Plan>> plan = Parsed<admin::Plan>();
    if (may_plan) plan = PollAdminOnce<admin::Plan>(context, "POST", "/v1/admin/plan");
    if (!plan && !IsTemporary(plan.error())) may_plan = false;  // such as with the role read
    if (!plan && !std::exchange(noted, true)) {
      printer.EndLine();
      context.err << "note: counting only active moves while the plan is unavailable: "
                  << Printable(plan.error().detail()) << '\n';
    }
    const RemainingMoves remaining = RemainingInCluster(*moves, plan ? &*plan : nullptr);
    if (remaining.moves > 0) {
      printer.Show(remaining);
      printer.Interject(context.err, stalls.Observe(remaining.moves));
    }
    // A move that starts between the two requests is in neither answer, so one idle poll is not
    // enough.
    const auto is_coming = [](const admin::PendingSplit& split) {
      return split.starts_in_s.has_value();
    };
    const bool idle =
        plan && remaining.moves == 0 && std::ranges::none_of(plan->splits_pending, is_coming);
    if (std::exchange(was_idle, idle) && idle) break;
    PauseAfterPoll(began);
  }
  printer.Show({});
  return {};
}

}  // namespace

int AwaitDrain(Context& context, std::uint32_t node, std::optional<std::uint32_t> disk) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  const std::string id = std::to_string(node);
  const std::string name = (disk ? "disk " + std::to_string(*disk) + " of node " : "node ") + id;
  const std::string undo =
      disk ? "disk undrain " + id + " " + std::to_string(*disk) : "node undrain " + id;
  const Status drained = PollDrain(context, node, disk, name);
  if (!drained && Interrupted()) {
    return context.FailWith(kExitInterrupted, "interrupted; the drain continues",
                            "to cancel it, run `decree " + undo + "`");
  }
  if (!drained) return context.Fail(drained.error());
  if (!context.json_wanted()) context.out << name << " is drained\n";
  return kExitOk;
}

int AwaitMaintenance(Context& context, std::uint32_t node) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  const std::string id = std::to_string(node);
  const Status relieved = PollMaintenance(context, node);
  if (!relieved) return Interrupted() ? kExitInterrupted : context.Fail(relieved.error());
  if (!context.json_wanted()) context.out << "node " << id << " leads no shard\n";
  return kExitOk;
}

int AwaitRebalance(Context& context) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  const Status settled = PollRebalance(context);
  if (settled) return kExitOk;
  return Interrupted() ? kExitInterrupted : context.Fail(settled.error());
}

void ShowRebalanceProgress(Context& context) {
  const auto moves = PollAdminOnce<admin::Moves>(context, "GET", kActiveMovesTarget);
  if (!moves) return context.Note("cannot read the active moves: " + moves.error().detail());
  const auto plan = PollAdminOnce<admin::Plan>(context, "POST", "/v1/admin/plan");
  const RemainingMoves remaining = RemainingInCluster(*moves, plan ? &*plan : nullptr);
  if (remaining.moves == 0) {
    context.out << (plan ? "\nNo moves are active or about to start.\n"
                         : "\nNo moves are active.\n");
    return;
  }
  MoveProgress progress;
  progress.Observe(remaining, 0);
  context.out << "\nRebalancing: " << FormatCount(remaining.active) << " active, "
              << progress.Remainder() << "\nto follow it, run: decree rebalance status --watch\n";
  if (!plan) context.Note("planned moves are not counted: " + plan.error().detail());
}

}  // namespace decree::cli
