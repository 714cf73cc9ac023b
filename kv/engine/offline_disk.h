// The data directory of a node that does not run, opened although its databases may be damaged.
//
// As a Disk it changes nothing: writes to the metadata and to opened rows stay in memory, and the
// log must only be read. Only the calls under "changes" reach the files. Each of them is durable on
// return. All calls block, and come from one thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/engine/disk.h"

namespace decree::store {

using RowSink = std::function<Status(std::string_view key, std::string_view value)>;

// Views of parts of a replica's rows. Their keys may be deleted and their values outdated.
using PartialViews = std::vector<std::unique_ptr<RowView>>;

// What makes a node refuse a whole directory, apart from its databases.
struct DirectoryDamage {
  std::optional<Error> identity;  // the incarnation is 0 until AssumeIdentity
  std::optional<Error> log;       // log() serves the records that can be read
  std::optional<Error> failure_mark;
  bool log_has_gaps = false;  // synced records may be missing

  const std::optional<Error>& first() const {
    return identity ? identity : log ? log : failure_mark;
  }
};

class OfflineDisk : public Disk {
 public:
  struct Rows {
    std::unique_ptr<Engine> engine;    // a read that needs a damaged file fails with kCorruption
    std::optional<Error> bad_current;  // they were opened through the only manifest instead
    std::optional<Error> bad_file;     // a table or blob file
    // The writes in memory so far and, if a table is damaged, the others. Set with `bad_file`.
    std::function<Result<PartialViews>()> intact_parts;
  };

  // ---- reading ----
  // Verifies every file. Rows that were never created are empty. kCorruption: they do not open.
  virtual Result<Rows> ReadRows(ReplicaKey key) = 0;
  virtual std::unique_ptr<Engine> NewEmptyRows() = 0;
  // Reads the replica's files without interpreting them. RocksDB reports some refused calls as
  // corruption, so damage is proven only if this succeeds.
  virtual Status CheckAccess(ReplicaKey key) = 0;
  // Why a node could not open the metadata. What could still be read is served by GetMeta.
  virtual const std::optional<Error>& meta_damage() const = 0;
  virtual const DirectoryDamage& directory_damage() const = 0;
  // No gap in the log can hide a slot above those that it has of this replica.
  virtual bool LogKnowsLastSlot(ReplicaKey key) const = 0;
  // In memory, in place of a damaged identity.
  virtual void AssumeIdentity(Incarnation incarnation, FormatLevel level) = 0;
  // A new directory, for the files that this recovery keeps. Nothing ever deletes it.
  virtual const std::string& kept_path() const = 0;
  virtual const std::vector<std::string>& earlier_kept_paths() const = 0;

  // ---- changes ----
  // These four write under kept_path, and leave the originals in place.
  virtual Status KeepReport(std::string_view text) = 0;
  virtual Status KeepRows(ReplicaKey key) = 0;
  virtual Status KeepMeta() = 0;
  virtual Status KeepDirectoryFiles() = 0;  // those of directory_damage
  // After a crash in these, or in RemoveRows, the replica has its old rows or the new ones.
  virtual Status RepairCurrent(ReplicaKey key) = 0;
  virtual Status ReplaceRows(ReplicaKey key, const std::function<Status(const RowSink&)>& fill) = 0;
  // Stores the metadata as it is in memory. A crash may leave damaged metadata missing instead.
  virtual Status SaveMeta() = 0;
  // Ends the directory's damage, so a node starts from then on: call it last. A new log has the
  // readable records above `trims`, which the stored rows must cover. After a crash, either some of
  // the damage is left or all is done.
  virtual Status RepairDirectory(const std::map<ReplicaKey, Slot>& trims) = 0;
};

}  // namespace decree::store
