#include "client/backup/location/upload.h"

#include <algorithm>

#include "client/backup/location/commit.h"
#include "client/backup/location/reread.h"
#include "client/backup/location/unfinished.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/file_checksum.h"
#include "kv/base/hex.h"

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

}  // namespace

Result<std::unique_ptr<Upload>> Upload::Begin(const Repository& repository,
                                              const UploadOptions& options) {
  const Result<std::uint64_t> started_ms = repository.CheckClocks();
  if (!started_ms) return started_ms.error();
  const Result<OwnedLocation> owned =
      Acquire(repository, {options.cluster, options.store.generation}, options.take_over);
  if (!owned) return owned.error();
  // A cluster also owns a location that it has claimed for a restore, and has then abandoned that.
  if (const auto& backups = owned->listing.backups; !backups.empty() && !options.take_over) {
    const BackupId& newest = backups.front().id;
    if (newest.cluster != options.cluster && newest.store != options.store.id) {
      return Error(Errc::kWrongCluster,
                   "this cluster has not restored the backups at " + repository.name() +
                       "; restore one into it, or make one backup with --take-over");
    }
  }
  auto upload = std::make_unique<Upload>(repository, options, *started_ms, *owned);
  if (const Status found = upload->FindReusable(owned->listing); !found) return found.error();
  return upload;
}

Upload::Upload(const Repository& repository, UploadOptions options, std::uint64_t started_ms,
               const OwnedLocation& owned)
    : repository_(repository),
      options_(std::move(options)),
      started_ms_(started_ms),
      id_(repository.options().new_upload_id()),
      min_order_ms_(owned.listing.NextOrderMs(owned.generation)),
      reread_ms_(started_ms),
      packs_(repository, id_) {
  if (options_.store.id == 0) options_.store.id = options_.cluster;
  options_.store.generation = owned.generation;
}

Status Upload::FindReusable(const BackupListing& listing) {
  const Result<std::optional<BackupIndex>> base = ChooseBase(listing);
  if (!base) return base.error();
  if (options_.full) return {};
  Result<PackListing> packs = repository_.ListPacks();
  if (!packs) return packs.error();
  if (Status built = *base ? BuildOn(**base, *packs) : Status(); !built) return built;
  // The base had no use for packs with earlier notes.
  const std::uint64_t since_ms = *base ? (*base)->upload_started_ms : 0;
  // The base keeps its own packs, also if their notes go.
  if (*base) (*base)->ForEachExtent([&packs](const Extent& extent) { packs->erase(extent.pack); });
  const auto noted = ReadNotes(repository_, since_ms, *packs);
  if (!noted) return noted.error();
  if (!DECREE_BUG(BACKUP_FORGETS_FAILED_ATTEMPT)) packs_.Adopt(*noted);
  return {};
}

// Even a full backup reads an index, because all backups of a location must have one key.
Result<std::optional<BackupIndex>> Upload::ChooseBase(const BackupListing& listing) {
  const std::vector<ListedBackup>& backups = listing.backups;
  std::optional<BackupIndex> base;
  if (backups.empty()) return base;
  const ListedBackup& newest = DECREE_BUG(BACKUP_BUILDS_ON_OLD_INDEX) ? backups.back() : backups[0];
  Result<BackupIndex> index = repository_.ReadIndex(newest);
  if (!index) {
    if (index.error() != Errc::kCorruption) return index.error();
    base_status_ = index.error();
    if (const Status right = repository_.CheckKey(listing); !right) return right.error();
    return base;
  }
  const bool late = IsLate(*index, newest) && !DECREE_BUG(BACKUP_BUILDS_ON_LATE_INDEX);
  if (!late && newest.id.store == options_.store.id) base = *std::move(index);
  return base;
}

Status Upload::BuildOn(const BackupIndex& base, PackListing& packs) {
  const Result<std::uint64_t> reread_ms =
      RereadPacks(repository_, base, started_ms_, options_.reread_limit, packs);
  if (!reread_ms) return reread_ms.error();
  reread_ms_ = *reread_ms;
  base_ = base.id;
  base_status_ = CheckPacks(base, packs);
  const auto intact = [&packs](const Extent& extent) {
    return FaultOf(extent, packs) == nullptr || DECREE_BUG(BACKUP_REUSES_MISSING_PACK);
  };
  for (const IndexShard& shard : base.shards) {
    base_nodes_[shard.id] = shard.node;
    for (const IndexFile& file : shard.files) {
      if (!std::ranges::all_of(file.extents, intact)) continue;
      stored_[{file.bytes, file.checksum}] = file.extents;
    }
  }
  return {};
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

Result<std::string> Upload::Prepare(const BackupIndex& index) {
  if (const Status flushed = packs_.Flush(); !flushed) return flushed.error();
  std::set<PackId> noted;
  index.ForEachExtent([&](const Extent& extent) {
    if (packs_.noted().contains(extent.pack)) noted.insert(extent.pack);
  });
  const Status reserved = noted.empty() ? Status() : Reserve(repository_, id_, noted);
  if (!reserved) return reserved.error();
  return PrepareCommit(repository_, index);
}

// Deletes what no later attempt can use. What a failure here leaves goes after kPruneDelay.
void Upload::Withdraw(const Error& cause) {
  if (cause == Errc::kUnavailable) return;
  if (!packs_.noted().empty()) (void)CancelReservation(repository_, id_);
  if (packs_.last_pack()) (void)repository_.store().Delete(packs_.last_pack()->Name());
}

Result<BackupIndex> Upload::Commit(const CutTimes& cut, std::vector<IndexShard> shards) {
  DECREE_CHECK(index_bytes_ == 0 && !shards.empty());
  const std::uint64_t order_ms =
      DECREE_BUG(BACKUPS_SORT_BY_CLOCK) ? cut.ended_ms : std::max(cut.ended_ms, min_order_ms_);
  const StoreMetadata& store = options_.store;
  BackupIndex index{{order_ms, cut.ended_ms, options_.cluster, id_, store.generation, store.id},
                    cut.begun_ms,
                    cut.one_instant,
                    std::move(shards),
                    started_ms_,
                    store,
                    reread_ms_};
  const Result<std::string> object = Prepare(index);
  if (!object) {
    Withdraw(object.error());
    return object.error();
  }
  if (const Status put = repository_.store().Put(index.id.Name(), *object); !put) {
    // After any other error, the write may still take effect.
    if (put.error() != Errc::kNoSpace && put.error() != Errc::kUnauthorized) return put.error();
    const auto listed = repository_.store().List(index.id.Name());
    if (listed && listed->empty()) Withdraw(put.error());
    return put.error();
  }
  index_bytes_ = object->size();
  if (const Status done = ConfirmCommit(repository_, index); !done) return done.error();
  return index;
}

}  // namespace decree::bulk
