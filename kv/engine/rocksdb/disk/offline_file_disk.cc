#include "kv/engine/rocksdb/disk/offline_file_disk.h"

#include <algorithm>
#include <map>
#include <utility>

#include "kv/base/check.h"
#include "kv/engine/layered_view.h"
#include "kv/engine/rocksdb/disk/file_disk_facts.h"
#include "kv/engine/rocksdb/disk/file_disk_failure.h"
#include "kv/engine/rocksdb/disk/file_disk_identity.h"
#include "kv/engine/rocksdb/disk/file_disk_rows.h"
#include "kv/engine/rocksdb/files/rocks_directory.h"
#include "kv/engine/rocksdb/read/rocks_view.h"
#include "kv/fs/file_limit.h"
#include "kv/wal/log_salvage.h"

namespace decree::store {
namespace {

std::shared_ptr<RocksShared> MakeOfflineShared(std::shared_ptr<Files> files) {
  RocksSharedOptions options;
  options.block_cache_bytes = std::uint64_t{8} << 20;
  options.files = std::move(files);
  return std::make_shared<RocksShared>(options);
}

std::unique_ptr<Engine> EngineOf(std::shared_ptr<LazyDatabase> database) {
  return NewLazyEngine(std::move(database), std::make_shared<LazyDatabases>());
}

Result<PartialViews> IntactPartsOf(LazyDatabase& database) {
  const LazyDatabase::Layers layers = database.layers();
  Result<std::unique_ptr<RowView>> tables = NewViewOfIntactTables(layers.read_only);
  if (!tables) return tables.error();
  PartialViews parts;
  parts.push_back(std::make_unique<LayeredView>(RowLayers{RowLayer{layers.changes}}, nullptr));
  if (*tables) parts.push_back(*std::move(tables));
  return parts;
}

class OfflineFileDisk final : public OfflineDisk {
 public:
  OfflineFileDisk(std::string path, std::shared_ptr<Files> files, std::unique_ptr<FileLock> lock,
                  std::unique_ptr<SalvagedLog> log)
      : path_(std::move(path)),
        files_(std::move(files)),
        lock_(std::move(lock)),
        log_(std::move(log)) {
    shared_->tables().SetLimit(OpenFileLimit() / 4);
  }
  ~OfflineFileDisk() override {
    pools_.jobs->Stop();
    for (const std::string& scratch : scratch_) {
      [[maybe_unused]] const Status or_at_the_next_start = files_->RemoveTree(scratch);
    }
  }
  Status Load();

  Incarnation incarnation() const override { return identity_.incarnation; }
  FormatLevel format_level() const override { return identity_.format_level; }
  Status RaiseFormatLevel(FormatLevel level) override {
    return level <= format_level() ? Status() : NotOffline();
  }
  const std::string& path() const override { return path_; }
  Log& log() override { return *log_; }
  DiskSpace space() const override { return files_->Space(path_); }
  void RunInBackground(Task job) override { job(); }
  void RunMetadataJob(Task job) override { job(); }
  std::unique_ptr<ScratchFile> NewScratchFile() override {
    return MakeScratchFile(files_, pools_.removals, rows_.FreshName());
  }

  Result<std::optional<std::string>> GetMeta(std::string_view key) override {
    const auto found = meta_.find(key);
    return found == meta_.end() ? std::optional<std::string>() : found->second;
  }
  Status PutMeta(std::string_view key, std::string_view value) override {
    meta_.insert_or_assign(std::string(key), std::string(value));
    return {};
  }
  Status PutMetaBatch(const MetaBatch& batch) override {
    for (const auto& [key, value] : batch) meta_.insert_or_assign(key, value);
    return {};
  }
  Status DeleteMeta(std::string_view /*key*/) override { return NotOffline(); }
  Result<MetaBatch> ListMeta(std::string_view prefix) override {
    MetaBatch found;
    for (const auto& [key, value] : meta_) {
      if (key.starts_with(prefix)) found.emplace_back(key, value);
    }
    return found;
  }

