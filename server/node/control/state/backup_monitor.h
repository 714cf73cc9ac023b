// Keeps the state of scheduled backups, decides when they are stale, and remembers in meta/ how
// far the wait of restore_if_new has come. Worker 0 only.
#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "server/node/common/backup_state.h"
#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

class BackupMonitor {
 public:
  BackupMonitor(ControlContext& node, Catalogs& catalogs) : node_(node), catalogs_(catalogs) {}

  void Start(bool created);  // once the node knows its cluster; `created`: in this start
  void SetState(BackupState state);
  void OnLeadership(bool leads);  // of the placement group
  void EndRestoreWait(std::function<void(Status)> done);

  BackupStatus status() const;
  Status CheckRestoreWait() const;  // kUnavailable, with the last error, while the node waits

 private:
  bool IsStale() const;
  void Save(std::string_view key, const std::vector<Catalog*>& catalogs,
            std::function<void(Status)> done);

  ControlContext& node_;
  Catalogs& catalogs_;
  BackupState state_;
  Instant known_since_;  // when state_.time_ms last changed, or else the start
  // On the placement leader: from when on state_ counts as the result of its own look.
  std::optional<Instant> current_from_;
};

}  // namespace decree::node
