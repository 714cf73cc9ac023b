#include "bench/demo/demo_moves.h"

#include <algorithm>
#include <cmath>
#include <ostream>

#include "client/cli/commands/move_view.h"

namespace decree::cli {
namespace {

constexpr auto kHeadEvery = std::chrono::seconds(3);
constexpr std::size_t kMostLines = 8;

}  // namespace

void MoveBoard::Ignore(const admin::Moves& listed) {
  for (const admin::Move& move : listed.moves) {
    if (move.ended()) ended_.insert(move.id);
  }
}

void MoveBoard::End(const admin::Move& move) {
  ended_.insert(move.id);
  const bool done = move.done();
  ++(done ? done_ : rolled_back_);
  if (done) bytes_ += static_cast<double>(move.bytes_total);
  longest_pause_ms_ = std::max(longest_pause_ms_, move.switch_pause_ms.value_or(0));
  out_ << "  " << MoveLine(move) << '\n';
}

void MoveBoard::Erase() {
  for (; drawn_ > 0; --drawn_) out_ << "\x1b[A\x1b[K";
}

void MoveBoard::Interject(const std::string& lines) {
  if (!lines.empty()) Erase();
  out_ << lines << std::flush;
}

void MoveBoard::Update(const admin::Moves& listed, const std::function<std::string()>& head) {
  Erase();
  std::vector<std::string> active;
  for (const admin::Move& move : listed.moves) {
    if (ended_.contains(move.id)) continue;
    if (move.ended()) {
      End(move);
    } else {
      active.push_back("  " + MoveLineWithBar(move));
    }
  }
  const auto now = Clock::now();
  if (!terminal_ && now < next_head_) return;
  next_head_ = now + kHeadEvery;
  out_ << head() << '\n';
  if (terminal_) {
    for (std::size_t i = 0; i < std::min(active.size(), kMostLines); ++i) out_ << active[i] << '\n';
    drawn_ = 1 + std::min(active.size(), kMostLines);
  }
  out_ << std::flush;
}

Spread SpreadOf(const admin::Nodes& listed) {
  Spread spread;
  double sum = 0;
  for (const admin::Node& node : listed.nodes) {
    if (node.removed()) continue;
    const auto replicas = static_cast<double>(node.replicas);
    spread.replicas.emplace_back(node.id, static_cast<std::uint32_t>(replicas));
    sum += replicas;
  }
  spread.mean = sum / std::max(1.0, static_cast<double>(spread.replicas.size()));
  for (const auto& [node, count] : spread.replicas) {
    spread.furthest = std::max(spread.furthest, std::abs(count - spread.mean));
  }
  spread.even = spread.furthest <= std::max(spread.mean * 0.05, 1.0);
  return spread;
}

std::string Spread::ToString() const {
  std::string text;
  for (const auto& [node, count] : replicas) {
    text += (text.empty() ? "" : " ") + std::to_string(count);
  }
  return text;
}

}  // namespace decree::cli