  Result<std::unique_ptr<Engine>> OpenRows(ReplicaKey key) override {
    Result<Rows> rows = ReadRows(key);
    if (!rows) return rows.error();
    return std::move(rows->engine);
  }
  Result<std::unique_ptr<Staging>> Stage(ReplicaKey /*key*/) override { return NotOffline(); }
  Status RemoveRows(ReplicaKey key) override {
    const Status prepared = PrepareRows();
    return prepared ? rows_.Remove(key) : prepared;
  }
  Result<std::vector<ReplicaKey>> ListRows() override {
    if (!had_rows_) return std::vector<ReplicaKey>();
    return rows_.List();
  }
  std::string RowsPath(ReplicaKey key) const override { return rows_.RowPath(key); }

  Result<Rows> ReadRows(ReplicaKey key) override;
  std::unique_ptr<Engine> NewEmptyRows() override { return EngineOf(InMemoryOver(nullptr)); }
  Status CheckAccess(ReplicaKey key) override {
    const Result<std::string> directory = FindRows(key);
    return directory ? ReadAllFiles(*files_, *directory) : directory.error();
  }
  const std::optional<Error>& meta_damage() const override { return meta_damage_; }
  const DirectoryDamage& directory_damage() const override { return damage_; }
  bool LogKnowsLastSlot(ReplicaKey key) const override { return log_->KnowsLastSlot(key); }
  void AssumeIdentity(Incarnation incarnation, FormatLevel level) override {
    DECREE_CHECK(damage_.identity && incarnation && level <= kNewestFormatLevel);
    identity_ = {incarnation, false, level};
  }
  const std::string& kept_path() const override { return kept_path_; }
  const std::vector<std::string>& earlier_kept_paths() const override { return earlier_kept_; }

  Status KeepReport(std::string_view text) override {
    Status status = MakeDirectories(*files_, kept_path_);
    if (status) status = ReplaceFile(*files_, kept_path_ + "/REPORT", text);
    return status ? files_->SyncNameOf(kept_path_) : status;
  }
  Status KeepRows(ReplicaKey key) override {
    const Result<std::string> directory = FindRows(key);
    if (!directory) return directory.error();
    return CloneDatabase(*files_, *directory, kept_path_ + RowsPath(key).substr(path_.size()));
  }
  Status KeepMeta() override { return CloneDatabase(*files_, meta_path_, kept_path_ + "/meta"); }
  Status KeepDirectoryFiles() override;
  Status RepairCurrent(ReplicaKey key) override {
    const Status prepared = PrepareRows();
    return prepared ? CorrectCurrentIn(RowsPath(key)) : prepared;
  }
  Status ReplaceRows(ReplicaKey key, const std::function<Status(const RowSink&)>& fill) override;
  Status SaveMeta() override;
  Status RepairDirectory(const std::map<ReplicaKey, Slot>& trims) override;

 private:
  Error NotOffline() const { return {Errc::kImpossible, path_ + " is open only for a recovery"}; }
  Status PrepareRows() {
    return std::exchange(rows_prepared_, true) ? Status() : rows_.Prepare(/*create=*/true);
  }
  Result<std::string> FindRows(ReplicaKey key) const;
  Result<std::string> NewScratchDirectory();
  Status CorrectCurrentIn(const std::string& directory);
  Result<std::string> WithCorrectCurrent(const std::string& directory, std::optional<Error>& bad);
  std::shared_ptr<LazyDatabase> InMemoryOver(std::shared_ptr<RocksDatabase> stored);
  Status InspectDirectory();
  Status RewriteDatabases();
  Status ReplaceMeta();
  Status ReadMeta();
  Status WriteMeta(const std::string& directory, bool create);

