// BackupWriter: filling the directory of a backup. Whatever has its name there may be a link to a
// file of another backup: nothing is ever written into a file that exists, it is replaced.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>

#include "client/backup/directory/backup_files.h"
#include "client/backup/directory/backup_manifest.h"
#include "decree/backup.h"
#include "kv/api/shard_ranges.h"
#include "kv/fs/backup_target_files.h"
#include "kv/fs/posix_file.h"
#include "kv/fs/staged_file.h"

namespace decree {
namespace {

// Absolute and without a slash at its end, so that there always is a directory above.
std::string Normal(const std::string& directory) {
  std::error_code error;
  const std::filesystem::path path = std::filesystem::absolute(directory, error);
  std::string normal = error ? directory : path.lexically_normal().string();
  while (normal.size() > 1 && normal.back() == '/') normal.pop_back();
  return normal;
}

// The latest backup of the cluster beside the directory. One that cannot be read is none.
std::optional<Backup> FindSibling(store::Files& files, const BackupOptions& options) {
  std::optional<Backup> latest;
  const std::string above = store::DirectoryOf(options.directory);
  const auto names = files.List(above);
  for (const std::string& name : names ? *names : std::vector<std::string>()) {
    const std::string path = (above == "/" ? "" : above) + "/" + name;
    if (path == options.directory || !store::MayExist(files, path + backup::kManifest)) continue;
    auto found = Backup::Open(path);
    if (!found || found->manifest().cluster != options.cluster) continue;
    const bool later = !latest || found->manifest().begun_ms > latest->manifest().begun_ms;
    if (later) latest = std::move(*found);
  }
  return latest;
}

Result<std::optional<Backup>> FindBase(store::Files& files, const BackupOptions& options) {
  if (options.full) return std::optional<Backup>();
  if (options.base.empty()) return FindSibling(files, options);
  auto base = Backup::Open(Normal(options.base));
  if (!base) return base.error();
  if (base->manifest().cluster == options.cluster) return std::optional<Backup>(std::move(*base));
  return Error(Errc::kWrongCluster, options.base + " is a backup of another cluster");
}

// Only what is empty or was begun as a backup is written to.
Status CheckPlace(store::Files& files, const std::string& directory) {
  const Result<bool> there = files.Exists(directory);
  if (!there) return there.error();
  if (!*there) return {};
  const auto names = files.List(directory);
  if (!names) return names.error();
  const auto has = [&names](const char* file) {
    return std::find(names->begin(), names->end(), file + 1) != names->end();
  };
  if (has(backup::kManifest)) {
    return Error(Errc::kPreconditionFailed,
                 directory + " already contains a backup; choose another directory");
  }
  for (const std::string& path :
       {directory + backup::kUnfinished, directory + backup::kManifest + ".tmp"}) {
    const Status regular = backup::RejectSpecial(path);
    if (!regular) return Error(Errc::kPreconditionFailed, regular.error().detail());
  }
  if (names->empty() || has(backup::kUnfinished)) return {};
  return Error(Errc::kPreconditionFailed,
               directory + " is not empty and is not a backup; choose an empty directory");
}

std::uint64_t NowMs() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

// X20: whether these are all shards of a store, whatever number of shards it began with.
bool CoverEveryHashOnce(const std::vector<BackupRange>& ranges) {
  const auto same = [](ShardAtDepth shard, const BackupRange& range) {
    return shard.id.value == range.id && shard.depth == range.depth;
  };
  for (std::uint32_t roots = 1; roots <= ranges.size(); roots *= 2) {
    ShardRanges known(roots);
    for (const BackupRange& range : ranges) known.Learn({{range.id}, range.depth});
    if (std::ranges::equal(known.All(), ranges, same)) return true;
  }
  return false;
}

bool Same(const BackupFile& a, const BackupFile& b) {
  return a.bytes == b.bytes && !a.checksum.empty() && a.checksum == b.checksum;
}

}  // namespace

struct BackupWriter::Impl {
  explicit Impl(const BackupOptions& from) : options(from) {
    options.directory = Normal(from.directory);
    if (options.store.id == 0) options.store.id = options.cluster;
  }

  BackupRange RangeOf(std::uint32_t shard) const {
    return shard < options.ranges.size() ? options.ranges[shard] : BackupRange{shard, 0};
  }
  // The base's copy of the same shard. Null: it has none.
  const BackupShard* InBase(std::uint32_t shard) const {
    if (!base) return nullptr;
    const std::vector<BackupShard>& all = base->manifest().shards;
    const auto found = std::ranges::find(all, RangeOf(shard).id,
                                         [](const BackupShard& each) { return each.range.id; });
    return found == all.end() ? nullptr : &*found;
  }
  Result<BackupFile> Take(std::uint32_t shard, const BackupFile& file, const BackupSource& source);
  Result<bool> Keep(const std::string& path, const BackupFile& file);
  Result<bool> LinkToBase(std::uint32_t shard, const std::string& path, const BackupFile& file);
  Result<BackupFile> Fetch(const std::string& path, const BackupFile& file,
                           const BackupSource& source);
  Status Remove(const std::string& path);
  Error Discard(const std::string& path, const Error& cause);
  Status DropOthers(const std::string& place, const std::vector<BackupFile>& wanted);

