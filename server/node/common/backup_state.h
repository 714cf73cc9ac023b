// What a node knows of scheduled backups. They are made outside NodeCore, on a thread of their own.
#pragma once

#include <string>

#include "kv/api/backup_state.h"
#include "kv/base/time.h"

namespace decree::node {

struct BackupConfig {
  std::string location;  // its name, which has no parameters; empty: no scheduled backups
  Duration every{};
  bool restore_if_new = false;  // a cluster that this node founds waits for a restore
};

// For the status, the alarms and the metrics.
struct BackupStatus {
  BackupConfig config;  // the cluster's schedule, if this node has none
  BackupState state;
  bool scheduled_here = false;
  bool awaits_restore = false;
  bool stale = false;  // only the placement leader can tell
};

inline constexpr char kAwaitsRestore[] =
    "the store serves no data until --restore-if-new or `decree restore` has ended; see `decree "
    "status`";

inline constexpr char kReadOnlyStore[] =
    "the store is read-only, because stopped nodes have left it unable to make backups; start them "
    "again, or run `decree backups off`";

}  // namespace decree::node
