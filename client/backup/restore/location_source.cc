#include "client/backup/restore/location_source.h"

#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <map>
#include <mutex>
#include <utility>

#include "client/backup/directory/backup_files.h"
#include "client/backup/directory/backup_manifest.h"
#include "client/backup/location/fetch.h"
#include "client/backup/location/scratch_directory.h"
#include "client/backup/restore/shard_phase.h"
#include "kv/base/check.h"

namespace decree::bulk {
namespace {

BackupDescription DescribeIndex(const BackupIndex& index) {
  BackupDescription description{.id = index.id.Name(),
                                .store = index.store,
                                .cluster = index.id.cluster,
                                .time_ms = index.id.time_ms,
                                .begun_ms = index.begun_ms,
                                .gaps = {},
                                .shard_bytes = {}};
  for (const IndexShard& shard : index.shards) {
    std::uint64_t& bytes = description.shard_bytes.emplace_back();
    for (const IndexFile& file : shard.files) bytes += file.bytes;
  }
  return description;
}

struct DownloadLimit {
  std::uint32_t shards = 0;  // on the disk at once
  std::uint64_t bytes = 0;   // if those are the largest
};

// Two shards let a download overlap the writes. More are allowed while they are a small share.
DownloadLimit LimitDownload(const BackupDescription& backup, std::uint32_t threads) {
  std::vector<std::uint64_t> sizes = backup.shard_bytes;
  std::ranges::sort(sizes, std::greater());
  DownloadLimit limit;
  std::uint64_t allowance = backup.Bytes() / 8;
  for (const std::uint64_t bytes : sizes) {
    const std::uint64_t extra = limit.shards < 2 ? 0 : bytes;
    if (limit.shards == threads || extra > allowance) break;
    allowance -= extra;
    limit = {limit.shards + 1, limit.bytes + bytes};
  }
  return limit;
}

bool OnOneFileSystem(const std::string& path, const std::string& other_path) {
  struct stat one{};
  struct stat other{};
  return ::stat(path.c_str(), &one) == 0 && ::stat(other_path.c_str(), &other) == 0 &&
         one.st_dev == other.st_dev;
}

std::string MiBAtLeast(std::uint64_t bytes) { return std::to_string((bytes >> 20) + 1) + " MiB"; }

// The files of a shard in the scratch directory, which are removed with this object.
struct DownloadedShard {
  explicit DownloadedShard(std::string path) : directory(std::move(path)) {}
  DownloadedShard(const DownloadedShard&) = delete;
  DownloadedShard& operator=(const DownloadedShard&) = delete;
  ~DownloadedShard() {
    std::error_code left_to_the_end;
    std::filesystem::remove_all(directory, left_to_the_end);
  }

  const std::string directory;
  std::vector<BackupFile> files;
  backup::RowsSummary rows;
};

// A shard stays on the disk until another one needs its place. So one that is opened again soon, as
// by a resumed restore, is downloaded only once.
class LocationSource final : public RestoreSource {
 public:
  LocationSource(Repository repository, BackupIndex index, ScratchOptions scratch)
      : repository_(std::move(repository)),
        index_(std::move(index)),
        options_(std::move(scratch)),
        description_(DescribeIndex(index_)),
        limit_(LimitDownload(description_, repository_.options().threads)) {}

  const BackupDescription& description() const override { return description_; }
  std::uint32_t shards_at_once() const override { return limit_.shards; }
  Status CheckSpace(std::uint64_t row_bytes) override { return Noted(CompareSpace(row_bytes)); }
  Status Verify(const ProgressSink& progress) override;
  Result<SourceShard> OpenShard(std::uint32_t shard) override;
  bool download_failed() const override { return failed_; }

 private:
  Status Noted(Status status) {
    if (!status) failed_ = true;
    return status;
  }
  Status CreateScratch();
  Status CompareSpace(std::uint64_t row_bytes);
  Status Download(const IndexShard& shard, DownloadedShard& into) const;

