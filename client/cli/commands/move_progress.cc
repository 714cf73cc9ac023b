#include "client/cli/commands/move_progress.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <tuple>

namespace decree::cli {
namespace {

// A move also takes time if its shard is empty. It counts like this many bytes.
constexpr double kFixedWorkOfMove = 1 << 20;
constexpr int kOverallBarWidth = 10;

void AddActiveMove(const admin::Move& move, RemainingMoves* remaining) {
  ++remaining->active;
  if (move.paused) ++remaining->paused;
  remaining->bytes_per_s += move.bytes_per_s;
}

double BytesLeft(std::uint64_t total, std::uint64_t done) {
  return static_cast<double>(total - std::min(total, done));
}

}  // namespace

RemainingMoves RemainingInCluster(const admin::Moves& active, const admin::Plan* plan) {
  RemainingMoves remaining;
  for (const admin::Move& move : active.moves) {
    AddActiveMove(move, &remaining);
    remaining.bytes += BytesLeft(move.bytes_total, move.bytes_done);
  }
  remaining.moves = remaining.active;
  if (plan == nullptr) return remaining;
  const auto key_of = [](const auto& move) { return std::tuple(move.shard, move.from, move.to); };
  std::set<decltype(key_of(admin::PlannedMove()))> switched_off;
  for (const admin::RejectedMove& move : plan->rejected) {
    if (move.rule == "switched_off") switched_off.insert(key_of(move));
  }
  std::uint64_t listed_bytes = 0;
  bool will_start = false;
  for (const admin::PlannedMove& move : plan->moves) {
    listed_bytes += move.bytes;
    will_start = !switched_off.contains(key_of(move));
    if (!will_start) continue;
    ++remaining.moves;
    remaining.bytes += static_cast<double>(move.bytes);
  }
  // A long plan lists only its first moves. The rest are assumed to be of the last one's kind.
  if (will_start) {
    remaining.moves += static_cast<double>(plan->more);
    remaining.bytes += BytesLeft(plan->bytes, listed_bytes);
  }
  return remaining;
}

RemainingMoves RemainingOnNode(const admin::Moves& active, const admin::Node& node,
                               const admin::Disk* disk) {
  const std::string& state = disk != nullptr ? disk->state : node.state;
  if (state == "drained" || state == "removed") return {};
  RemainingMoves remaining;
  std::uint64_t copied = 0;
  for (const admin::Move& move : active.moves) {
    if (move.from != node.id || (disk != nullptr && move.from_disk != disk->id)) continue;
    AddActiveMove(move, &remaining);
    copied += move.bytes_done;
  }
  // The placement group's replica is not among the node's `replicas`, and may be the last to go.
  const auto replicas = static_cast<double>(disk != nullptr ? disk->replicas : node.replicas);
  remaining.moves = std::max({replicas, remaining.active, 1.0});
  remaining.bytes = BytesLeft(disk != nullptr ? disk->replica_bytes : node.bytes, copied);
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
