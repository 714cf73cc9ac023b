// The nodes count and digest the restored records, and the result must be the backup's. That fails
// once a key has expired. A scan then digests the keys that are still far from their expiry, and
// the results of the writes tell which those are. So no comparison reads the backup again.
#include "client/backup/restore/restore.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <vector>

#include "client/backup/restore/restore_target.h"
#include "client/backup/restore/restored_copies.h"
#include "client/backup/restore/skip_versions.h"
#include "client/bulk/backup_threads.h"
#include "client/bulk/importer.h"

namespace decree::bulk {
namespace {

constexpr std::size_t kWritesAtOnce = 16'384;
constexpr int kTimeoutsPerRecord = 4;  // for all its tries
constexpr std::uint64_t kRecordsPerProgress = 64;

Error DiffersFromBackup(const std::string& what, const RecordTotals& found,
                        const RecordTotals& wanted) {
  const auto text = [](const RecordTotals& totals) {
    return std::to_string(totals.records) + " records with digest " + totals.Digest();
  };
  return {Errc::kConflict, "the restored data differs from the backup: " + what + " " +
                               text(found) + ", the backup has " + text(wanted) +
                               "; another client may have written to the cluster"};
}

class RestoreRun {
 public:
  RestoreRun(const RestoreRequest& request, RestoreSource& source, Client& db, std::uint32_t roots)
      : request_(request),
        source_(source),
        target_{db, roots, request.timeout, request.progress},
        state_(target_, source) {}

  // Changes nothing. Fails if the restore would set back what somebody else has written.
  Status Check();
  Status SkipVersions();
  Status Write();  // a dry run only counts
  Status Compare() const;
  RestoreReport Report() const;

 private:
  template <class T>
  T SumOf(T ShardState::* field) const;
  std::uint64_t BytesLeft(std::uint32_t shard) const;
  std::uint64_t BytesLeft() const;
  Status WriteShard(std::uint32_t number);
  void OnExpirySet(const Record& record, std::uint64_t expires_at_ms);
  void OnRead(std::uint64_t records, double bytes);
  Status CompareWith(RecordTotals found, const RecordTotals& expired_copies) const;