  const Repository repository_;
  const BackupIndex index_;
  const ScratchOptions options_;
  const BackupDescription description_;
  const DownloadLimit limit_;
  std::atomic<bool> failed_{false};
  std::unique_ptr<ScratchDirectory> scratch_;
  std::mutex mutex_;
  // Complete, or being downloaded. A shard is open while it has another owner.
  std::map<std::uint32_t, std::shared_ptr<DownloadedShard>> on_disk_;
};

Status LocationSource::CreateScratch() {
  if (scratch_) return {};
  auto scratch = ScratchDirectory::Create(options_.parent);
  if (!scratch) return scratch.error();
  scratch_ = *std::move(scratch);
  return {};
}

Status LocationSource::CompareSpace(std::uint64_t row_bytes) {
  if (Status created = CreateScratch(); !created) return created;
  std::error_code unknown;
  std::uint64_t available = std::filesystem::space(scratch_->path(), unknown).available;
  if (unknown) return {};
  const std::lock_guard lock(mutex_);
  for (const auto& [shard, files] : on_disk_) available += description_.shard_bytes[shard];
  const double share =
      OnOneFileSystem(scratch_->path(), options_.data_directory) ? options_.share_of_rows : 0;
  const auto rows = static_cast<std::uint64_t>(share * static_cast<double>(row_bytes));
  if (available >= limit_.bytes + rows) return {};
  return Error(
      Errc::kNoSpace,
      "the restore needs " + MiBAtLeast(limit_.bytes) + " of scratch space for the download" +
          (rows > 0 ? " and " + MiBAtLeast(rows) + " for the restored rows" : "") + ", but " +
          options_.parent + " has " + std::to_string(available >> 20) + " MiB free");
}

Status LocationSource::Verify(const ProgressSink& progress) {
  failed_ = false;
  Result<PackListing> packs = repository_.ListPacks();
  if (!packs) return Noted(packs.error());
  // The damage of a marked pack may lie in the files of another backup.
  for (auto& [id, pack] : *packs) pack.damaged = false;
  Status ready = CheckPacks(index_, *packs);
  if (ready) ready = CreateScratch();
  if (!ready) return Noted(ready);
  const auto download = [this](std::uint32_t shard) {
    const Result<SourceShard> opened = OpenShard(shard);
    return opened ? Status() : opened.error();
  };
  return RunShardPhase({"fetch", limit_.shards, limit_.shards, progress}, download);
}

Status LocationSource::Download(const IndexShard& shard, DownloadedShard& into) const {
  const BackupSource source = ReadShardFrom(repository_, shard);
  if (Status received = backup::ReceiveShard(into.directory, source); !received) return received;
  into.files = source.files;
  Result<backup::RowsSummary> rows = backup::Summarize(into.directory, into.files);
  if (!rows) return rows.error();
  into.rows = *std::move(rows);
  return into.rows.Has({shard.id, shard.depth}) ? Status() : HoldsAnotherRange(shard);
}

Result<SourceShard> LocationSource::OpenShard(std::uint32_t shard) {
  DECREE_CHECK(scratch_ != nullptr);
  std::unique_lock lock(mutex_);
  const bool present = on_disk_.contains(shard);
  if (!present) {
    if (on_disk_.size() == limit_.shards) {
      // Shards are opened in ascending order, so the lowest one is the least likely to be needed.
      const auto closed = std::ranges::find_if(
          on_disk_, [](const auto& entry) { return entry.second.use_count() == 1; });
      DECREE_CHECK(closed != on_disk_.end());
      on_disk_.erase(closed);
    }
    on_disk_[shard] =
        std::make_shared<DownloadedShard>(backup::ShardDirectory(scratch_->path(), shard));
  }
  std::shared_ptr<DownloadedShard> files = on_disk_[shard];
  lock.unlock();
  if (const Status whole = present ? Status() : Download(index_.shards.at(shard), *files); !whole) {
    lock.lock();
    on_disk_.erase(shard);
    files.reset();  // before another download takes the place
    return Noted(whole).error();
  }
  return SourceShard{files->rows.lasting, files->rows.expiring,
                     [files](std::string_view start, const SourceShard::Visit& visit) {
                       return backup::VisitRecords(files->directory, files->files, start, visit);
                     }};
}

}  // namespace

std::unique_ptr<RestoreSource> MakeLocationSource(Repository repository, BackupIndex index,
                                                  ScratchOptions scratch) {
  return std::make_unique<LocationSource>(std::move(repository), std::move(index),
                                          std::move(scratch));
}

ScratchOptions ScratchOfNode(client::NodeCaller& calls, NodeId node,
                             const std::vector<std::string>& data_directories) {
  ScratchOptions scratch{data_directories.front(), data_directories.front()};
  if (const auto map = calls.FetchMap(kDefaultTimeout)) {
    const std::vector<ShardId> shards = (*map)->Ids();
    const auto held = std::ranges::count_if(shards, [&](ShardId shard) {
      return std::ranges::contains((*map)->Find(shard)->replicas, node, &ReplicaPlace::node);
    });
    scratch.share_of_rows = static_cast<double>(held) / static_cast<double>(shards.size());
  }
  scratch.share_of_rows /= static_cast<double>(data_directories.size());
  return scratch;
}

Result<BackupIndex> ReadIndexOfSource(const Repository& repository, std::string_view id) {
  const Result<BackupListing> listing = repository.ListBackups();
  if (!listing) return listing.error();
  const auto listed = std::ranges::find(listing->backups, id,
                                        [](const ListedBackup& each) { return each.id.Name(); });
  if (listed == listing->backups.end()) {
    return Error(Errc::kNotFound,
                 repository.name() + " does not hold the backup " + std::string(id));
  }
  return repository.ReadIndex(*listed);
}

}  // namespace decree::bulk
