// The cluster's wall-clock time, for commands that turn a stored expiry time into a TTL. The clock
// of the machine that runs the command may be wrong.
#pragma once

#include <chrono>
#include <cstdint>

#include "decree/client.h"

namespace decree::bulk {

std::uint64_t WallMsNow();  // of this machine, since 1970

class ClusterTime {
 public:
  ClusterTime() = default;  // this machine's
  // Falls back to this machine's clock if the cluster does not tell its time.
  static ClusterTime Ask(Client& db, std::chrono::milliseconds timeout);

  std::uint64_t NowMs() const { return FromWallMs(WallMsNow()); }
  std::uint64_t FromWallMs(std::uint64_t wall_ms) const {
    return wall_ms + static_cast<std::uint64_t>(ahead_ms_);
  }

 private:
  std::int64_t ahead_ms_ = 0;  // of this machine
};

}  // namespace decree::bulk
