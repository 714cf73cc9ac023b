#include "client/cli/commands/stall_reporter.h"

#include <map>
#include <utility>

#include "client/bulk/admin_call.h"
#include "client/cli/commands/move_view.h"

namespace decree::cli {

std::string StallReporter::Observe(double progress) {
  constexpr std::chrono::seconds kStalledAfter{10};
  if (std::exchange(progress_, progress) != progress) {
    since_ = Clock::now();
    reported_.clear();
  }
  if (Clock::now() - since_ < kStalledAfter) return {};
  const std::string reasons = Explain();
  since_ = Clock::now();
  if (std::exchange(reported_, reasons) == reasons || reasons.empty()) return {};
  return "no progress for " + std::to_string(kStalledAfter.count()) + " s:\n" + reasons;
}

// Most shards wait for the same reason, so one stands for all that differ only in numbers.
std::string StallReporter::Explain() {
  const auto concerns = [this](const auto& move) { return !node_ || move.from == node_; };
  std::map<std::string, std::string> examples;
  std::uint64_t copied = 0;
  const auto active = bulk::CallAdmin<admin::Moves>(db_, "GET", "moves?ended=0");
  for (const admin::Move& move : active ? active->moves : std::vector<admin::Move>()) {
    if (!concerns(move)) continue;
    if (move.bytes_per_s > 0) copied += move.bytes_done;
    examples.emplace(move.stage, MoveLine(move));
  }
  if (std::exchange(copied_bytes_, copied) < copied) return {};  // a large shard takes a while
  const auto plan = bulk::CallAdmin<admin::Plan>(db_, "POST", "plan");
  for (const auto& move : plan ? plan->rejected : std::vector<admin::RejectedMove>()) {
    if (!concerns(move)) continue;
    const std::string reason = WordedCell(move.reason, move.reason_text);
    std::string kind = reason;
    std::erase_if(kind, [](char c) { return c >= '0' && c <= '9'; });
    examples.emplace(std::move(kind), "shard " + CellText(move.shard) + ": " + reason);
  }
  std::string lines;
  for (const auto& [kind, example] : examples) lines += "  " + Printable(example) + '\n';
  if (!lines.empty()) return lines;
  return std::string(plan ? "  the planner names no obstacle" : "  the plan is unavailable") +
         "; see `decree status`\n";
}

}  // namespace decree::cli
