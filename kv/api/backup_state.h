// What the scheduler of backups tells its node, for the status, the alarms and the metrics.
#pragma once

#include <cstdint>
#include <string>

namespace decree {

struct BackupState {
  std::uint64_t time_ms = 0;         // of this cluster's newest backup; 0: none is known
  std::string error;                 // of the last attempt; empty after a success
  std::string prune_error;           // also names the backups that are lost
  bool displaced = false;            // `error` says that another cluster owns the location
  std::uint64_t failures = 0;        // since the process started
  std::uint64_t uploaded_bytes = 0;  // likewise
};

}  // namespace decree
