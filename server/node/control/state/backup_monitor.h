// Keeps the state of scheduled backups, and decides when they are stale. Worker 0 only.
#pragma once

#include <cstdint>
#include <optional>

#include "rebalance/placement/store_records.h"
#include "server/node/common/backup_state.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

class BackupMonitor {
 public:
  explicit BackupMonitor(ControlContext& node) : node_(node) {}

  void Start();
  void SetState(BackupState state);
  void OnLeadership(bool leads);  // of the placement group

  // `schedule` is the placement group's, and `now` its time.
  BackupStatus status(const rebalance::BackupScheduleRecord& schedule, WallMs now) const;
  Status CheckRestoreWait() const;  // kUnavailable, with the last error, during a restore

 private:
  bool IsStale(std::uint64_t recorded_age_ms) const;

  ControlContext& node_;
  BackupState state_;
  Instant known_since_;  // when state_.time_ms last changed, or else the start
  // On the placement leader: from when on state_ counts as the result of its own look.
  std::optional<Instant> current_from_;
};

}  // namespace decree::node
