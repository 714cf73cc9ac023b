#include "client/cli/commands/move_progress.h"

#include <algorithm>
#include <cmath>
#include <set>

namespace decree::cli {
namespace {

// A move also takes time if its shard is empty. It counts like this many bytes.
constexpr double kFixedWorkOfMove = 1 << 20;
constexpr int kOverallBarWidth = 10;

void AddActiveMove(const json::value& move, RemainingMoves* remaining) {
  ++remaining->active;
  if (Field(move, "error") == "paused by an operator") ++remaining->paused;
  remaining->bytes_per_s += Number(move, "bytes_per_s");
}

std::string PlannedMoveKey(const json::value& move) {
  return Field(move, "shard") + " " + Field(move, "from") + " " + Field(move, "to");
}

}  // namespace

RemainingMoves RemainingInCluster(const json::value& active_moves, const json::value& plan) {
  RemainingMoves remaining;
  for (const json::value& move : List(active_moves, "moves")) {
    AddActiveMove(move, &remaining);
    remaining.bytes += std::max(0.0, Number(move, "bytes_total") - Number(move, "bytes_done"));
  }
  remaining.moves = remaining.active;
  std::set<std::string> switched_off;
  for (const json::value& move : List(plan, "rejected")) {
    if (Field(move, "rule") == "switched_off") switched_off.insert(PlannedMoveKey(move));
  }
  double unlisted_bytes = Number(plan, "bytes");
  bool will_start = false;
  for (const json::value& move : List(plan, "moves")) {
    unlisted_bytes -= Number(move, "bytes");
    will_start = !switched_off.contains(PlannedMoveKey(move));
    if (!will_start) continue;
    ++remaining.moves;
    remaining.bytes += Number(move, "bytes");
  }
  // A long plan lists only its first moves. The rest are assumed to be of the last one's kind.
  if (will_start) {
    remaining.moves += Number(plan, "more");
    remaining.bytes += unlisted_bytes;
  }
  return remaining;
}

RemainingMoves RemainingOnNode(const json::value& active_moves, const json::value& node,
                               const json::value* disk) {
  const json::value& part = disk != nullptr ? *disk : node;
  RemainingMoves remaining;
  double copied = 0;
  for (const json::value& move : List(active_moves, "moves")) {
    if (Field(move, "from") != Field(node, "id")) continue;
    if (disk != nullptr && Field(move, "from_disk") != Field(*disk, "id")) continue;
    AddActiveMove(move, &remaining);
    copied += Number(move, "bytes_done");
  }
  if (Field(part, "state") == "drained" || Field(part, "state") == "removed") return {};
  // The placement group's replica is not among the node's `replicas`, and may be the last to go.
  remaining.moves = std::max({Number(part, "replicas"), remaining.active, 1.0});
  remaining.bytes =
      std::max(0.0, Number(part, disk != nullptr ? "replica_bytes" : "bytes") - copied);
  return remaining;
}

void MoveProgress::Observe(const RemainingMoves& remaining, double seconds) {
  remaining_ = remaining;
  seconds_ = seconds;
  work_ = remaining.bytes + remaining.moves * kFixedWorkOfMove;
  if (work_ < most_work_) return;
  most_work_ = work_;
  most_work_seconds_ = seconds;
}

int MoveProgress::Percent() const {
  return work_ == 0 ? 100 : static_cast<int>(100 * (most_work_ - work_) / most_work_);
}

std::optional<double> MoveProgress::EtaSeconds() const {
  if (work_ == 0) return 0;
  if (remaining_.active > 0 && remaining_.paused == remaining_.active) return std::nullopt;
  if (work_ < most_work_) return work_ * (seconds_ - most_work_seconds_) / (most_work_ - work_);
  if (remaining_.bytes_per_s > 0) return remaining_.bytes / remaining_.bytes_per_s;
  return std::nullopt;
}

std::string MoveProgress::Line() const {
  const auto full = static_cast<std::size_t>(Percent() * kOverallBarWidth / 100);
  return "[" + std::string(full, '#') + std::string(kOverallBarWidth - full, '.') + "] " +
         std::to_string(Percent()) + " %, " + Remainder();
}

std::string MoveProgress::Remainder() const {
  if (work_ == 0) return "no moves left";
  std::string line = FormatCount(remaining_.moves) + (remaining_.moves == 1 ? " move" : " moves") +
                     " and " + FormatBytes(remaining_.bytes) + " left, ";
  if (remaining_.paused > 0) line += FormatCount(remaining_.paused) + " paused, ";
  const std::optional<double> eta = EtaSeconds();
  return line + "ETA " + (eta ? FormatSeconds(*eta) : "unknown");
}

json::object MoveProgress::Json() const {
  const std::optional<double> eta = EtaSeconds();
  return {{"percent", Percent()},
          {"moves_left", std::llround(remaining_.moves)},
          {"moves_active", std::llround(remaining_.active)},
          {"moves_paused", std::llround(remaining_.paused)},
          {"bytes_left", std::llround(remaining_.bytes)},
          {"eta_s", eta ? json::value(std::llround(*eta)) : json::value()}};
}

}  // namespace decree::cli