  const std::string path_;
  const std::string meta_path_ = path_ + "/meta";
  const std::shared_ptr<Files> files_;
  const std::unique_ptr<FileLock> lock_;
  const std::unique_ptr<SalvagedLog> log_;
  DiskIdentity identity_;
  DirectoryDamage damage_;
  const std::shared_ptr<RocksShared> shared_ = MakeOfflineShared(files_);
  const EnginePools pools_{std::make_shared<BackgroundPool>(1)};
  FileDiskRows rows_{path_, OpenFileLimit() / 2, shared_, pools_, files_};
  FactMap meta_;
  std::optional<Error> meta_damage_;
  bool meta_is_whole_ = false;  // apart from its CURRENT file
  bool had_rows_ = false;       // the directory rows/
  bool rows_prepared_ = false;
  std::string kept_path_;
  std::vector<std::string> earlier_kept_;
  std::vector<std::string> scratch_;
};

Status OfflineFileDisk::InspectDirectory() {
  damage_.log = log_->damage();
  damage_.log_has_gaps = log_->has_gaps();
  const Result<bool> has_failed = files_->Exists(path_ + "/FAILED");
  if (!has_failed) return has_failed.error();
  if (*has_failed) damage_.failure_mark = Error(Errc::kIo, FailureMark(path_, files_).Describe());
  const Result<bool> has_identity = files_->Exists(path_ + "/IDENTITY");
  if (!has_identity) return has_identity.error();
  // Reading a missing identity could make a new store of the directory.
  const Result<DiskIdentity> identity =
      *has_identity ? ReadIdentity(*files_, path_)
                    : Error(Errc::kCorruption, path_ + "/IDENTITY is missing");
  if (!identity && identity.error() != Errc::kCorruption) return identity.error();
  if (identity) {
    identity_ = *identity;
  } else {
    damage_.identity = identity.error();
  }
  return {};
}

Status OfflineFileDisk::Load() {
  if (const Status inspected = InspectDirectory(); !inspected) return inspected.error();
  const Result<bool> has_rows = files_->Exists(path_ + "/rows");
  if (!has_rows) return has_rows.error();
  had_rows_ = *has_rows;
  const std::string kept = path_ + "/damaged/";
  const Result<std::vector<std::string>> names = ListIfPresent(*files_, kept);
  if (!names) return names.error();
  for (const std::string& name : *names) earlier_kept_.push_back(kept + name);
  std::size_t number = names->size() + 1;
  while (std::ranges::count(*names, std::to_string(number)) > 0) ++number;
  kept_path_ = kept + std::to_string(number);

  Status read = ReadMeta();
  if (read || read.error() != Errc::kCorruption) return read;
  if (const Status access = ReadAllFiles(*files_, meta_path_); !access) return access.error();
  read = ReadMeta();
  if (read || read.error() != Errc::kCorruption) return read;
  meta_damage_ = read.error();
  return {};
}

Status OfflineFileDisk::ReadMeta() {
  const Result<std::vector<std::string>> names = ListIfPresent(*files_, meta_path_);
  if (!names) return names.error();
  const Result<std::string> directory = WithCorrectCurrent(meta_path_, meta_damage_);
  if (!directory) return directory.error();
  if (*directory == meta_path_ && !std::ranges::contains(*names, "CURRENT")) {
    return Error(Errc::kCorruption, meta_path_ + "/CURRENT is missing");
  }
  Result<StoredFacts> stored = ReadStoredFacts(meta_path_, *directory, *shared_);
  if (!stored) return stored.error();
  meta_ = std::move(stored->facts);
  meta_is_whole_ = !stored->loss;
  if (stored->loss) meta_damage_ = stored->loss;
  return {};
}

// A crash may have left a replacement that is decided, but not in its place yet.
Result<std::string> OfflineFileDisk::FindRows(ReplicaKey key) const {
  const std::string replacement = RowsPath(key) + ".new";
  const Result<bool> is_decided = files_->Exists(replacement);
  if (!is_decided) return is_decided.error();
  return *is_decided ? replacement : RowsPath(key);
}

Result<std::string> OfflineFileDisk::NewScratchDirectory() {
  std::string directory = scratch_.emplace_back(rows_.FreshName());
  Status status = files_->RemoveTree(directory);
  if (status) status = MakeDirectories(*files_, directory);
  if (!status) return status.error();
  return directory;
}

Status OfflineFileDisk::CorrectCurrentIn(const std::string& directory) {
  const Result<std::optional<std::string>> correct = FindCorrectCurrent(*files_, directory);
  if (!correct) return correct.error();
  const std::optional<std::string>& text = *correct;
  return text ? ReplaceFile(*files_, directory + "/CURRENT", *text) : Status();
}

// The directory itself, or a corrected copy. In that case it sets `bad`.
Result<std::string> OfflineFileDisk::WithCorrectCurrent(const std::string& directory,
                                                        std::optional<Error>& bad) {
  const Result<std::optional<std::string>> correct = FindCorrectCurrent(*files_, directory);
  if (!correct) return correct.error();
  if (!*correct) return directory;
  bad = Error(Errc::kCorruption, directory + "/CURRENT is missing or does not name the manifest");
  Result<std::string> copy = NewScratchDirectory();
  if (!copy) return copy;
  Status status = CloneDatabase(*files_, directory, *copy);
  if (status) status = CorrectCurrentIn(*copy);
  if (!status) return status.error();
  return copy;
}

std::shared_ptr<LazyDatabase> OfflineFileDisk::InMemoryOver(std::shared_ptr<RocksDatabase> stored) {
  LazyDatabase::Options options{path_, path_ + "/staging", shared_, pools_,
                                stored ? stored->use() : std::make_shared<RowsUse>()};
  options.limits.open_at_bytes = UINT64_MAX;
  return std::make_shared<LazyDatabase>(std::move(options), nullptr, std::move(stored));
}

Result<OfflineDisk::Rows> OfflineFileDisk::ReadRows(ReplicaKey key) {
  if (!had_rows_) return Error(Errc::kCorruption, path_ + "/rows is missing");
  Result<std::string> directory = FindRows(key);
  if (!directory) return directory.error();
  const Result<std::vector<std::string>> names = ListIfPresent(*files_, *directory);
  if (!names) return names.error();
  Rows rows;
  if (!HoldsDatabase(*names)) {
    rows.engine = NewEmptyRows();
    return rows;
  }
  const std::string original = *directory;
  directory = WithCorrectCurrent(original, rows.bad_current);
  if (!directory) return directory.error();
  if (!rows.bad_current && !std::ranges::contains(*names, "CURRENT")) {
    return Error(Errc::kCorruption, original + "/CURRENT is missing");
  }
  auto database = OpenDamagedRocksDatabase(*directory, shared_);
  if (!database) return database.error();
  if (const Status verified = (*database)->Verify(); !verified) {
    if (verified.error() != Errc::kCorruption) return verified.error();
    rows.bad_file = verified.error();
  }
  const std::shared_ptr<LazyDatabase> layered = InMemoryOver(*std::move(database));
  rows.engine = EngineOf(layered);
  if (rows.bad_file) rows.intact_parts = [layered] { return IntactPartsOf(*layered); };
  return rows;
}

Status OfflineFileDisk::ReplaceRows(ReplicaKey key,
                                    const std::function<Status(const RowSink&)>& fill) {
  constexpr std::uint64_t kFlushBytes = std::uint64_t{32} << 20;
  if (const Status prepared = PrepareRows(); !prepared) return prepared.error();
  const Result<std::string> staged = NewScratchDirectory();
  if (!staged) return staged.error();
  {
    const auto opened = OpenRocksDatabase(*staged, /*create=*/true, shared_);
    if (!opened) return opened.error();
    RocksDatabase& database = **opened;
    Status status = fill([&database](std::string_view row_key, std::string_view value) {
      const RowChange row{row_key, value};
      const Status written = database.Write({&row, 1});
      return written && database.unflushed_bytes() >= kFlushBytes ? database.Flush() : written;
    });
    if (status) status = database.Flush();
    if (!status) return status;
  }
  if (const Status synced = files_->SyncDirectory(*staged); !synced) return synced.error();
  const auto replaced = rows_.Replace(key, *staged);
  return replaced ? Status() : replaced.error();
}

Status OfflineFileDisk::WriteMeta(const std::string& directory, bool create) {
  const auto facts = FileDiskFacts::Open(directory, create, shared_);
  return facts ? (*facts)->PutAll({meta_.begin(), meta_.end()}) : facts.error();
}

Status OfflineFileDisk::SaveMeta() {
  if (!meta_is_whole_) return ReplaceMeta();
  const Status corrected = CorrectCurrentIn(meta_path_);
  return corrected ? WriteMeta(meta_path_, /*create=*/false) : corrected;
}

Status OfflineFileDisk::ReplaceMeta() {
  const Result<std::string> staged = NewScratchDirectory();
  if (!staged) return staged.error();
  const Result<std::string> discarded = NewScratchDirectory();
  if (!discarded) return discarded.error();
  Status status = WriteMeta(*staged, /*create=*/true);
  if (status) status = files_->SyncDirectory(*staged);
  if (status && MayExist(*files_, meta_path_)) {
    status = files_->Rename(meta_path_, *discarded + "/meta");
  }
  // The new database counts its writes from the beginning.
  if (status) status = files_->Rename(ControlPathOfFacts(*staged), ControlPathOfFacts(meta_path_));
  if (status) status = files_->SyncDirectory(path_);
  if (status) status = files_->Rename(*staged, meta_path_);
  return status ? files_->SyncDirectory(path_) : status;
}

Status OfflineFileDisk::KeepDirectoryFiles() {
  Status status;
  if (damage_.log) status = CloneDatabase(*files_, path_ + "/log", kept_path_ + "/log");
  const auto keep = [&](const std::string& name) {
    if (status && MayExist(*files_, path_ + name)) {
      status = CloneFile(*files_, path_ + name, kept_path_ + name);
    }
  };
  if (damage_.identity) keep("/IDENTITY");
  if (damage_.failure_mark) keep("/FAILED");
  return status ? files_->SyncDirectory(kept_path_) : status;
}

// After a failed sync, the page cache shows bytes that the disk may lack, and that no later sync
// writes. So the files that are appended to are rewritten. A manifest lists a table only after
// that table's sync has succeeded.
Status OfflineFileDisk::RewriteDatabases() {
  if (const Status prepared = PrepareRows(); !prepared) return prepared.error();
  const Result<std::vector<ReplicaKey>> keys = rows_.List();
  if (!keys) return keys.error();
  for (const ReplicaKey key : *keys) {
    const Result<std::string> copy = NewScratchDirectory();
    if (!copy) return copy.error();
    if (const Status cloned = CloneDatabase(*files_, RowsPath(key), *copy); !cloned) {
      return cloned.error();
    }
    // Rows that are still damaged belong to a replica that the next start removes.
    const auto replaced = rows_.Replace(key, *copy);
    if (!replaced && replaced.error() != Errc::kCorruption) return replaced.error();
  }
  return ReplaceMeta();
}

Status OfflineFileDisk::RepairDirectory(const std::map<ReplicaKey, Slot>& trims) {
  DECREE_CHECK(static_cast<bool>(identity_.incarnation));
  Status status;
  if (damage_.failure_mark) status = RewriteDatabases();
  if (status && (damage_.log || damage_.failure_mark)) status = log_->Rewrite(trims);
  if (status && (damage_.identity || damage_.failure_mark)) {
    status = WriteIdentity(*files_, path_, identity_);
  }
  if (status && damage_.failure_mark) status = files_->RemoveFile(path_ + "/FAILED");
  return status ? files_->SyncDirectory(path_) : status;
}

// Until its first identity is in place, a directory has never been used. Other programs also have
// a "log", so one part of a store is not enough.
Result<bool> HoldsUsedStore(Files& files, const std::string& path) {
  const Result<std::vector<std::string>> names = ListIfPresent(files, path);
  if (!names) return names.error();
  const auto count = [&](const char* name) { return std::ranges::count(*names, name); };
  if (count("IDENTITY") > 0) return true;
  return count("IDENTITY.new") == 0 && count("log") + count("meta") + count("rows") >= 2;
}

}  // namespace

Result<std::unique_ptr<OfflineDisk>> OpenOfflineDisk(const std::string& path,
                                                     std::shared_ptr<Files> files) {
  const Result<bool> is_store = HoldsUsedStore(*files, path);
  if (!is_store) return is_store.error();
  if (!*is_store) {
    return Error(Errc::kInvalidArgument, path + " contains no node data to recover; check --data");
  }
  auto lock = MayExist(*files, path + "/IDENTITY") ? LockDirectory(*files, path)
                                                   : files->Lock(path + "/LOCK");
  if (!lock) return lock.error();
  Result<std::unique_ptr<SalvagedLog>> log = SalvagedLog::Read(path + "/log", files);
  if (!log) return log.error();
  auto disk =
      std::make_unique<OfflineFileDisk>(path, std::move(files), *std::move(lock), *std::move(log));
  if (const Status loaded = disk->Load(); !loaded) return loaded.error();
  return std::unique_ptr<OfflineDisk>(std::move(disk));
}

}  // namespace decree::store
