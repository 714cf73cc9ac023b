// Why a move waits or gives up. Decisions use the types; the sentences are only shown and stored.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "kv/base/c_locale.h"
#include "kv/base/time.h"
#include "rebalance/placement/placement.h"

namespace decree::rebalance {

// Why a move may not copy yet.
struct QueueWait {
  enum class Cause : std::uint8_t { kNoReports, kMovesIn, kMovesOut };
  Cause cause = Cause::kNoReports;
  NodeId node;  // 0: the disk is unknown
  std::size_t disk = 0;
  // A small move counts as a fraction of one.
  double running = 0;
  double limit = 0;
  double own = 0;
  bool behind_others = false;
};

// An operator's move is recorded at once, but copies nothing while its disks are at their limit.
struct Turn {
  std::optional<QueueWait> waits;
  std::optional<Gone> gives_way;  // a voter whose repair cannot wait that long
};

struct Stall {
  enum class Cause : std::uint8_t { kNoProgress, kOutrunByWrites };
  Cause cause = Cause::kNoProgress;
  std::string detail;
  Duration idle{};
  Stage stage = Stage::kIntent;
};

inline std::string Describe(const QueueWait& wait) {
  if (wait.cause == QueueWait::Cause::kNoReports) return "the nodes have not reported yet";
  const auto text = [](double moves) {
    return FormatDecimal(moves, 3, std::chars_format::general);
  };
  const std::string disk =
      wait.node ? "disk " + std::to_string(wait.disk) + " of node " + ToString(wait.node)
                : "a disk that is gone";
  return disk + " has " + text(wait.running) + " moves " +
         (wait.cause == QueueWait::Cause::kMovesIn ? "in" : "out") + " of " + text(wait.limit) +
         " at a time, " + (wait.behind_others ? "others wait before it, " : "") +
         "this one counts as " + text(wait.own);
}

inline std::string Describe(const Stall& stall) {
  if (stall.cause == Stall::Cause::kOutrunByWrites) return stall.detail;
  return "no progress for " + std::to_string(stall.idle / 1s) + " s at " +
         std::string(StageName(stall.stage)) + ": " + stall.detail;
}

}  // namespace decree::rebalance
