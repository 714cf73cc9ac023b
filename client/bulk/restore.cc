// Records that stay come first, and are compared whole: counted and digested on both sides. Those
// with a time to live come last, and each is read back, because some may end meanwhile.
#include "client/bulk/restore.h"

#include <mutex>

#include "client/bulk/for_each.h"
#include "client/bulk/importer.h"
#include "client/bulk/progress.h"
#include "client/bulk/window.h"
#include "client/src/remote_backend.h"
#include "decree/backup.h"
#include "kv/routing/operation.h"

namespace decree::bulk {
namespace {

constexpr std::size_t kReadsAtOnce = 256;
constexpr std::size_t kWritesAtOnce = 16'384;
constexpr int kTimeoutsPerRecord = 4;  // for all its tries

std::uint64_t VersionAt(std::uint64_t wall_ms) { return wall_ms * kVersionsPerMs; }

Error AnotherWriter() {
  return {Errc::kPreconditionFailed,
          "cannot restore: another restore is running, or a client has written to the cluster"};
}

class RestoreRun {
 public:
  RestoreRun(const RestoreRequest& request, const Backup& backup, Client& db, std::uint32_t shards)
      : db_(db),
        progress_(request.progress),
        backup_(backup),
        shards_(shards),
        timeout_(request.timeout),
        time_(ClusterTime::Ask(db, timeout_)),
        claimed_(request.resume) {
    for (const BackupShard& shard : backup.manifest().shards) {
      lasting_.Add(shard.lasting);
      expiring_.Add(shard.expiring);
    }
  }

  // Before anything is written: a damaged backup fills no half of a cluster.
  Status Verify();
  // Before a restore goes on: it would set back whatever somebody else has written.
  Status ExpectOnlyItsRecords();
  Status SkipVersions();
  // Those of a restore that was broken off would be taken for records that stay.
  Status RemoveExpiring();
  Status WriteLasting() { return Write("restore", false); }
  Status CompareLasting();
  Status WriteExpiring() {
    return expiring_.records == 0 ? Status() : Write("restore (TTL)", true);
  }
  Status CompareExpiring();
  RestoreReport Report() const { return {written_, expired_, lasting_.Digest(), shards_}; }

 private:
  using Visit = std::function<void(const BackupRecord&)>;
  std::uint32_t sources() const {
    return static_cast<std::uint32_t>(backup_.manifest().shards.size());
  }
  Status Visited(bool expiring, const Visit& visit) const;
  Status Claim(const Record& first);
  Status Write(const char* name, bool expiring);
  Result<RecordTotals> ReadShard(std::uint32_t shard) const;
  Result<RecordTotals> ReadCluster() const;
  // Asks the cluster for these records; `judge` is called on any thread.
  using Judge = std::function<void(const BackupRecord&, const Result<Value>&)>;
  Status LookUp(bool expiring, const Judge& judge) const;

