#include "client/backup/location/upload.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/file_checksum.h"
#include "kv/base/hex.h"
#include "kv/base/time_text.h"

namespace decree::bulk {
namespace {

// Fills `piece` with the file's next `size` bytes. `ahead` holds what the source sent beyond them.
Status ReadPiece(const BackupFile& file, const BackupSource& source, std::uint64_t offset,
                 std::size_t size, std::string& ahead, std::string& piece) {
  piece.clear();
  while (piece.size() < size) {
    if (ahead.empty()) {
      Result<std::string> bytes = source.read(file, offset + piece.size());
      if (!bytes) return bytes.error();
      if (bytes->empty()) break;
      ahead = *std::move(bytes);
    }
    const std::size_t taken = std::min(ahead.size(), size - piece.size());
    piece.append(ahead, 0, taken);
    ahead.erase(0, taken);
  }
  return {};
}

Error ReceivedDamaged(const BackupFile& file, const BackupSource& source) {
  return {Errc::kCorruption, file.name + " received from node " + std::to_string(source.node) +
                                 " does not match its checksum"};
}

Error NotKept(const Repository& repository, const Error& cause) {
  return {Errc::kIo, repository.name() + " has not kept what was written: " + cause.detail()};
}

}  // namespace

Result<std::unique_ptr<Upload>> Upload::Begin(const Repository& repository,
                                              const UploadOptions& options) {
  const Result<std::uint64_t> started_ms = repository.CheckClocks();
  if (!started_ms) return started_ms.error();
  const Result<BackupListing> listing = repository.ListBackups();
  if (!listing) return listing.error();
  auto upload = std::make_unique<Upload>(repository, options, *started_ms);
  if (listing->backups.empty()) return upload;
  const BackupId& newest = listing->backups.front().id;
  if (newest.cluster != options.cluster && !options.take_over &&
      !DECREE_BUG(BACKUP_BURIES_OTHER_CLUSTER)) {
    return Error(Errc::kWrongCluster,
                 "the newest backup at " + repository.name() + ", of " +
                     FormatRfc3339(newest.time_ms) + ", belongs to cluster " +
                     ToHex64(newest.cluster) + ", not to " + ToHex64(options.cluster) +
                     "; restore it if this cluster is to have its data. Then make one backup with "
                     "--take-over, or choose another location");
  }
  upload->newest_order_ms_ = newest.order_ms;
  if (const Status chosen = upload->ChooseBase(listing->backups); !chosen) return chosen.error();
  return upload;
}

Upload::Upload(const Repository& repository, const UploadOptions& options, std::uint64_t started_ms)
    : repository_(repository),
      options_(options),
      started_ms_(started_ms),
      id_(repository.options().new_upload_id()),
      packs_(repository, id_) {}

// Even a full backup reads an index, because all backups of a location must have one key.
Status Upload::ChooseBase(const std::vector<ListedBackup>& backups) {
  const ListedBackup& newest = DECREE_BUG(BACKUP_BUILDS_ON_OLD_INDEX) ? backups.back() : backups[0];
  const Result<BackupIndex> index = repository_.ReadIndex(newest);
  if (!index) {
    base_status_ = index.error();
    Status read = base_status_;
    for (auto older = backups.begin() + 1; !read && read.error() == Errc::kCorruption; ++older) {
      if (older == backups.end()) return {};
      const Result<BackupIndex> other = repository_.ReadIndex(*older);
      read = other ? Status() : other.error();
    }
    return read;
  }
  if (options_.full || newest.id.cluster != options_.cluster) return {};
  if (IsLate(*index, newest) && !DECREE_BUG(BACKUP_BUILDS_ON_LATE_INDEX)) return {};
  const Result<PackListing> packs = repository_.ListPacks();
  if (!packs) return packs.error();
  if (!DECREE_BUG(BACKUP_REUSES_MISSING_PACK)) base_status_ = CheckPacks(*index, *packs);
  if (base_status_) BuildOn(*index);
  return {};
}

void Upload::BuildOn(const BackupIndex& base) {
  base_ = base.id;
  for (const IndexShard& shard : base.shards) {
    base_nodes_[shard.id] = shard.node;
    for (const IndexFile& file : shard.files) stored_[{file.bytes, file.checksum}] = file.extents;
  }
}

std::uint32_t Upload::NodeOfBase(std::uint32_t shard_id) const {
  const auto found = base_nodes_.find(shard_id);
  return found == base_nodes_.end() ? 0 : found->second;
}

// Of any shard, because the halves of a split share their tables.
bool Upload::Reuse(IndexFile& file) {
  const std::lock_guard lock(mutex_);
  const auto found = stored_.find({file.bytes, file.checksum});
  if (found != stored_.end()) file.extents = found->second;
  return found != stored_.end();
}

Result<IndexFile> Upload::CopyFile(const BackupFile& file, const BackupSource& source,
                                   std::string& piece) {
  const std::optional<std::uint64_t> expected = ParseHex64(file.checksum);
  IndexFile copy{file.name, file.bytes, expected.value_or(0), {}};
  if (expected && Reuse(copy)) return copy;
  FileChecksum sum;
  std::string ahead;
  for (std::uint64_t offset = 0; offset < file.bytes; offset += kPackBytes) {
    const std::size_t size = std::min<std::uint64_t>(kPackBytes, file.bytes - offset);
    const Status read = ReadPiece(file, source, offset, size, ahead, piece);
    if (!read) return read.error();
    if (piece.size() != size) return ReceivedDamaged(file, source);
    sum.Add(piece);
    // Only tables come with a checksum. The other files are small, and often unchanged too.
    copy.checksum = sum.Number();
    if (!expected && size == file.bytes && Reuse(copy)) return copy;
    const Result<Extent> extent = packs_.Add(piece);
    if (!extent) return extent.error();
    copy.extents.push_back(*extent);
  }
  copy.checksum = sum.Number();
  if (expected && copy.checksum != *expected) return ReceivedDamaged(file, source);
  const std::lock_guard lock(mutex_);
  stored_.try_emplace({copy.bytes, copy.checksum}, copy.extents);
  return copy;
}

Result<IndexShard> Upload::CopyShard(BackupRange range, const BackupSource& source) {
  IndexShard shard{range.id, range.depth, source.node, {}};
  std::string piece = packs_.buffers().Take();
  for (const BackupFile& file : source.files) {
    Result<IndexFile> copy = CopyFile(file, source, piece);
    if (!copy) return copy.error();
    shard.files.push_back(*std::move(copy));
  }
  packs_.buffers().Return(std::move(piece));
  return shard;
}

Status Upload::CheckDuration() const {
  const Result<std::uint64_t> now_ms = repository_.CheckClocks();
  if (!now_ms) return now_ms.error();
  const std::chrono::milliseconds took = Elapsed(started_ms_, *now_ms);
  if (took >= -kMaxClockSkew && took <= kMaxBackupDuration) return {};
  if (DECREE_BUG(BACKUP_COMMITS_LATE)) return {};
  return Error(Errc::kDeadlineExceeded,
               "the backup took more than 12 hours, or a clock was changed: it began at " +
                   FormatRfc3339(started_ms_) + ", and it is " + FormatRfc3339(*now_ms) + " now");
}

// Pruning relies on listings that show every completed write.
Status Upload::CheckStored(const BackupIndex& index) const {
  const std::string name = index.id.Name();
  const auto listed = repository_.store().List(name);
  if (!listed) return listed.error();
  if (listed->empty()) return NotKept(repository_, {Errc::kNotFound, name + " is not listed"});
  const Result<BackupIndex> read = repository_.ReadIndex({index.id, listed->front().bytes});
  if (read) return {};
  const bool lost = read.error() == Errc::kCorruption || read.error() == Errc::kNotFound;
  return lost ? NotKept(repository_, read.error()) : read.error();
}

Result<BackupIndex> Upload::Commit(const CutTimes& cut, std::vector<IndexShard> shards) {
  DECREE_CHECK(index_bytes_ == 0 && !shards.empty());
  const std::uint64_t order_ms = DECREE_BUG(BACKUPS_SORT_BY_CLOCK)
                                     ? cut.ended_ms
                                     : std::max(cut.ended_ms, newest_order_ms_ + 1);
  BackupIndex index{{order_ms, cut.ended_ms, options_.cluster, id_},
                    cut.begun_ms,
                    cut.one_instant,
                    std::move(shards),
                    started_ms_};
  const std::string object = EncodeIndex(index, repository_.options().cipher);
  if (object.size() > kMaxIndexBytes) {
    return Error(Errc::kTooLarge, "the backup's index has " + std::to_string(object.size()) +
                                      " bytes, and the limit is 64 MiB");
  }
  // A backup that could not be restored must not count as one.
  const auto readable = DecodeIndex(index.id, object, repository_.options().cipher);
  if (!readable) return readable.error();
  if (const Status flushed = packs_.Flush(); !flushed) return flushed.error();
  const Result<PackListing> packs = repository_.ListPacks();
  if (!packs) return packs.error();
  if (const Status in_time = CheckDuration(); !in_time) return in_time.error();
  if (const Status all = CheckPacks(index, *packs); !all && !DECREE_BUG(BACKUP_TRUSTS_STORE)) {
    return NotKept(repository_, all.error());
  }
  if (const Status put = repository_.store().Put(index.id.Name(), object); !put) return put.error();
  index_bytes_ = object.size();
  // The process may have been suspended between the check and the write.
  if (const Status in_time = CheckDuration(); !in_time) return in_time.error();
  if (const Status stored = CheckStored(index); !stored) return stored.error();
  return index;
}

}  // namespace decree::bulk
