// The overall progress of many moves, with an ETA. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/cli/output.h"
#include "kv/json/admin_moves.h"

namespace decree::cli {

struct RemainingMoves {
  double moves = 0;  // active or still to start
  double active = 0;
  double paused = 0;       // of the active ones
  double bytes = 0;        // still to copy
  double bytes_per_s = 0;  // of all active moves together
};

// `plan` is null if it is unknown. Planned moves of a kind that is switched off do not count.
RemainingMoves RemainingInCluster(const admin::Moves& active, const admin::Plan* plan);
RemainingMoves RemainingOnNode(const admin::Moves& active, const admin::Node& node,
                               const admin::Disk* disk = nullptr);

// Progress is relative to the most work that was seen, as the cluster records no start of a
// rebalance.
class MoveProgress {
 public:
  // `seconds` is the time of the observation, on any clock that does not go back.
  void Observe(const RemainingMoves& remaining, double seconds);

  // "[####......] 40 %, 12 moves and 1.2 GiB left, ETA 1m05s"
  std::string Line() const;
  std::string Remainder() const;  // the part of Line after the percentage
  json::object Json() const;
  int Percent() const;
  std::optional<double> EtaSeconds() const;

 private:
  RemainingMoves remaining_;
  double work_ = 0;
  double seconds_ = 0;
  double most_work_ = 0;
  double most_work_seconds_ = 0;
};

}  // namespace decree::cli