  Client& db_;
  const ProgressSink& progress_;
  const Backup& backup_;
  const std::uint32_t shards_;  // of the cluster
  const std::chrono::milliseconds timeout_;
  const ClusterTime time_;
  bool claimed_;  // no other restore of this backup can begin to write
  RecordTotals lasting_;
  RecordTotals expiring_;
  std::uint64_t written_ = 0;
  std::uint64_t expired_ = 0;
};

Status RestoreRun::Verify() {
  for (std::uint32_t shard = 0; shard < sources(); ++shard) {
    if (Interrupted()) return Error(Errc::kCancelled, "interrupted");
    progress_({"verify", shard, sources()});
    if (Status whole = backup_.Verify(shard); !whole) return whole;
  }
  progress_({"verify", sources(), sources(), true});
  return {};
}

Status RestoreRun::Visited(bool expiring, const Visit& visit) const {
  for (std::uint32_t shard = 0; shard < sources(); ++shard) {
    Status read = backup_.ForEach(shard, [&](const BackupRecord& record) {
      const bool wanted = (record.expires_at_ms != 0) == expiring;
      if (wanted && !Interrupted()) visit(record);
    });
    if (!read) return read;
    if (Interrupted()) return Error(Errc::kCancelled, "interrupted");
  }
  return {};
}

Status RestoreRun::LookUp(bool expiring, const Judge& judge) const {
  Window window(kReadsAtOnce);
  ReadOptions options;
  options.timeout = timeout_;
  std::atomic<Errc> failure{Errc::kOk};
  Status read = Visited(expiring, [&](const BackupRecord& record) {
    if (failure != Errc::kOk) return;
    window.Acquire();
    const auto answered = [&, key = std::string(record.key), value = std::string(record.value),
                           end = record.expires_at_ms](const Result<Value>& got) {
      if (!got && got.error() != Errc::kNotFound) failure = got.error().code();
      judge({key, value, end}, got);
      window.Release();
    };
    db_.AsyncGet(record.key, options, answered);
  });
  window.Drain();
  if (failure != Errc::kOk) return Error(failure, "a record could not be read from the cluster");
  return read;
}

Status RestoreRun::ExpectOnlyItsRecords() {
  std::atomic<std::uint64_t> restored{0}, changed{0};
  const auto judge = [&](const BackupRecord& record, const Result<Value>& got) {
    if (!got) return;
    const bool later = got->version.value > VersionAt(backup_.manifest().begun_ms);
    ++(later && got->value == record.value ? restored : changed);
  };
  for (const bool expiring : {false, true}) {
    if (Status read = LookUp(expiring, judge); !read) return read;
  }
  const auto found = ReadCluster();
  if (!found) return found.error();
  if (changed == 0 && found->records <= restored) return {};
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
    if (Status skipped = ForEach(round.size(), kReadsAtOnce, start); !skipped) return skipped;
  }
  return {};
}

Status RestoreRun::RemoveExpiring() {
  Window window(kReadsAtOnce);
  std::atomic<Errc> failure{Errc::kOk};
  WriteOptions options;
  options.timeout = timeout_;
  Status read = Visited(true, [&](const BackupRecord& record) {
    if (failure != Errc::kOk) return;
    window.Acquire();
    db_.AsyncDel(record.key, options, [&](const Result<bool>& done) {
      if (!done) failure = done.error().code();
      window.Release();
    });
  });
  window.Drain();
  if (!read) return read;
  if (failure != Errc::kOk) {
    return Error(failure, "cannot delete a record left by the interrupted restore");
  }
  return {};
}

// Restores that start together all find the cluster empty. Only the one that creates the first key
// goes on, because a slower one would overwrite what the application writes after the restore.
Status RestoreRun::Claim(const Record& first) {
  WriteOptions options;
  options.timeout = kTimeoutsPerRecord * timeout_;
  if (first.expires_at_ms != 0) options.ttl = std::max(RemainingTtl(first, time_), milliseconds(1));
  const auto put = db_.PutIfAbsent(first.key, first.value, options);
  if (!put) return put.error() == Errc::kPreconditionFailed ? AnotherWriter() : put.error();
  claimed_ = true;
  ++written_;
  return {};
}

Status RestoreRun::Write(const char* name, bool expiring) {
  const std::uint64_t total = (expiring ? expiring_ : lasting_).records;
  progress_({name, 0, total, false, 0});
  Importer importer(db_, shards_, kWritesAtOnce, kTimeoutsPerRecord * timeout_);
  const std::uint64_t written_before = written_;
  std::uint64_t read = 0;
  Status claim;
  Status visited = Visited(expiring, [&](const BackupRecord& record) {
    if (!claim || importer.failed() > 0) return;
    if (++read % 64 == 0) progress_({name, read, total, false, read});
    if (expiring && record.expires_at_ms <= time_.NowMs()) {
      ++expired_;
      return;
    }
    const auto expiry = static_cast<std::int64_t>(record.expires_at_ms);
    Record copy{std::string(record.key), std::string(record.value), expiry};
    if (claimed_) {
      importer.Put(read, std::move(copy), time_);
    } else {
      claim = Claim(copy);
    }
  });
  importer.Drain();
  if (!visited) return visited;
  if (!claim) return claim;
  if (Status written = importer.first_failure(); !written) return written;
  written_ += importer.written();
  progress_({name, total, total, true, written_ - written_before});
  return {};
}

Result<RecordTotals> RestoreRun::ReadShard(std::uint32_t shard) const {
  RecordTotals totals;
  ScanOptions options;
  options.limit = 500;
  options.read.timeout = timeout_;
  while (true) {
    auto page = db_.ScanShard(shard, options);
    if (!page) return page.error();
    for (const Row& row : page->rows) totals.Add(row.key, row.value);
    if (page->complete) return totals;
    if (Interrupted()) return Error(Errc::kCancelled, "interrupted");
    if (page->rows.empty()) {
      return Error(Errc::kCorruption,
                   "the scan of shard " + std::to_string(shard) + " ended early");
    }
    options.after = page->rows.back().key;
  }
}

Result<RecordTotals> RestoreRun::ReadCluster() const {
  RecordTotals found;
  for (std::uint32_t shard = 0; shard < shards_; ++shard) {
    progress_({"compare", shard, shards_});
    const auto totals = ReadShard(shard);
    if (!totals) return totals.error();
    found.Add(*totals);
  }
  progress_({"compare", shards_, shards_, true, found.records});
  return found;
}

Status RestoreRun::CompareLasting() {
  const auto found = ReadCluster();
  if (!found) return found.error();
  if (*found == lasting_) return {};
  if (!claimed_) return AnotherWriter();
  return Error(Errc::kConflict,
               "the restored data differs from the backup: the cluster has " +
                   std::to_string(found->records) + " records with digest " + found->Digest() +
                   ", the backup has " + std::to_string(lasting_.records) + " with digest " +
                   lasting_.Digest() + "; another client may have written to the cluster");
}

Status RestoreRun::CompareExpiring() {
  std::atomic<std::uint64_t> wrong{0};
  Status read = LookUp(true, [&](const BackupRecord& record, const Result<Value>& got) {
    wrong += got ? got->value != record.value : time_.NowMs() < record.expires_at_ms;
  });
  if (!read) return read;
  if (wrong == 0) return {};
  return Error(Errc::kConflict,
               std::to_string(wrong) + " restored records with a TTL differ from the backup");
}

Status RunAll(RestoreRun& run, bool resume) {
  if (resume) {
    if (Status ours = run.ExpectOnlyItsRecords(); !ours) return ours;
    if (Status removed = run.RemoveExpiring(); !removed) return removed;
  }
  if (Status skipped = run.SkipVersions(); !skipped) return skipped;
  if (Status written = run.WriteLasting(); !written) return written;
  if (Status equal = run.CompareLasting(); !equal) return equal;
  if (Status written = run.WriteExpiring(); !written) return written;
  return run.CompareExpiring();
}

}  // namespace

Status CheckRestoreTarget(const RestoreRequest& request, const Client& db) {
  if (const auto shards = db.ShardCount(); !shards) return shards.error();
  const auto first = db.Scan({.limit = 1, .keys_only = true, .read = {request.timeout}});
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
