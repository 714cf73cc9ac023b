#include "kv/engine/rocksdb/disk/file_disk_rows.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "kv/base/bug.h"
#include "kv/engine/rocksdb/database/rocks_sequence.h"
#include "kv/engine/rocksdb/files/rocks_directory.h"
#include "kv/engine/rocksdb/integrity/rocks_opening.h"
#include "kv/engine/rocksdb/read/rocks_snapshot.h"

namespace decree::store {
namespace {

constexpr std::string_view kNew = ".new";

std::string NameOf(ReplicaKey key) { return ToString(key.shard) + "-" + ToString(key.replica); }

std::optional<ReplicaKey> KeyOf(const std::string& name) {
  ReplicaKey key;
  const char* end = name.data() + name.size();
  const auto shard = std::from_chars(name.data(), end, key.shard.value);
  if (shard.ec != std::errc() || shard.ptr == end || *shard.ptr != '-') return std::nullopt;
  const auto replica = std::from_chars(shard.ptr + 1, end, key.replica.value);
  if (replica.ec != std::errc() || replica.ptr != end || NameOf(key) != name) return std::nullopt;
  return key;
}

}  // namespace

FileDiskRows::FileDiskRows(std::string directory, std::uint64_t open_files,
                           std::shared_ptr<RocksShared> shared, EnginePools pools,
                           std::shared_ptr<Files> files, LazyLimits lazy)
    : rows_(directory + "/rows"),
      staging_(directory + "/staging"),
      evidence_(directory + "/evidence"),
      shared_(std::move(shared)),
      pools_(std::move(pools)),
      files_(std::move(files)),
      open_files_(open_files),
      lazy_(lazy) {}

std::string FileDiskRows::RowPath(ReplicaKey key) const { return rows_ + "/" + NameOf(key); }

std::string FileDiskRows::FreshName() { return staging_ + "/place-" + std::to_string(++fresh_); }

Result<bool> FileDiskRows::NeverCreated(const std::string& path) const {
  const Result<std::vector<std::string>> names = ListIfPresent(*files_, path);
  if (!names) return names.error();
  return !HoldsDatabase(*names);
}

Status FileDiskRows::Prepare(bool create) {
  if (!create && !MayExist(*files_, rows_)) {
    return Error(Errc::kCorruption, rows_ + ": missing from the data directory");
  }
  if (!DECREE_BUG(STAGING_KEPT)) {
    if (Status removed = files_->RemoveTree(staging_); !removed) return removed;
  }
  if (Status made = files_->MakeDirectory(rows_); !made) return made;
  if (Status made = files_->MakeDirectory(staging_); !made) return made;
  // A directory may have got its name just before a process was killed.
  if (Status synced = SyncRows(); !synced) return synced;
  const Result<std::vector<std::string>> names = files_->List(rows_);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const std::string path = rows_ + "/" + name;
    if (!name.ends_with(kNew)) continue;
    if (Status done = FinishReplace(path.substr(0, path.size() - kNew.size())); !done) return done;
  }
  return {};
}

// Waits without the mutex: the jobs waited for may stand behind one that needs it.
Status FileDiskRows::AwaitClosed(ReplicaKey key) {
  std::shared_ptr<RowsUse> use;
  {
    const std::lock_guard lock(mutex_);
    const auto it = uses_.find(key);
    if (it == uses_.end()) return {};
    use = it->second;
  }
  pools_.jobs->Help(*use);
  if (Status closed = use->AwaitClosed(); !closed) {
    return Error(Errc::kConflict, RowPath(key) + ": " + closed.error().detail());
  }
  const std::lock_guard lock(mutex_);
  const auto it = uses_.find(key);
  if (it != uses_.end() && it->second == use) uses_.erase(it);
  return {};
}

// The caller holds the mutex.
Status FileDiskRows::CheckUnused(ReplicaKey key) const {
  if (!uses_.contains(key)) return {};
  return Error(Errc::kConflict, RowPath(key) + ": the database is still open");
}

Result<std::unique_ptr<Engine>> FileDiskRows::Open(ReplicaKey key, Slot trimmed) {
  if (Status closed = AwaitClosed(key); !closed) return closed.error();
  std::unique_lock lock(mutex_);
  if (Status unused = CheckUnused(key); !unused) return unused.error();
  return OpenAndUnlock(key, trimmed, std::move(lock));
}