  BackupOptions options;
  const std::shared_ptr<store::Files> files = store::BackupTargetFiles();
  const std::uint64_t begun_ms = options.begun_ms != 0 ? options.begun_ms : NowMs();
  std::unique_ptr<store::FileLock> lock;
  std::optional<Backup> base;
  std::mutex mutex;
  std::map<std::uint32_t, BackupShard> done;
  std::map<std::uint32_t, Status> key_counts;  // of the same shards
};

// What lies there already, of a try that was broken off. Nobody may have synced it.
Result<bool> BackupWriter::Impl::Keep(const std::string& path, const BackupFile& file) {
  // The earlier attempt may have linked it to a base.
  std::error_code missing;
  if (options.full && std::filesystem::hard_link_count(path, missing) != 1) return false;
  if (Status same = backup::CheckContent(*files, store::DirectoryOf(path), file); !same) {
    if (same.error() == Errc::kCorruption) return false;
    return same.error();
  }
  const auto opened = files->Open(path, store::File::Mode::kRead);
  if (!opened) return opened.error();
  if (Status synced = (*opened)->Sync(); !synced) return Discard(path, synced.error());
  return true;
}

// The base's file is read before it is trusted: its damage must not become that of two backups.
Result<bool> BackupWriter::Impl::LinkToBase(std::uint32_t shard, const std::string& path,
                                            const BackupFile& file) {
  const BackupShard* earlier = InBase(shard);
  if (earlier == nullptr) return false;
  const std::vector<BackupFile>& known = earlier->files;
  const bool has = std::any_of(known.begin(), known.end(), [&file](const BackupFile& one) {
    return one.name == file.name && Same(one, file);
  });
  if (!has) return false;
  const std::string place = backup::ShardDirectory(base->directory(), earlier->shard);
  if (Status same = backup::CheckContent(*files, place, file); !same) {
    if (same.error() == Errc::kCancelled) return same.error();
    return false;
  }
  // A hard link to a symbolic link would not keep the file, and may lead elsewhere from here.
  std::error_code error;
  const std::string original = std::filesystem::canonical(place + "/" + file.name, error);
  if (error) return false;
  if (Status removed = Remove(path); !removed) return removed.error();
  const Status linked = files->Link(original, path);
  if (!linked && linked.error() != Errc::kImpossible) return linked.error();
  return static_cast<bool>(linked);
}

Status BackupWriter::Impl::Remove(const std::string& path) {
  const Result<bool> there = files->Exists(path);
  if (!there) return there.error();
  if (*there) return files->RemoveFile(path);
  return {};
}

// After a failed write-back the file may be whole in the page cache only, and its next sync
// succeeds. A resumed backup would keep it.
Error BackupWriter::Impl::Discard(const std::string& path, const Error& cause) {
  if (Remove(path)) return cause;
  return {cause.code(), cause.detail() + "; delete this file before you resume the backup"};
}

Result<BackupFile> BackupWriter::Impl::Fetch(const std::string& path, const BackupFile& file,
                                             const BackupSource& source) {
  if (Status removed = Remove(path); !removed) return removed.error();
  const auto out = files->Open(path, store::File::Mode::kCreate);
  if (!out) return out.error();
  Result<BackupFile> got = backup::ReceiveFile(source, file, **out);
  if (!got) return Discard(path, got.error());
  if (Status synced = (*out)->Sync(); !synced) return Discard(path, synced.error());
  return got;
}

Result<BackupFile> BackupWriter::Impl::Take(std::uint32_t shard, const BackupFile& file,
                                            const BackupSource& source) {
  if (Status plain = store::CheckStagedAppend(file.name, 0, 0); !plain) return plain.error();
  const std::string place = backup::ShardDirectory(options.directory, shard);
  if (Status small = backup::CheckLimit(place, file); !small) return small.error();
  const std::string path = place + "/" + file.name;
  if (!file.checksum.empty()) {
    const Result<bool> kept = Keep(path, file);
    if (!kept) return kept.error();
    if (*kept) return file;
    const Result<bool> linked = LinkToBase(shard, path, file);
    if (!linked) return linked.error();
    if (*linked) return file;
  }
  return Fetch(path, file, source);
}

// Files of an earlier try, from another replica.
Status BackupWriter::Impl::DropOthers(const std::string& place,
                                      const std::vector<BackupFile>& wanted) {
  const auto names = files->List(place);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const bool known = std::any_of(wanted.begin(), wanted.end(),
                                   [&name](const BackupFile& file) { return file.name == name; });
    if (known) continue;
    if (Status removed = files->RemoveFile(place + "/" + name); !removed) return removed;
  }
  return files->SyncDirectory(place);
}

