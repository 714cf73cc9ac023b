#include "client/backup/restore/prefix_restore.h"

#include <algorithm>
#include <atomic>
#include <mutex>

#include "client/backup/restore/restore_target.h"
#include "client/backup/restore/shard_phase.h"
#include "client/bulk/importer.h"

namespace decree::bulk {
namespace {

// Fewer than for a whole restore, because the store has other clients.
constexpr std::uint32_t kPrefixShardsAtOnce = 4;
constexpr std::size_t kPrefixWritesAtOnce = 1024;  // for each of them
constexpr int kPrefixTimeoutsPerRecord = 4;        // for all its tries

class PrefixRestoreRun {
 public:
  PrefixRestoreRun(const PrefixRestoreRequest& request, RestoreSource& source, Client& db,
                   std::uint32_t roots)
      : request_(request), source_(source), target_{db, roots, request.timeout, request.progress} {
    report_.shards = roots;
  }

  Result<RestoreReport> Run();

 private:
  Status RestoreShard(std::uint32_t number);
  // Visits the records with the prefix that have not expired.
  Status ForEachRecord(const SourceShard& shard, const SourceShard::Visit& visit);
  Status WriteShard(const SourceShard& shard);
  Status PreviewShard(const SourceShard& shard);

  const PrefixRestoreRequest& request_;
  RestoreSource& source_;
  const RestoreTarget target_;
  std::atomic<bool> failed_{false};  // a shard could not be written, so the others stop
  std::mutex mutex_;
  RestoreReport report_;
  RecordTotals lasting_;
};

Result<RestoreReport> PrefixRestoreRun::Run() {
  // How much of the backup has the prefix is not known.
  if (const Status fits = source_.CheckSpace(0); !fits) return fits.error();
  if (const Status whole = source_.Verify(request_.progress); !whole) return whole.error();
  const ShardPhase phase{request_.dry_run ? "read" : "restore", source_.description().shards(),
                         std::min(kPrefixShardsAtOnce, source_.shards_at_once()),
                         request_.progress};
  const Status done = RunShardPhase(phase, [this](std::uint32_t shard) {
    Status status = RestoreShard(shard);
    if (!status) failed_ = true;
    return status;
  });
  if (!done) return done.error();
  report_.digest = lasting_.Digest();
  return report_;
}

Status PrefixRestoreRun::RestoreShard(std::uint32_t number) {
  const Result<SourceShard> shard = source_.OpenShard(number);
  if (!shard) return shard.error();
  return request_.dry_run ? PreviewShard(*shard) : WriteShard(*shard);
}

// The shard that fails first reports why, and the others just stop.
Status PrefixRestoreRun::ForEachRecord(const SourceShard& shard, const SourceShard::Visit& visit) {
  std::uint64_t expired = 0;
  RecordTotals lasting;
  Status visited = shard.for_each_from(request_.prefix, [&](const BackupRecord& record) {
    if (!record.key.starts_with(request_.prefix) || failed_) return false;
    if (record.expires_at_ms == 0) lasting.Add(record.key, record.value);
    if (!target_.HasExpired(record.expires_at_ms)) return visit(record);
    ++expired;
    return true;
  });
  const std::lock_guard lock(mutex_);
  report_.expired += expired;
  lasting_.Add(lasting);
  return visited;
}

Status PrefixRestoreRun::WriteShard(const SourceShard& shard) {
  Importer importer(target_.db, target_.roots, kPrefixWritesAtOnce,
                    kPrefixTimeoutsPerRecord * request_.timeout, "record");
  importer.ShareMemoryWith(kPrefixShardsAtOnce);
  if (!request_.overwrite) importer.KeepExistingKeys();
  std::uint64_t read = 0;
  const Status visited = ForEachRecord(shard, [&](const BackupRecord& record) {
    if (importer.failed() > 0) return false;
    importer.Put(++read, ToRecord(record), target_.time);
    return true;
  });
  importer.Drain();
  const std::lock_guard lock(mutex_);
  report_.records += importer.written();
  report_.skipped += importer.skipped();
  return visited ? importer.first_failure() : visited;
}

Status PrefixRestoreRun::PreviewShard(const SourceShard& shard) {
  std::uint64_t absent = 0;
  std::uint64_t existing = 0;
  RowLookup lookup(target_, [&](const RowLookup::Wanted& /*record*/, const Value* row) {
    ++(row == nullptr ? absent : existing);
  });
  Status read =
      ForEachRecord(shard, [&](const BackupRecord& record) { return lookup.Add(record); });
  if (read) read = lookup.Finish();
  const std::lock_guard lock(mutex_);
  report_.records += absent + (request_.overwrite ? existing : 0);
  (request_.overwrite ? report_.overwritten : report_.skipped) += existing;
  return read;
}

}  // namespace

Result<RestoreReport> RestorePrefix(const PrefixRestoreRequest& request, RestoreSource& source,
                                    Client& db) {
  const auto roots = db.ShardCount({request.timeout});
  if (!roots) return roots.error();
  return PrefixRestoreRun(request, source, db, *roots).Run();
}

}  // namespace decree::bulk