// One more replica: refused unless there is a descriptor for its manifest and one for a table.
Status FileDiskRows::MakeRoom(const std::string& path) {
  std::uint64_t open = uses_.size();
  if (open >= open_files_ / 2) {  // some of them may have closed
    const auto alive = [](const auto& entry) { return entry.second->engine_alive(); };
    open = static_cast<std::uint64_t>(std::ranges::count_if(uses_, alive));
  }
  if (open >= open_files_ / 2) {
    return Error(Errc::kImpossible, path + ": " + std::to_string(open) +
                                        " replicas are open on this disk, the maximum for " +
                                        std::to_string(open_files_) +
                                        " open files; raise the limit (ulimit -n)");
  }
  shared_->tables().SetLimit(open_files_ - open - 1);
  return {};
}

// The entry in uses_ keeps others away from the directory, so databases open side by side.
Result<std::unique_ptr<Engine>> FileDiskRows::OpenAndUnlock(ReplicaKey key, Slot trimmed,
                                                            std::unique_lock<std::mutex> lock) {
  const std::string path = RowPath(key);
  if (Status finished = FinishReplace(path); !finished) return finished.error();
  if (Status room = MakeRoom(path); !room) return room.error();
  const Result<bool> create = NeverCreated(path);
  if (!create) return create.error();
  if (*create) {
    if (Status made = files_->MakeDirectory(path); !made) return made.error();
  }
  const auto use = uses_[key] = std::make_shared<RowsUse>();
  lock.unlock();
  LazyDatabase::Options options{path, staging_, shared_, pools_, use, lazy_};
  auto database = *create ? std::make_shared<LazyDatabase>(std::move(options), nullptr, nullptr)
                          : OpenExisting(std::move(options), trimmed);
  if (database) return NewLazyEngine(*std::move(database), databases_);
  use->EngineGone();
  return database.error();
}

// The replica loads its state through a view. Releasing the first view of a writable instance makes
// RocksDB rewrite each bottom table that it has only moved there, which is most after ordered
// writes.
Result<std::shared_ptr<LazyDatabase>> FileDiskRows::OpenExisting(LazyDatabase::Options options,
                                                                 Slot trimmed) {
  // The log replays what follows its trim, so any state from there on will do.
  const RowsState expected{trimmed, std::nullopt};
  auto settled = OpenIfSettled(options, expected);
  if (!settled) return settled.error();
  if (*settled) return std::make_shared<LazyDatabase>(std::move(options), nullptr, *settled);
  auto writable = OpenStoredRows(options.directory(), RocksAccess::kReadWrite, expected);
  if (!writable) return writable.error();
  return std::make_shared<LazyDatabase>(std::move(options), *std::move(writable), nullptr);
}

// Opens the database read-only. Null if it has a compaction to run, leftover files to delete or
// rows at sequence number 0.
Result<std::shared_ptr<RocksDatabase>> FileDiskRows::OpenIfSettled(
    const LazyDatabase::Options& options, const RowsState& expected) {
  auto database = OpenStoredRows(options.directory(), RocksAccess::kReadOnly, expected);
  // One failed call does not show that the disk has failed.
  if (!database && database.error() != Errc::kCorruption)
    database = OpenStoredRows(options.directory(), RocksAccess::kReadOnly, expected);
  if (!database) return database;
  const Result<std::vector<std::string>> names = files_->List(options.path);
  if (!names) return names.error();
  const auto data_files = static_cast<std::size_t>(std::ranges::count_if(*names, IsDataFile));
  if ((*database)->NeedsCompaction() || (*database)->CountDataFiles() != data_files ||
      (data_files > 0 && IsAtSequenceZero((*database)->db()))) {
    return std::shared_ptr<RocksDatabase>();
  }
  // The replica takes these rows for durable, but a killed process may not have synced their last
  // change. Tables are synced before the manifest names them.
  for (const std::string& name : *names) {
    if (!IsManifest(name)) continue;
    const auto manifest = files_->Open(options.path + "/" + name, File::Mode::kReadWrite);
    if (!manifest) return manifest.error();
    if (Status synced = (*manifest)->Sync(); !synced) return synced.error();
  }
  if (Status synced = files_->SyncDirectory(options.path); !synced) return synced.error();
  return database;
}

