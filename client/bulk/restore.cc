// Records that stay come first, and are compared whole: counted and digested on both sides. Those
// with a time to live come last, and each is read back, because some may end meanwhile.
#include "client/bulk/restore.h"

#include <condition_variable>
#include <mutex>
#include <set>

#include "client/bulk/backup_threads.h"
#include "client/bulk/for_each.h"
#include "client/bulk/importer.h"
#include "client/bulk/progress.h"
#include "client/bulk/start_operation.h"
#include "client/bulk/window.h"
#include "client/src/call.h"
#include "client/src/remote_backend.h"
#include "decree/backup.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/operation.h"

namespace decree::bulk {
namespace {

constexpr std::size_t kReadsAtOnce = 256;
constexpr std::size_t kWritesAtOnce = 16'384;
constexpr std::uint32_t kShardsAtOnce = 16;
constexpr int kTimeoutsPerRecord = 4;  // for all its tries

std::uint64_t VersionAt(std::uint64_t wall_ms) { return wall_ms * kVersionsPerMs; }

Error AnotherWriter() {
  return {Errc::kPreconditionFailed,
          "cannot restore: another restore is running, or a client has written to the cluster"};
}

// Restores that start together all find the cluster empty. Only the one that creates the backup's
// first key goes on, because a slower one would overwrite what the application writes after the
// restore. So a shard may claim only if all before it have ended without a record.
class FirstKeyClaim {
 public:
  enum class State : std::uint8_t { kOpen, kWon, kLost };

  explicit FirstKeyClaim(bool won) : state_(won ? State::kWon : State::kOpen) {}

  State state() const { return state_; }
  // kOpen: it is this shard's turn.
  State Await(std::uint32_t shard) {
    if (state_ != State::kOpen) return state_;
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return state_ != State::kOpen || turn_ == shard; });
    return state_;
  }
  void Decide(bool won) {
    const std::lock_guard lock(mutex_);
    if (state_ == State::kOpen) state_ = won ? State::kWon : State::kLost;
    changed_.notify_all();
  }
  void OnShardEnded(std::uint32_t shard) {
    const std::lock_guard lock(mutex_);
    for (ended_.insert(shard); ended_.erase(turn_) > 0;) ++turn_;
    changed_.notify_all();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::atomic<State> state_;
  std::uint32_t turn_ = 0;
  std::set<std::uint32_t> ended_;  // above turn_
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
  void Show(const PhaseProgress& progress) const;
  // Counts the finished shards as the phase's progress.
  Status ForShards(const char* phase, std::uint32_t shards,
                   const std::function<Status(std::uint32_t shard)>& job) const;
  Status VisitShard(std::uint32_t shard, bool expiring, const Visit& visit) const;
  Status Visited(bool expiring, const Visit& visit) const;  // on several threads
  Status PutFirst(const Record& first);
  Status Write(const char* name, bool expiring);
  Status WriteShard(std::uint32_t shard, bool expiring, FirstKeyClaim& claim,
                    const std::function<void(std::uint64_t)>& on_read);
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
  std::atomic<std::uint64_t> written_{0};
  std::atomic<std::uint64_t> expired_{0};
  std::atomic<bool> failed_{false};  // a shard could not be written, so the others stop
  mutable std::mutex progress_mutex_;
};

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

Status RestoreRun::VisitShard(std::uint32_t shard, bool expiring, const Visit& visit) const {
  if (expiring && backup_.manifest().shards[shard].expiring.records == 0) return {};
  const Status read = backup_.ForEach(shard, [&](const BackupRecord& record) {
    const bool wanted = (record.expires_at_ms != 0) == expiring;
    if (wanted && !Interrupted()) visit(record);
  });
  return read && Interrupted() ? GivenUp() : read;
}

Status RestoreRun::Visited(bool expiring, const Visit& visit) const {
  return ForEachShard(sources(), kShardsAtOnce,
                      [&](std::uint32_t shard) { return VisitShard(shard, expiring, visit); });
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

Status RestoreRun::PutFirst(const Record& first) {
  WriteOptions options;
  options.timeout = kTimeoutsPerRecord * timeout_;
  if (first.expires_at_ms != 0) options.ttl = std::max(RemainingTtl(first, time_), milliseconds(1));
  const auto put = db_.PutIfAbsent(first.key, first.value, options);
  if (!put) return put.error() == Errc::kPreconditionFailed ? AnotherWriter() : put.error();
  ++written_;
  return {};
}

Status RestoreRun::Write(const char* name, bool expiring) {
  const std::uint64_t total = (expiring ? expiring_ : lasting_).records;
  Show({name, 0, total, false, 0});
  const std::uint64_t written_before = written_;
  std::uint64_t read = 0;
  const auto on_read = [&](std::uint64_t records) {
    const std::lock_guard lock(progress_mutex_);
    read += records;
    progress_({name, read, total, false, read});
  };
  FirstKeyClaim claim(claimed_);
  Status written = ForEachShard(sources(), kShardsAtOnce, [&](std::uint32_t shard) {
    Status status = WriteShard(shard, expiring, claim, on_read);
    if (!status) {
      failed_ = true;
      claim.Decide(false);
    }
    claim.OnShardEnded(shard);
    return status;
  });
  if (!written) return written;
  claimed_ = claim.state() == FirstKeyClaim::State::kWon;
  Show({name, total, total, true, written_ - written_before});
  return {};
}

// The shard that fails first reports why, and the others just stop.
Status RestoreRun::WriteShard(std::uint32_t shard, bool expiring, FirstKeyClaim& claim,
                              const std::function<void(std::uint64_t)>& on_read) {
  constexpr std::uint64_t kRecordsPerProgress = 64;
  const std::size_t writers = std::min(sources(), kShardsAtOnce);
  Importer importer(db_, shards_, kWritesAtOnce / writers, kTimeoutsPerRecord * timeout_);
  importer.ShareMemoryWith(writers);
  std::uint64_t read = 0;
  Status first;
  Status visited = VisitShard(shard, expiring, [&](const BackupRecord& record) {
    if (importer.failed() > 0) failed_ = true;
    if (failed_ || !first) return;
    if (++read % kRecordsPerProgress == 0) on_read(kRecordsPerProgress);
    if (expiring && record.expires_at_ms <= time_.NowMs()) {
      ++expired_;
      return;
    }
    const auto expiry = static_cast<std::int64_t>(record.expires_at_ms);
    Record copy{std::string(record.key), std::string(record.value), expiry};
    const FirstKeyClaim::State state = claim.Await(shard);
    if (state == FirstKeyClaim::State::kWon) return importer.Put(read, std::move(copy), time_);
    if (state == FirstKeyClaim::State::kLost) return;
    first = PutFirst(copy);
    claim.Decide(first.has_value());
  });
  importer.Drain();
  if (!visited) return visited;
  if (!first) return first;
  written_ += importer.written();
  return importer.first_failure();
}

// The nodes count and digest the records, so that none crosses the network again.
Result<RecordTotals> RestoreRun::ReadShard(std::uint32_t shard) const {
  KeyRange range{.limit = kMaxScanRows, .shard = ShardId{shard}, .with_sum = true};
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