Result<std::unique_ptr<BackupWriter>> BackupWriter::Begin(const BackupOptions& options) {
  const std::vector<BackupRange>& ranges = options.ranges;
  if (!ranges.empty() && (ranges.size() != options.shards || !CoverEveryHashOnce(ranges))) {
    return Error(Errc::kInvalidArgument, "the ranges do not have every hash exactly once");
  }
  auto impl = std::make_unique<Impl>(options);
  const std::string& directory = impl->options.directory;
  store::Files& files = *impl->files;
  if (Status free = CheckPlace(files, directory); !free) return free.error();
  auto base = FindBase(files, impl->options);
  if (!base) return base.error();
  impl->base = std::move(*base);
  if (Status made = store::MakeDirectories(files, directory); !made) return made.error();
  auto lock = files.Lock(directory + backup::kUnfinished);
  if (!lock) return lock.error();
  impl->lock = std::move(*lock);
  // Another one may have ended meanwhile: its backup is whole, and nobody's to write into.
  if (Status free = CheckPlace(files, directory); !free) return free.error();
  return std::unique_ptr<BackupWriter>(new BackupWriter(std::move(impl)));
}

BackupWriter::BackupWriter(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
BackupWriter::~BackupWriter() = default;

std::string BackupWriter::base() const {
  return impl_->base ? impl_->base->directory() : std::string();
}

std::uint32_t BackupWriter::NodeOfBase(std::uint32_t shard) const {
  const BackupShard* earlier = impl_->InBase(shard);
  return earlier != nullptr ? earlier->node : 0;
}

Status BackupWriter::CopyShard(std::uint32_t shard, const BackupSource& source) {
  const std::string place = backup::ShardDirectory(impl_->options.directory, shard);
  if (Status made = impl_->files->MakeDirectory(place); !made) return made;
  BackupShard copied;
  copied.shard = shard;
  copied.node = source.node;
  for (const BackupFile& file : source.files) {
    Result<BackupFile> taken = impl_->Take(shard, file, source);
    if (!taken) return taken.error();
    copied.files.push_back(std::move(*taken));
  }
  if (Status dropped = impl_->DropOthers(place, copied.files); !dropped) return dropped;
  const Result<backup::RowsSummary> rows = backup::Summarize(place, copied.files);
  if (!rows) return rows.error();
  copied.range = impl_->RangeOf(shard);
  if (!rows->Has(copied.range)) {
    return Error(Errc::kConflict, "shard " + std::to_string(copied.range.id) + " has split");
  }
  copied.slot = rows->slot;
  copied.lasting = rows->lasting;
  copied.expiring = rows->expiring;
  const std::lock_guard lock(impl_->mutex);
  impl_->done[shard] = std::move(copied);
  impl_->key_counts[shard] = rows->key_count;
  return {};
}

Status BackupWriter::CheckKeyCount(std::uint32_t shard) const {
  const std::lock_guard lock(impl_->mutex);
  const auto found = impl_->key_counts.find(shard);
  if (found != impl_->key_counts.end()) return found->second;
  return Error(Errc::kNotFound, "shard " + std::to_string(shard) + " was not copied");
}

std::uint64_t BackupWriter::SlotOf(std::uint32_t shard) const {
  const std::lock_guard lock(impl_->mutex);
  const auto done = impl_->done.find(shard);
  return done == impl_->done.end() ? 0 : done->second.slot;
}

Result<BackupManifest> BackupWriter::Finish() { return FinishPartial({}); }

// The names of all directories are durable before the manifest is written.
Result<BackupManifest> BackupWriter::FinishPartial(const ShardGaps& gaps) {
  BackupManifest manifest{impl_->options.cluster, impl_->begun_ms, {}, gaps, impl_->options.store};
  for (std::uint32_t shard = 0; shard < impl_->options.shards; ++shard) {
    if (gaps.missing.contains(shard)) {
      manifest.shards.emplace_back().shard = shard;
      manifest.shards.back().range = impl_->RangeOf(shard);
      continue;
    }
    const auto done = impl_->done.find(shard);
    if (done == impl_->done.end()) {
      return Error(Errc::kInvalidArgument, "shard " + std::to_string(shard) + " was not copied");
    }
    manifest.shards.push_back(done->second);
  }
  store::Files& files = *impl_->files;
  const std::string& directory = impl_->options.directory;
  if (Status synced = files.SyncDirectory(directory); !synced) return synced.error();
  if (Status synced = files.SyncNameOf(directory); !synced) return synced.error();
  const Status written =
      store::ReplaceFile(files, directory + backup::kManifest, backup::ToText(manifest));
  if (!written) return written.error();
  // It says nothing beside a manifest; what stays of it does no harm.
  [[maybe_unused]] const Status removed = files.RemoveFile(directory + backup::kUnfinished);
  return manifest;
}

}  // namespace decree