// Out of the way at once, its bytes freed afterwards. What is left is removed at the next start.
Status FileDiskRows::MoveAside(const std::string& path) {
  const std::string aside = FreshName();
  if (Status renamed = files_->Rename(path, aside); !renamed) return renamed;
  if (Status synced = SyncRows(); !synced) return synced;
  pools_.removals->Submit(nullptr, [files = files_, aside] {
    [[maybe_unused]] const Status best_effort = files->RemoveTree(aside);
  });
  return {};
}

// One replica's rows at most, or evidence would fill the disk.
Status FileDiskRows::MoveToEvidence(const std::string& path) {
  const Result<bool> former = files_->Exists(evidence_);
  if (!former) return former.error();
  if (*former) {
    if (Status moved = MoveAside(evidence_); !moved) return moved;
  }
  if (Status made = files_->MakeDirectory(evidence_); !made) return made;
  const std::string name = path.substr(path.rfind('/'));
  if (Status renamed = files_->Rename(path, evidence_ + name); !renamed) return renamed;
  if (Status synced = files_->SyncDirectory(evidence_); !synced) return synced;
  return SyncRows();
}

Status FileDiskRows::Remove(ReplicaKey key) { return TakeOut(key, &FileDiskRows::MoveAside); }

Status FileDiskRows::KeepAside(ReplicaKey key) {
  return TakeOut(key, &FileDiskRows::MoveToEvidence);
}

Status FileDiskRows::TakeOut(ReplicaKey key, Status (FileDiskRows::*aside)(const std::string&)) {
  if (Status closed = AwaitClosed(key); !closed) return closed;
  const std::lock_guard lock(mutex_);
  if (Status unused = CheckUnused(key); !unused) return unused;
  if (Status finished = FinishReplace(RowPath(key)); !finished) return finished;
  const Result<bool> exists = files_->Exists(RowPath(key));
  if (!exists) return exists.error();
  return *exists ? (this->*aside)(RowPath(key)) : Status();
}

Result<std::vector<ReplicaKey>> FileDiskRows::List() {
  const Result<std::vector<std::string>> names = files_->List(rows_);
  if (!names) return names.error();
  std::vector<ReplicaKey> keys;
  for (const std::string& name : *names) {
    if (const std::optional<ReplicaKey> key = KeyOf(name)) keys.push_back(*key);
  }
  std::sort(keys.begin(), keys.end());
  return keys;
}

// Once rows/S-R.new exists, the new rows are complete and decided, and everybody who meets it goes
// on from there: old rows aside, new ones into their place. A power loss may take the last rename
// back; then the start makes it again.
Status FileDiskRows::FinishReplace(const std::string& path) {
  const std::string decided = path + std::string(kNew);
  const Result<bool> is_decided = files_->Exists(decided);
  if (!is_decided) return is_decided.error();
  if (!*is_decided) return {};
  const Result<bool> has_old = files_->Exists(path);
  if (!has_old) return has_old.error();
  if (*has_old && !DECREE_BUG(IMPORT_KEEPS_OLD_ROWS)) {
    if (Status moved = MoveAside(path); !moved) return moved;
  }
  return files_->Rename(decided, path);
}

Status FileDiskRows::CheckStaged(const std::string& staged, const FileChecksums& sums) {
  return CheckRocksFiles(staged, *shared_, sums);
}

Result<std::unique_ptr<Engine>> FileDiskRows::Replace(ReplicaKey key, const std::string& staged) {
  if (Status closed = AwaitClosed(key); !closed) return closed.error();
  std::unique_lock lock(mutex_);
  if (Status unused = CheckUnused(key); !unused) return unused.error();
  const std::string path = RowPath(key);
  if (Status finished = FinishReplace(path); !finished) return finished.error();
  if (Status renamed = files_->Rename(staged, path + std::string(kNew)); !renamed) {
    return renamed.error();
  }
  if (Status synced = SyncRows(); !synced) return synced.error();
  return OpenAndUnlock(key, {}, std::move(lock));
}

}  // namespace decree::store
