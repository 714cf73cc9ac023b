// The nodes count and digest the restored records, and the result must be the manifest's. That
// fails once a key has expired, so the records are then compared by a scan. A resumed restore uses
// the same scan to find what is left to write.
#include "client/backup/restore/restore.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <vector>

#include "client/backup/restore/restored_copies.h"
#include "client/bulk/backup_threads.h"
#include "client/bulk/for_each.h"
#include "client/bulk/importer.h"
#include "client/bulk/progress.h"
#include "client/bulk/start_operation.h"
#include "client/src/call.h"
#include "client/src/remote_backend.h"
#include "decree/backup.h"
#include "kv/base/check.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/operation.h"

namespace decree::bulk {
namespace {

constexpr std::size_t kSkipsAtOnce = 256;
constexpr std::size_t kWritesAtOnce = 16'384;
constexpr std::uint32_t kShardsAtOnce = 16;
constexpr int kTimeoutsPerRecord = 4;  // for all its tries
// An expiry is written as a TTL, so it shifts by the delay of the write and the error of the clock.
constexpr std::uint64_t kExpiryToleranceMs = 2000;

Error AnotherWriter() {
  return {Errc::kPreconditionFailed,
          "cannot restore: another restore is running, or a client has written to the cluster"};
}

Error DiffersFromBackup(const std::string& how) {
  return {Errc::kConflict, "the restored data differs from the backup: " + how +
                               "; another client may have written to the cluster"};
}

std::string CountAndDigest(const RecordTotals& totals) {
  return std::to_string(totals.records) + " records with digest " + totals.Digest();
}

bool HasItsExpiry(const RestoredCopy& copy, const BackupRecord& record) {
  const auto [early, late] = std::minmax(copy.expires_at_ms, record.expires_at_ms);
  return early == 0 ? late == 0 : late - early <= kExpiryToleranceMs;
}

// What is left to do for one shard of the backup. One thread uses it at a time.
struct SourceState {
  std::optional<std::string> start = "";  // the first key to write; none: all are restored
  // For the records from there on. Those beyond the end are not in the cluster.
  std::vector<bool> stored;
  std::vector<bool> restored;  // it is stored, and with its expiry

  std::uint64_t found = 0;                     // records that an earlier run has restored
  RecordTotals expired;                        // before they could be written
  std::uint64_t first_expiry_ms = UINT64_MAX;  // of the records that are or were in the cluster

  void NoteInCluster(const BackupRecord& record) {
    if (record.expires_at_ms != 0) {
      first_expiry_ms = std::min(first_expiry_ms, record.expires_at_ms);
    }
  }
};

class RestoreRun {
 public:
  RestoreRun(const RestoreRequest& request, const Backup& backup, Client& db, std::uint32_t shards)
      : db_(db),
        progress_(request.progress),
        backup_(backup),
        shards_(shards),
        timeout_(request.timeout),
        time_(ClusterTime::Ask(db, timeout_)),
        if_absent_(request.if_absent),
        claimed_(request.resume),
        sources_(backup.manifest().shards.size()) {
    for (const BackupShard& shard : backup.manifest().shards) {
      lasting_.Add(shard.lasting);
      all_.Add(shard.expiring);
    }
    all_.Add(lasting_);
  }

  // Before anything is written: a damaged backup fills no half of a cluster.
  Status Verify();
  // Before a restore goes on. Fails if it would set back what somebody else has written.
  Status FindWhatIsLeft();
  Status SkipVersions();
  Status ClaimFirstKey();
  Status Write();
  Status Compare() const;
  RestoreReport Report() const {
    const std::uint64_t expired = Expired().records;
    return {all_.records - expired, expired, lasting_.Digest(), shards_};
  }

 private:
  std::uint32_t sources() const { return static_cast<std::uint32_t>(sources_.size()); }
  bool HasExpired(const BackupRecord& record) const {
    return record.expires_at_ms != 0 && record.expires_at_ms <= time_.NowMs();
  }
  bool MayHaveExpired(std::uint64_t expires_at_ms) const {  // its copy in the cluster
    return expires_at_ms != 0 && expires_at_ms <= time_.NowMs() + kExpiryToleranceMs;
  }
  RecordTotals Expired() const;
  void Show(const PhaseProgress& progress) const;
  // Counts the finished shards as the phase's progress.
  Status ForShards(const char* phase, std::uint32_t shards,
                   const std::function<Status(std::uint32_t shard)>& job) const;
  Status PutFirst(const Record& first);
  Status WriteShard(std::uint32_t shard, const std::function<void(std::uint64_t)>& on_read);
  Result<RecordTotals> ReadShard(std::uint32_t shard) const;
  Result<RecordTotals> ReadCluster() const;
  Status CompareRecords() const;

