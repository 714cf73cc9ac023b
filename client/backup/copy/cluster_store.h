// What the placement group knows of its store: its identity, its settings, the fact of a restore,
// and the schedule of backups (docs/internals/backups.md). Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "decree/backup.h"
#include "decree/client.h"
#include "kv/api/restore.h"

namespace decree::bulk {

struct RestoreFact {
  RestorePhase phase = RestorePhase::kNone;
  std::uint64_t attempt = 0;
  std::string backup;  // as in BackupDescription::id
  bool automatic = false;
};

struct RecordedSchedule {
  std::string location;  // empty: no backups are due
  std::chrono::milliseconds every{0};
  std::uint64_t time_ms = 0;  // of the last backup; 0: there was none
  std::uint64_t content = 0;  // ReadContentDigest from before that backup; 0: unknown
};

struct ClusterStore {
  StoreMetadata metadata;
  bool has_tokens = true;  // false: `metadata` lacks them, because they need the role admin
  RestoreFact restore;
  RecordedSchedule schedule;
};

// A node of release 0.7.0 knows none of this, so the result then has its defaults.
Result<ClusterStore> ReadClusterStore(const Client& db, std::chrono::milliseconds timeout);
// A `time_ms` of 0 keeps the last backup. kImpossible: the cluster is below format level 8.
Status RecordSchedule(const Client& db, const RecordedSchedule& schedule,
                      std::chrono::milliseconds timeout);
// Changes with every write, expiry and split, and with `settings`. 0: the cluster is below level 8.
Result<std::uint64_t> ReadContentDigest(const Client& db, const std::string& settings,
                                        std::chrono::milliseconds timeout);

}  // namespace decree::bulk
