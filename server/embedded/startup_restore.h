// --restore-if-new. Each node waits until the location is empty or holds a backup of its cluster.
// If it holds only those of other clusters, the placement leader restores the newest and then makes
// a backup. The nodes serve no client meanwhile, so a new leader can resume the restore. One thread
// uses it, and blocks.
#pragma once

#include <optional>
#include <string>

#include "client/backup/restore/location_source.h"
#include "server/embedded/backup_host.h"

namespace decree {

class StartupRestore {
 public:
  StartupRestore(BackupHost& host, objects::Location location, std::string scratch_parent);

  // Success without the end of the node's wait: another node is to restore.
  Status Step();

 private:
  Status RestoreAndTakeOver(const bulk::Repository& repository);
  Status RestoreWhileLeading(const bulk::Repository& repository);
  Status Restore(const bulk::Repository& repository, Client& db);

  BackupHost& host_;
  const objects::Location location_;
  const std::string scratch_parent_;
  // These spare the next Step the work that is done.
  std::optional<bulk::BackupId> fetched_id_;
  std::unique_ptr<bulk::RestoreSource> fetched_;
  bool restored_ = false;
  bool may_resume_ = false;  // the store's keys can only be those of a restore at a start
};

}  // namespace decree
