#include "client/backup/location/fetch.h"

#include <filesystem>
#include <functional>
#include <mutex>
#include <utility>

#include "client/backup/location/scratch_directory.h"
#include "client/bulk/backup_threads.h"
#include "kv/base/check.h"
#include "kv/base/hex.h"

namespace decree::bulk {
namespace {

class ShardFetcher {
 public:
  ShardFetcher(const Repository& repository, const BackupIndex& index, const char* phase,
               const ProgressSink& progress)
      : repository_(repository), index_(index), phase_(phase), progress_(progress) {}

  Status Begin(const std::string& directory, bool link_to_siblings);
  // Passes each shard's result to `then`, whose first error ends the run.
  Status Run(const std::function<Status(std::uint32_t shard, Status fetched)>& then);
  BackupWriter& writer() const { return *writer_; }

 private:
  Status FetchShard(std::uint32_t number);
  void Report(std::uint32_t shards, std::uint64_t bytes);

  const Repository& repository_;
  const BackupIndex& index_;
  const char* const phase_;
  const ProgressSink& progress_;
  std::unique_ptr<BackupWriter> writer_;
  std::mutex mutex_;
  std::uint32_t shards_done_ = 0;
  std::uint64_t bytes_read_ = 0;
};

Status ShardFetcher::Begin(const std::string& directory, bool link_to_siblings) {
  BackupOptions options;
  options.directory = directory;
  options.full = !link_to_siblings;
  options.cluster = index_.id.cluster;
  options.shards = static_cast<std::uint32_t>(index_.shards.size());
  for (const IndexShard& shard : index_.shards) options.ranges.push_back({shard.id, shard.depth});
  options.begun_ms = index_.begun_ms;
  options.store = index_.store;
  auto writer = BackupWriter::Begin(options);
  if (!writer) return writer.error();
  writer_ = *std::move(writer);
  return {};
}

void ShardFetcher::Report(std::uint32_t shards, std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  shards_done_ += shards;
  bytes_read_ += bytes;
  const std::size_t total = index_.shards.size();
  progress_({phase_, shards_done_, total, shards_done_ == total, {}, bytes_read_});
}

Status ShardFetcher::FetchShard(std::uint32_t number) {
  if (Interrupted()) return GivenUp();
  const IndexShard& shard = index_.shards[number];
  BackupSource source = ReadShardFrom(repository_, shard);
  source.read = [this, read = source.read](const BackupFile& file, std::uint64_t offset) {
    Result<std::string> bytes = read(file, offset);
    if (bytes) Report(0, bytes->size());
    return bytes;
  };
  Status copied = writer_->CopyShard(number, source);
  if (copied || copied.error() != Errc::kConflict) return copied;
  return HoldsAnotherRange(shard);
}

Status ShardFetcher::Run(const std::function<Status(std::uint32_t, Status)>& then) {
  Report(0, 0);
  const auto fetch = [&](std::uint32_t shard) {
    Status done = then(shard, FetchShard(shard));
    if (done) Report(1, 0);
    return done;
  };
  return ForEachShard(static_cast<std::uint32_t>(index_.shards.size()),
                      repository_.options().threads, fetch);
}

}  // namespace

BackupSource ReadShardFrom(const Repository& repository, const IndexShard& shard) {
  BackupSource source;
  source.node = shard.node;
  std::map<std::string_view, const IndexFile*> by_name;
  for (const IndexFile& file : shard.files) {
    source.files.push_back({file.name, file.bytes, ToHex64(file.checksum)});
    by_name[file.name] = &file;
  }
  source.read = [&repository, by_name = std::move(by_name)](
                    const BackupFile& file, std::uint64_t offset) -> Result<std::string> {
    if (Interrupted()) return GivenUp();
    DECREE_CHECK(offset % kPackBytes == 0);  // the receiver takes whole pieces
    return repository.ReadExtent(by_name.at(file.name)->extents.at(offset / kPackBytes));
  };
  return source;
}

Error HoldsAnotherRange(const IndexShard& shard) {
  return {Errc::kCorruption, "the files of shard " + std::to_string(shard.id) +
                                 " hold another range than the index says"};
}

Result<Backup> Fetch(const Repository& repository, const BackupIndex& index,
                     const std::string& directory, const ProgressSink& progress) {
  ShardFetcher fetcher(repository, index, "fetch", progress);
  Status fetched = fetcher.Begin(directory, true);
  if (fetched) fetched = fetcher.Run([](std::uint32_t /*shard*/, Status status) { return status; });
  if (!fetched) return fetched.error();
  if (const auto finished = fetcher.writer().Finish(); !finished) return finished.error();
  return Backup::Open(directory);
}

Result<VerifyReport> VerifyAtLocation(const Repository& repository, const BackupIndex& index,
                                      const std::string& scratch_parent,
                                      const ProgressSink& progress) {
  const auto scratch = ScratchDirectory::Create(scratch_parent);
  if (!scratch) return scratch.error();
  ShardFetcher fetcher(repository, index, "verify", progress);
  if (const Status begun = fetcher.Begin((*scratch)->path(), false); !begun) return begun.error();
  std::mutex mutex;
  VerifyReport report;
  ShardGaps gaps;
  const Status run = fetcher.Run([&](std::uint32_t shard, Status fetched) {
    std::error_code left_to_the_end;
    std::filesystem::remove_all((*scratch)->path() + "/shard-" + std::to_string(shard),
                                left_to_the_end);
    if (fetched) fetched = fetcher.writer().CheckKeyCount(shard);
    if (fetched || fetched.error() != Errc::kCorruption) return fetched;
    const std::lock_guard lock(mutex);
    report.damaged[index.shards[shard].id] = fetched.error();
    gaps.missing.insert(shard);
    return Status();
  });
  if (!run) return run.error();
  const Result<BackupManifest> manifest = fetcher.writer().FinishPartial(gaps);
  if (!manifest) return manifest.error();
  for (const BackupShard& shard : manifest->shards) {
    report.records += shard.lasting.records + shard.expiring.records;
  }
  return report;
}

}  // namespace decree::bulk
