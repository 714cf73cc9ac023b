#include "client/backup/restore/prefix_restore.h"

#include <atomic>
#include <functional>
#include <mutex>

#include "client/bulk/backup_threads.h"
#include "client/bulk/importer.h"

namespace decree::bulk {
namespace {

// Fewer than for a whole restore, because the store has other clients.
constexpr std::uint32_t kPrefixShardsAtOnce = 4;
constexpr std::size_t kPrefixWritesAtOnce = 1024;  // for each of them
constexpr int kPrefixTimeoutsPerRecord = 4;        // for all its tries

class PrefixRestoreRun {
 public:
  PrefixRestoreRun(const PrefixRestoreRequest& request, const Backup& backup, Client& db,
                   std::uint32_t shards)
      : request_(request), backup_(backup), db_(db), time_(ClusterTime::Ask(db, request.timeout)) {
    report_.shards = shards;
  }

  Status ForShards(const char* phase, const std::function<Status(std::uint32_t shard)>& job);
  Status WriteShard(std::uint32_t shard);
  RestoreReport Report() const {
    RestoreReport report = report_;
    report.digest = lasting_.Digest();
    return report;
  }

 private:
  const PrefixRestoreRequest& request_;
  const Backup& backup_;
  Client& db_;
  const ClusterTime time_;
  std::atomic<bool> failed_{false};  // a shard could not be written, so the others stop
  std::mutex mutex_;
  RestoreReport report_;
  RecordTotals lasting_;
};

Status PrefixRestoreRun::ForShards(const char* phase,
                                   const std::function<Status(std::uint32_t)>& job) {
  const auto shards = static_cast<std::uint32_t>(backup_.manifest().shards.size());
  std::uint32_t done = 0;
  request_.progress({phase, done, shards});
  return ForEachShard(shards, kPrefixShardsAtOnce, [&](std::uint32_t shard) {
    Status status = Interrupted() ? GivenUp() : job(shard);
    if (!status) failed_ = true;
    const std::lock_guard lock(mutex_);
    if (!failed_) request_.progress({phase, done + 1, shards, done + 1 == shards});
    ++done;
    return status;
  });
}

// The shard that fails first reports why, and the others just stop.
Status PrefixRestoreRun::WriteShard(std::uint32_t shard) {
  Importer importer(db_, report_.shards, kPrefixWritesAtOnce,
                    kPrefixTimeoutsPerRecord * request_.timeout, "record");
  importer.ShareMemoryWith(kPrefixShardsAtOnce);
  if (!request_.overwrite) importer.KeepExistingKeys();
  std::uint64_t read = 0;
  std::uint64_t expired = 0;
  RecordTotals lasting;
  const Status visited =
      backup_.ForEachFrom(shard, request_.prefix, [&](const BackupRecord& record) {
        if (!record.key.starts_with(request_.prefix) || failed_ || importer.failed() > 0)
          return false;
        if (record.expires_at_ms == 0) lasting.Add(record.key, record.value);
        if (record.expires_at_ms != 0 && record.expires_at_ms <= time_.NowMs()) {
          ++expired;
        } else {
          importer.Put(++read, ToRecord(record), time_);
        }
        return true;
      });
  importer.Drain();
  const std::lock_guard lock(mutex_);
  report_.records += importer.written();
  report_.skipped += importer.skipped();
  report_.expired += expired;
  lasting_.Add(lasting);
  return visited ? importer.first_failure() : visited;
}

}  // namespace

Result<RestoreReport> RestorePrefix(const PrefixRestoreRequest& request, const Backup& backup,
                                    Client& db) {
  const auto shards = db.ShardCount({request.timeout});
  if (!shards) return shards.error();
  PrefixRestoreRun run(request, backup, db, *shards);
  Status done =
      run.ForShards("verify", [&backup](std::uint32_t shard) { return backup.VerifyFiles(shard); });
  if (done) {
    done = run.ForShards("restore", [&run](std::uint32_t shard) { return run.WriteShard(shard); });
  }
  if (!done) return done.error();
  return run.Report();
}

}  // namespace decree::bulk