  const RestoreRequest& request_;
  RestoreSource& source_;
  const RestoreTarget target_;
  RestoreState state_;
  std::mutex restored_mutex_;        // for state_.restored, which the client's threads update
  std::atomic<bool> failed_{false};  // a shard could not be written, so the others stop
  // Progress goes by bytes, because a location does not say how many records it holds.
  std::mutex progress_mutex_;
  std::uint64_t bytes_to_read_ = 0;
  double bytes_read_ = 0;
  std::uint64_t records_read_ = 0;
};

template <class T>
T RestoreRun::SumOf(T ShardState::* field) const {
  T sum{};
  for (const ShardState& shard : state_.shards) {
    if constexpr (std::integral<T>) {
      sum += shard.*field;
    } else {
      sum.Add(shard.*field);
    }
  }
  return sum;
}

// An estimate, which takes all records of the shard for equally large.
std::uint64_t RestoreRun::BytesLeft(std::uint32_t shard) const {
  const ShardState& state = state_.shards[shard];
  const std::uint64_t bytes = source_.description().shard_bytes[shard];
  if (!state.start) return 0;
  if (state.records() == 0) return bytes;
  const double finished =
      static_cast<double>(state.found + state.expired) / static_cast<double>(state.records());
  return static_cast<std::uint64_t>(static_cast<double>(bytes) * (1 - std::min(finished, 1.0)));
}

std::uint64_t RestoreRun::BytesLeft() const {
  std::uint64_t bytes = 0;
  for (std::uint32_t shard = 0; shard < state_.shards.size(); ++shard) bytes += BytesLeft(shard);
  return bytes;
}

Status RestoreRun::Check() {
  const RestoreRequest from_the_start{.timeout = request_.timeout};
  Status empty = request_.resume ? CheckRestoreTarget(from_the_start, target_.db) : Status();
  if (!empty && empty.error() != Errc::kPreconditionFailed) return empty;
  if (Status fits = source_.CheckSpace(empty ? BytesLeft() : 0); !fits) return fits;
  if (Status whole = source_.Verify(request_.progress); !whole) return whole;
  // Verifying can take long enough for another restore to finish.
  empty = CheckRestoreTarget(from_the_start, target_.db);
  if (empty || empty.error() != Errc::kPreconditionFailed) return empty;
  if (!request_.resume) return empty;
  Result<RestoreState> found = FindRestoredCopies(target_, source_);
  if (!found) return found.error();
  state_ = *std::move(found);
  return source_.CheckSpace(BytesLeft());
}

Status RestoreRun::SkipVersions() {
  const std::uint64_t wall_ms = std::max(target_.time.NowMs(), source_.description().begun_ms);
  return bulk::SkipVersions(target_.db, wall_ms, target_.timeout);
}

Status RestoreRun::Write() {
  const char* const phase = request_.dry_run ? "read" : "restore";
  bytes_to_read_ = BytesLeft();
  request_.progress({phase, 0, bytes_to_read_, false, 0});
  Status written = ForEachShard(source_.description().shards(), source_.shards_at_once(),
                                [this](std::uint32_t shard) {
                                  Status status = WriteShard(shard);
                                  if (!status) failed_ = true;
                                  return status;
                                });
  if (!written) return written;
  const std::uint64_t records = Report().records - SumOf(&ShardState::found);
  request_.progress({phase, bytes_to_read_, bytes_to_read_, true, records});
  return {};
}

void RestoreRun::OnRead(std::uint64_t records, double bytes) {
  const std::lock_guard lock(progress_mutex_);
  records_read_ += records;
  bytes_read_ += bytes;
  request_.progress({request_.dry_run ? "read" : "restore", static_cast<std::uint64_t>(bytes_read_),
                     bytes_to_read_, false, records_read_});
}

// A copy that expires much too early must count as missing.
void RestoreRun::OnExpirySet(const Record& record, std::uint64_t expires_at_ms) {
  const auto wanted_ms = static_cast<std::uint64_t>(record.expires_at_ms);
  const std::uint64_t earliest_ms = wanted_ms - std::min(wanted_ms, kExpiryToleranceMs);
  const RecordTotals totals = TotalsOf(RecordSum::Of(record.key, record.value));
  const std::lock_guard lock(restored_mutex_);
  state_.restored.Add(std::max(expires_at_ms, earliest_ms), totals);
}

// The shard that fails first reports why, and the others just stop.
Status RestoreRun::WriteShard(std::uint32_t number) {
  ShardState& state = state_.shards[number];
  if (!state.start) return {};
  const Result<SourceShard> shard = source_.OpenShard(number);
  if (!shard) return shard.error();
  state.lasting = shard->lasting;
  state.expiring = shard->expiring;
  const double bytes_per_record = static_cast<double>(source_.description().shard_bytes[number]) /
                                  static_cast<double>(std::max<std::uint64_t>(state.records(), 1));
  const std::size_t writers = std::min(source_.description().shards(), source_.shards_at_once());
  Importer importer(target_.db, target_.roots, kWritesAtOnce / writers,
                    kTimeoutsPerRecord * target_.timeout);
  importer.ShareMemoryWith(writers);
  importer.ReportExpiries(std::bind_front(&RestoreRun::OnExpirySet, this));
  std::uint64_t visited = 0;
  std::uint64_t read = 0;
  const Status visit = shard->for_each_from(*state.start, [&](const BackupRecord& record) {
    if (importer.failed() > 0) failed_ = true;
    if (failed_) return false;
    const std::uint64_t index = visited++;
    const bool searched = index < state.finished.size();
    if (searched && state.finished[index]) return true;
    if (++read % kRecordsPerProgress == 0) {
      OnRead(kRecordsPerProgress, kRecordsPerProgress * bytes_per_record);
    }
    if (target_.HasExpired(record.expires_at_ms)) {
      ++state.expired;
      // A copy would outlive its expiry, so it is written with the shortest TTL.
      if (!searched || !state.has_copy[index]) {
        state.unwritten.Add(record.key, record.value);
        return true;
      }
    }
    if (!request_.dry_run) importer.Put(read, ToRecord(record), target_.time);
    return true;
  });
  importer.Drain();
  return visit ? importer.first_failure() : visit;
}

// `found` and `expired_copies` together must be the records that were written.
Status RestoreRun::CompareWith(RecordTotals found, const RecordTotals& expired_copies) const {
  RecordTotals expired = SumOf(&ShardState::unwritten);
  expired.Add(expired_copies);
  found.Add(expired);
  RecordTotals all = SumOf(&ShardState::lasting);
  all.Add(SumOf(&ShardState::expiring));
  if (found == all) return {};
  return DiffersFromBackup(
      expired.records > 0 ? "the cluster and the expired keys have" : "the cluster has", found,
      all);
}

Status RestoreRun::Compare() const {
  const auto any_expired = [this] {
    return state_.restored.ExpiringBy(target_.CutoffMs()).records > 0;
  };
  if (!any_expired()) {
    const Result<RecordTotals> found = CountRows(target_);
    if (!found) return found.error();
    if (Status same = CompareWith(*found, {}); same || !any_expired()) return same;
  }
  const Result<ScannedRows> scanned = ScanRows(target_);
  if (!scanned) return scanned.error();
  RecordTotals found = scanned->totals.lasting();
  if (const RecordTotals lasting = SumOf(&ShardState::lasting); found != lasting) {
    return DiffersFromBackup("without a TTL, the cluster has", found, lasting);
  }
  const std::uint64_t cutoff_ms = target_.CutoffMs();
  found.Add(scanned->totals.ExpiringAfter(cutoff_ms));
  return CompareWith(found, state_.restored.ExpiringBy(cutoff_ms));
}

RestoreReport RestoreRun::Report() const {
  const RecordTotals lasting = SumOf(&ShardState::lasting);
  const std::uint64_t expired = SumOf(&ShardState::expired);
  return {.records = lasting.records + SumOf(&ShardState::expiring).records - expired,
          .expired = expired,
          .digest = lasting.Digest(),
          .shards = target_.roots,
          .already_restored = request_.dry_run ? SumOf(&ShardState::found) : 0};
}

Status RunAll(RestoreRun& run, const RestoreRequest& request) {
  if (Status checked = run.Check(); !checked) return checked;
  if (request.dry_run) return run.Write();
  if (Status begun = request.before_first_write(); !begun) return begun;
  if (Status skipped = run.SkipVersions(); !skipped) return skipped;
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

Result<RestoreReport> Restore(const RestoreRequest& request, RestoreSource& source, Client& db) {
  const auto roots = db.ShardCount({request.timeout});
  if (!roots) return roots.error();
  RestoreRun run(request, source, db, *roots);
  if (const Status done = RunAll(run, request); !done) return done.error();
  return run.Report();
}

}  // namespace decree::bulk