  Client& db_;
  const ProgressSink& progress_;
  const Backup& backup_;
  const std::uint32_t shards_;  // of the cluster
  const std::chrono::milliseconds timeout_;
  const ClusterTime time_;
  const bool if_absent_;
  bool claimed_;           // no other restore of this backup can begin to write
  std::string first_key_;  // which this run has written to claim the cluster; empty: none
  std::vector<SourceState> sources_;
  RecordTotals lasting_;
  RecordTotals all_;
  std::atomic<bool> failed_{false};  // a shard could not be written, so the others stop
  mutable std::mutex progress_mutex_;
};

RecordTotals RestoreRun::Expired() const {
  RecordTotals expired;
  for (const SourceState& source : sources_) expired.Add(source.expired);
  return expired;
}

void RestoreRun::Show(const PhaseProgress& progress) const {
  const std::lock_guard lock(progress_mutex_);
  progress_(progress);
}

Status RestoreRun::ForShards(const char* phase, std::uint32_t shards,
                             const std::function<Status(std::uint32_t)>& job) const {
  std::uint32_t done = 0;
  Show({phase, 0, shards});
  return ForEachShard(shards, kShardsAtOnce, [&](std::uint32_t shard) {
    Status status = Interrupted() ? GivenUp() : job(shard);
    const std::lock_guard lock(progress_mutex_);
    if (status && ++done < shards) progress_({phase, done, shards});
    return status;
  });
}

// The records are compared with the manifest once they are in the cluster.
Status RestoreRun::Verify() {
  const auto verify = [this](std::uint32_t shard) { return backup_.VerifyFiles(shard); };
  if (Status whole = ForShards("verify", sources(), verify); !whole) return whole;
  Show({"verify", sources(), sources(), true});
  return {};
}

Status RestoreRun::FindWhatIsLeft() {
  for (SourceState& source : sources_) source.start.reset();
  const auto visit = [&](std::uint32_t shard, const BackupRecord& record,
                         const RestoredCopy* copy) {
    SourceState& source = sources_[shard];
    const bool restored = copy != nullptr && HasItsExpiry(*copy, record);
    if (restored) {
      ++source.found;
      source.NoteInCluster(record);
    } else if (!source.start) {
      source.start = record.key;
    }
    if (!source.start) return;
    source.stored.push_back(copy != nullptr);
    source.restored.push_back(restored);
  };
  const Result<bool> ours = HoldsOnlyCopies(
      db_, backup_, {shards_, timeout_, progress_, visit, /*may_skip_the_rest=*/true});
  if (!ours) return ours.error();
  if (*ours) return {};
  return Error(Errc::kPreconditionFailed,
               "cannot resume: the cluster holds records that were not restored from this backup; "
               "nothing was changed");
}

// No call of the client library does that: nobody else has a use for it.
Status RestoreRun::SkipVersions() {
  const auto backend = detail::BackendOf(db_);
  Operation skip;
  skip.kind = OperationKind::kSkip;
  skip.condition.version = VersionAt(std::max(time_.NowMs(), backup_.manifest().begun_ms));
  skip.timeout = timeout_;
  // A shard that splits later passes its versions on to both halves.
  for (std::vector<ShardAtDepth> left = ShardRanges(shards_).All(); !left.empty();) {
    const std::vector<ShardAtDepth> round = std::exchange(left, {});
    std::mutex mutex;
    const auto start = [&](std::uint64_t index, const std::function<void(Status)>& done) {
      const ShardAtDepth shard = round[index];
      skip.shard = shard.id;
      skip.depth = shard.depth;
      backend->Start(backend->NewCall(), skip, [&, shard, done](const OperationResult& result) {
        if (result.ranges) {
          const std::lock_guard lock(mutex);
          std::ranges::copy(result.ranges->Within(shard), std::back_inserter(left));
        }
        const bool failed = result.code != Errc::kOk && !result.ranges;
        done(failed ? Status(Error(result.code, result.detail)) : Status());
      });
    };
    if (Status skipped = ForEach(round.size(), kSkipsAtOnce, start); !skipped) return skipped;
  }
  return {};
}

// Restores that start together all find the cluster empty. Only the one that creates the backup's
// first key goes on, because a slower one would overwrite what the application writes after the
// restore. It is a key without a TTL if there is one, so that all restores choose the same.
Status RestoreRun::ClaimFirstKey() {
  const bool has_lasting = lasting_.records > 0;
  for (std::uint32_t shard = 0; shard < sources(); ++shard) {
    if (has_lasting && backup_.manifest().shards[shard].lasting.records == 0) continue;
    std::optional<Record> first;
    Status read = backup_.ForEachFrom(shard, {}, [&](const BackupRecord& record) {
      if (has_lasting ? record.expires_at_ms != 0 : HasExpired(record)) return true;
      sources_[shard].NoteInCluster(record);
      first = ToRecord(record);
      return false;
    });
    if (!read) return read;
    if (first) return PutFirst(*first);
  }
  return {};
}

Status RestoreRun::PutFirst(const Record& first) {
  WriteOptions options;
  options.timeout = kTimeoutsPerRecord * timeout_;
  if (first.expires_at_ms != 0) options.ttl = std::max(RemainingTtl(first, time_), milliseconds(1));
  const auto put = db_.PutIfAbsent(first.key, first.value, options);
  if (!put) return put.error() == Errc::kPreconditionFailed ? AnotherWriter() : put.error();
  claimed_ = true;
  first_key_ = first.key;
  return {};
}

Status RestoreRun::Write() {
  std::uint64_t found = 0;
  for (const SourceState& source : sources_) found += source.found;
  const std::uint64_t total = all_.records - std::min(found, all_.records);
  Show({"restore", 0, total, false, 0});
  std::uint64_t read = 0;
  const auto on_read = [&](std::uint64_t records) {
    const std::lock_guard lock(progress_mutex_);
    read += records;
    progress_({"restore", read, total, false, read});
  };
  Status written = ForEachShard(sources(), kShardsAtOnce, [&](std::uint32_t shard) {
    Status status = WriteShard(shard, on_read);
    if (!status) failed_ = true;
    return status;
  });
  if (!written) return written;
  Show({"restore", total, total, true, total - std::min(total, Expired().records)});
  return {};
}

// The shard that fails first reports why, and the others just stop.
Status RestoreRun::WriteShard(std::uint32_t shard,
                              const std::function<void(std::uint64_t)>& on_read) {
  constexpr std::uint64_t kRecordsPerProgress = 64;
  SourceState& source = sources_[shard];
  if (!source.start) return {};
  const std::size_t writers = std::min(sources(), kShardsAtOnce);
  Importer importer(db_, shards_, kWritesAtOnce / writers, kTimeoutsPerRecord * timeout_);
  importer.ShareMemoryWith(writers);
  if (if_absent_) importer.KeepExistingKeys();
  std::uint64_t visited = 0;
  std::uint64_t read = 0;
  const Status visit = backup_.ForEachFrom(shard, *source.start, [&](const BackupRecord& record) {
    if (importer.failed() > 0) failed_ = true;
    if (failed_) return false;
    const std::uint64_t index = visited++;
    const bool stored = index < source.stored.size() && source.stored[index];
    if (stored && source.restored[index]) return true;
    if (++read % kRecordsPerProgress == 0) on_read(kRecordsPerProgress);
    if (record.key == first_key_) return true;
    // Without a claim, all had expired, although the clock may have been set back since.
    if (HasExpired(record) || !claimed_) {
      source.expired.Add(record.key, record.value);
      if (!stored) return true;  // a copy would outlive its expiry, so it gets the shortest TTL
    }
    source.NoteInCluster(record);
    importer.Put(read, ToRecord(record), time_);
    return true;
  });
  importer.Drain();
  return visit ? importer.first_failure() : visit;
}

// The nodes count and digest the records, so that none crosses the network again.
Result<RecordTotals> RestoreRun::ReadShard(std::uint32_t shard) const {
  KeyRange range{.limit = kMaxScanRows,
                 .consistency = Consistency::kPerShard,
                 .shard = ShardId{shard},
                 .with_sum = true};
  auto count = StartOperation(db_, ToOperation(std::move(range), timeout_, OperationKind::kCount));
  while (count.wait_for(milliseconds(100)) != std::future_status::ready) {
    if (Interrupted()) return GivenUp();
  }
  const OperationResult found = count.get();
  if (found.code != Errc::kOk) return detail::ToError(found);
  return RecordTotals{found.count, found.sum.high, found.sum.low};
}

Result<RecordTotals> RestoreRun::ReadCluster() const {
  std::vector<RecordTotals> by_shard(shards_);
  const Status read = ForShards("compare", shards_, [&](std::uint32_t shard) -> Status {
    const auto totals = ReadShard(shard);
    if (!totals) return totals.error();
    by_shard[shard] = *totals;
    return {};
  });
  if (!read) return read.error();
  RecordTotals found;
  for (const RecordTotals& totals : by_shard) found.Add(totals);
  Show({"compare", shards_, shards_, true, found.records});
  return found;
}

Status RestoreRun::Compare() const {
  std::uint64_t first_expiry_ms = UINT64_MAX;
  for (const SourceState& source : sources_) {
    first_expiry_ms = std::min(first_expiry_ms, source.first_expiry_ms);
  }
  if (MayHaveExpired(first_expiry_ms)) return CompareRecords();
  auto found = ReadCluster();
  if (!found) return found.error();
  const RecordTotals expired = Expired();
  found->Add(expired);
  if (*found == all_) return {};
  if (MayHaveExpired(first_expiry_ms)) return CompareRecords();
  if (!claimed_) return AnotherWriter();
  return DiffersFromBackup(std::string("the cluster ") +
                           (expired.records > 0 ? "and the expired keys have " : "has ") +
                           CountAndDigest(*found) + ", the backup has " + CountAndDigest(all_));
}

Status RestoreRun::CompareRecords() const {
  DECREE_CHECK(claimed_);
  std::vector<RecordTotals> by_source(sources());
  std::atomic<std::uint64_t> missing{0};
  const auto visit = [&](std::uint32_t shard, const BackupRecord& record,
                         const RestoredCopy* copy) {
    if (copy == nullptr && !MayHaveExpired(record.expires_at_ms)) ++missing;
    if (copy != nullptr && record.expires_at_ms == 0) {
      by_source[shard].Add(RecordTotals{1, copy->sum.high, copy->sum.low});
    }
  };
  const Result<bool> ours = HoldsOnlyCopies(db_, backup_, {shards_, timeout_, progress_, visit});
  if (!ours) return ours.error();
  if (!*ours) return DiffersFromBackup("the cluster holds other records");
  if (missing > 0) return DiffersFromBackup(std::to_string(missing) + " records are missing");
  RecordTotals lasting;
  for (const RecordTotals& totals : by_source) lasting.Add(totals);
  if (lasting == lasting_) return {};
  return DiffersFromBackup("without a TTL, the cluster has " + CountAndDigest(lasting) +
                           ", the backup has " + CountAndDigest(lasting_));
}

Status RunAll(RestoreRun& run, bool resume) {
  if (Status ours = resume ? run.FindWhatIsLeft() : Status(); !ours) return ours;
  if (Status skipped = run.SkipVersions(); !skipped) return skipped;
  if (Status claimed = resume ? Status() : run.ClaimFirstKey(); !claimed) return claimed;
  if (Status written = run.Write(); !written) return written;
  return run.Compare();
}

}  // namespace

Record ToRecord(const BackupRecord& record) {
  return {std::string(record.key), std::string(record.value),
          static_cast<std::int64_t>(record.expires_at_ms)};
}

Status CheckRestoreTarget(const RestoreRequest& request, const Client& db) {
  if (const auto shards = db.ShardCount(); !shards) return shards.error();
  const auto first =
      db.Scan({.limit = 1, .keys_only = true, .read = {request.timeout, Consistency::kPerShard}});
  if (!first) return first.error();
  if (first->rows.empty() || request.resume) return {};
  return Error(Errc::kPreconditionFailed, "cannot restore: the cluster is not empty");
}

Result<RestoreReport> Restore(const RestoreRequest& request, const Backup& backup, Client& db) {
  const auto shards = db.ShardCount({request.timeout});
  if (!shards) return shards.error();
  RestoreRun run(request, backup, db, *shards);
  if (const Status whole = run.Verify(); !whole) return whole.error();
  // Verifying can take long enough for another restore to finish.
  if (const Status empty = CheckRestoreTarget(request, db); !empty) {
    return empty.error() == Errc::kPreconditionFailed ? AnotherWriter() : empty.error();
  }
  if (const Status done = RunAll(run, request.resume); !done) return done.error();
  return run.Report();
}

}  // namespace decree::bulk
