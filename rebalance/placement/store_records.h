// The placement group's records of restores, shutdowns and scheduled backups, and their commands.
// Format level 8; docs/internals/backups.md has the rules.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "kv/api/restore.h"
#include "kv/base/codec.h"
#include "kv/base/time.h"

namespace decree::rebalance {

struct StoreRecord {
  StoreStatus status;
  // Grows with each change of the record, so a command that names it is a compare-and-set.
  std::uint64_t attempt = 0;
  std::string backup;      // identifies the one of the last restore
  bool automatic = false;  // --restore-if-new has begun that restore, and so may resume it
  // Each request for a shutdown gets its slot as a number. A backup counts for the shutdown only if
  // it began after a request whose number is at least `first_shutdown`.
  std::uint64_t first_shutdown = 0;
  std::uint64_t last_shutdown = 0;
  bool operator==(const StoreRecord&) const = default;
  DECREE_FIELDS(status, attempt, backup, automatic, first_shutdown, last_shutdown)
};

struct BackupScheduleRecord {
  std::string location;  // its name, which has no parameters; empty: no backups are due
  std::uint64_t every_ms = 0;
  std::uint64_t backup_time_ms = 0;  // of the last success; 0: there was none
  std::uint64_t content = 0;         // a digest of what that backup holds at least
  WallMs noted_ms = 0;               // when that success, or else the schedule, was recorded
  bool operator==(const BackupScheduleRecord&) const = default;
  DECREE_FIELDS(location, every_ms, backup_time_ms, content, noted_ms)
};

// Begins or resumes a restore. Answer: the attempt's number in `version`.
struct BeginRestore {
  std::uint64_t after = 0;  // StoreRecord::attempt, from before the restorer checked the store
  std::string backup;
  bool automatic = false;
  DECREE_FIELDS(after, backup, automatic)
};

// Admits clients again. Every shard must have fenced the attempt.
struct EndRestore {
  std::uint64_t attempt = 0;
  bool complete = false;  // otherwise the store keeps its identity, and the fields below are unused
  std::uint64_t store = 0;
  std::uint64_t generation = 0;
  std::string settings;  // as PlacementState::SaveSettings made them; may be empty
  DECREE_FIELDS(attempt, complete, store, generation, settings)
};

// An empty location ends the schedule. A `backup_time_ms` of 0 keeps the location's last success.
struct SetBackupSchedule {
  std::string location;
  std::uint64_t every_ms = 0;
  std::uint64_t backup_time_ms = 0;
  std::uint64_t content = 0;
  DECREE_FIELDS(location, every_ms, backup_time_ms, content)
};

// kReadOnly begins a shutdown or joins it, and answers with the request's number in `version`.
// kSaved names such a number. kNone ends the shutdown, unless a request has followed `number`.
struct SetShutdown {
  ShutdownPhase phase = ShutdownPhase::kNone;
  std::uint64_t number = 0;
  DECREE_FIELDS(phase, number)
};

}  // namespace decree::rebalance
