// What a node knows of scheduled backups. They are made outside NodeCore, on a thread of their own.
#pragma once

#include <cstdint>
#include <string>

#include "kv/base/time.h"

namespace decree::node {

struct BackupConfig {
  std::string location;  // its name, which has no parameters; empty: no scheduled backups
  Duration every{};
  bool restore_if_new = false;
};

// As the scheduler of backups last told it.
struct BackupState {
  std::uint64_t time_ms = 0;         // of this cluster's newest backup; 0: none is known
  std::string error;                 // of the last attempt; empty after a success
  std::string prune_error;           // also names missing packs
  std::uint64_t failures = 0;        // since the process started
  std::uint64_t uploaded_bytes = 0;  // likewise
};

// For the status, the alarms and the metrics.
struct BackupStatus {
  BackupConfig config;
  BackupState state;
  bool awaits_restore = false;
  bool stale = false;  // only the placement leader can tell
};

inline constexpr char kAwaitsRestore[] =
    "this node waits for --restore-if-new: it serves no data until the backup location is empty "
    "or its newest backup is restored";

}  // namespace decree::node
