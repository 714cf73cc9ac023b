// The directories of the replicas' rows: how they are opened, replaced and removed so that a crash
// at any step leaves the old rows or the new ones (docs/internals/storage-formats.md, "Replacing
// rows").
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "kv/base/ids.h"
#include "kv/engine/disk.h"
#include "kv/engine/rocksdb/database/lazy_engine.h"
#include "kv/engine/rocksdb/database/rocks_engine.h"
#include "kv/engine/rocksdb/integrity/rocks_checksum.h"
#include "kv/fs/file_sync_failures.h"
#include "kv/fs/files.h"

namespace decree::store {

class FileDiskRows {
 public:
  // `open_files` descriptors are for the replicas: one for each manifest, the rest for tables.
  FileDiskRows(std::string directory, std::uint64_t open_files, std::shared_ptr<RocksShared> shared,
               EnginePools pools, std::shared_ptr<Files> files, LazyLimits lazy = {});

  // At start-up: empties staging and finishes replacements that were decided before a crash.
  // `create` makes the directories; without it missing ones are kCorruption.
  Status Prepare(bool create);

  // `trimmed` is the slot up to which the log has dropped the replica's records.
  Result<std::unique_ptr<Engine>> Open(ReplicaKey key, Slot trimmed = {});
  Status Remove(ReplicaKey key);
  Status KeepAside(ReplicaKey key);  // under evidence/, alone there
  Result<std::vector<ReplicaKey>> List();
  std::string RowPath(ReplicaKey key) const;
  // An unused path under staging/.
  std::string FreshName();
  // Opens the files of a staging directory as a database and closes them again. Those whose
  // checksums are given are not read.
  Status CheckStaged(const std::string& staged, const FileChecksums& sums);
  void Count(DiskCounts& counts) const {
    shared_->Count(counts);
    counts.max_replicas = open_files_ / 2;
  }
  const EnginePools& pools() const { return pools_; }
  void AllowBlobFiles() { shared_->AllowBlobFiles(); }
  void CloseIdleDatabases() { databases_->CloseIdle(shared_->Now()); }
  SpaceDemand Demand() const { return shared_->Demand(); }
  // Puts the synced and checked files of a staging directory in the place of the replica's rows,
  // and opens them.
  Result<std::unique_ptr<Engine>> Replace(ReplicaKey key, const std::string& staged);

 private:
  Status AwaitClosed(ReplicaKey key);
  Status CheckUnused(ReplicaKey key) const;
  Result<bool> NeverCreated(const std::string& path) const;
  Result<std::unique_ptr<Engine>> OpenAndUnlock(ReplicaKey key, Slot trimmed,
                                                std::unique_lock<std::mutex> lock);
  Result<std::shared_ptr<LazyDatabase>> OpenExisting(LazyDatabase::Options options, Slot trimmed);
  Result<std::shared_ptr<RocksDatabase>> OpenIfSettled(const LazyDatabase::Options& options,
                                                       const RowsState& expected);
  Status MakeRoom(const std::string& path);
  Status MoveAside(const std::string& path);
  Status TakeOut(ReplicaKey key, Status (FileDiskRows::*aside)(const std::string& path));
  Status MoveToEvidence(const std::string& path);
  Status FinishReplace(const std::string& path);
  Status SyncRows() { return files_->SyncDirectory(rows_); }

  const std::string rows_;
  const std::string staging_;
  const std::string evidence_;
  const std::shared_ptr<RocksShared> shared_;
  const EnginePools pools_;
  const std::shared_ptr<Files> files_;
  const std::shared_ptr<LazyDatabases> databases_ = std::make_shared<LazyDatabases>();
  std::mutex mutex_;  // of uses_, and of the names in rows/
  std::map<ReplicaKey, std::shared_ptr<RowsUse>> uses_;
  const std::uint64_t open_files_;
  const LazyLimits lazy_;
  std::atomic<std::uint64_t> fresh_{0};
};

// Gathers received files in a directory under staging/, which it makes when it first needs it.
std::unique_ptr<Staging> MakeFileStaging(FileDiskRows& rows, std::shared_ptr<Files> files,
                                         SyncFailures failures, ReplicaKey key,
                                         std::string directory);

}  // namespace decree::store
