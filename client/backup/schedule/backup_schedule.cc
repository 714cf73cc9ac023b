#include "client/backup/schedule/backup_schedule.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "client/backup/copy/cluster_store.h"
#include "client/backup/location/prune.h"
#include "client/bulk/backup_threads.h"
#include "kv/base/interrupt.h"
#include "kv/base/time_text.h"

namespace decree::bulk {
namespace {

constexpr std::chrono::milliseconds kFirstBackupRetry = std::chrono::seconds(1);
constexpr std::chrono::milliseconds kMaxBackupRetry = std::chrono::minutes(5);
constexpr std::chrono::milliseconds kMinSlowBackup = std::chrono::seconds(5);
constexpr std::chrono::milliseconds kPruneInterval = std::chrono::days(1);
// A prune reads every index, so one that has found a problem is not repeated after each backup.
constexpr std::chrono::milliseconds kMaxPruneRetry = std::chrono::hours(1);
constexpr int kBackupsPerPruneRetry = 12;
constexpr std::chrono::milliseconds kRecordTimeout = std::chrono::seconds(2);

// The nodes serve the schedule during a restore, so its cut could hold half of one.
Status CheckNoRestoreSince(const Client& db, const RestoreFact& before) {
  const Result<ClusterStore> store = ReadClusterStore(db, kHostTimeout);
  if (!store) return store.error();
  const RestoreFact& now = store->restore;
  const bool same = now.phase == before.phase && now.attempt == before.attempt;
  if (same && StoreStatus{.restore = now.phase}.admits_clients()) return {};
  return Error(Errc::kUnavailable, "a restore ran during the backup");
}

}  // namespace

Status BackupSchedule::Attempt(std::chrono::milliseconds slow_after,
                               const std::function<Status(const objects::Location&)>& job) {
  std::atomic<bool> counted{false};
  const auto report = [this, &counted](const Error& error) {
    const bool counts = !host_.AwaitsRestore() && !counted.exchange(true);
    host_.Update([&error, counts](BackupState& state) {
      state.error = error.ToString();
      state.displaced = error == Errc::kWrongCluster;
      state.failures += counts ? 1 : 0;
    });
  };
  const std::string slow = "the attempt that began at " + FormatRfc3339(WallMsNow()) +
                           " has not finished: " + options_.location.name() +
                           " is slow or does not respond, or there is much to copy";
  const Status done = [&] {
    const PeriodicJob watchdog(slow_after, [&] {
      host_.Update([&slow](BackupState& state) {
        if (state.error.empty()) state.error = slow;
      });
    });
    return job(options_.location.WithOutageListener(report));
  }();
  if (Interrupted()) return done;
  if (!done) {
    report(done.error());
    return done;
  }
  host_.Update([](BackupState& state) {
    state.error.clear();
    state.displaced = false;
  });
  return done;
}

// If it fails, the next stop only makes a backup that it could have spared.
void BackupSchedule::Record(std::uint64_t time_ms, std::uint64_t content) {
  if (time_ms != 0) host_.Update([time_ms](BackupState& state) { state.time_ms = time_ms; });
  const RecordedSchedule schedule{options_.location.name(), options_.every, time_ms, content};
  recorded_ = RecordSchedule(host_.NewClient(), schedule, kRecordTimeout).has_value();
}

Result<LocationBackupReport> BackupSchedule::BackUp(const Repository& repository,
                                                    std::chrono::milliseconds reread_limit) {
  Client db = host_.NewClient();
  const Result<ClusterStore> store = ReadClusterStore(db, kHostTimeout);
  if (!store) return store.error();
  const Result<std::uint64_t> content =
      ReadContentDigest(db, store->metadata.settings, kHostTimeout);
  if (!content) return content.error();
  const auto count = [this](std::uint64_t bytes) {
    host_.Update([bytes](BackupState& state) { state.uploaded_bytes += bytes; });
  };
  const auto check = [&] { return CheckNoRestoreSince(db, store->restore); };
  const LocationBackupRequest request{.timeout = kHostTimeout,
                                      .on_uploaded = count,
                                      .store = store->metadata,
                                      .reread_limit = reread_limit,
                                      .before_commit = check};
  Result<LocationBackupReport> report = BackUpToLocation(repository, request, host_.calls(), db);
  if (!report) return report;
  Record(report->index.id.time_ms, *content);
  if (!report->base_status) {
    host_.Log(LogLevel::kWarn, "stored the damaged files of the previous backup again: " +
                                   report->base_status.error().detail());
  }
  host_.Log(LogLevel::kInfo, "stored the backup of " + FormatRfc3339(report->index.id.time_ms) +
                                 " at " + repository.name() + ": uploaded " +
                                 std::to_string(report->bytes_uploaded) + " of " +
                                 std::to_string(report->index.Bytes()) + " bytes");
  return report;
}

std::chrono::milliseconds BackupSchedule::Step() {
  const Clock::time_point started = Clock::now();
  if (!recorded_) Record(0, 0);
  std::chrono::milliseconds wait{0};
  // The alarm comes two intervals after a backup was due, and should have a cause by then.
  const std::chrono::milliseconds slow_after = std::max(2 * options_.every, kMinSlowBackup);
  const Status done = Attempt(slow_after, [&](const objects::Location& location) -> Status {
    const auto repository = Repository::Open(location, objects::Access::kCreate);
    if (!repository) return repository.error();
    const auto next = BackUpIfDue(*repository);
    if (!next) return next.error();
    wait = *next;
    return {};
  });
  if (Interrupted()) return wait;
  if (done) {
    retry_after_ = {};
    if (own_last_ && own_last_started_ >= started) PruneIfDue(done);
    return wait;
  }
  host_.Log(LogLevel::kWarn,
            "the backup to " + options_.location.name() + " failed: " + done.error().ToString());
  PruneIfDue(done);
  retry_after_ =
      std::min({std::max(2 * retry_after_, kFirstBackupRetry), options_.every, kMaxBackupRetry});
  return std::chrono::ceil<std::chrono::milliseconds>(Clock::now() - started) + retry_after_;
}

// A backup that failed because the store damaged its index is listed too. It must not count.
Result<std::optional<BackupId>> BackupSchedule::NewestReadable(
    const Repository& repository, const std::vector<ListedBackup>& backups) const {
  for (const ListedBackup& backup : backups) {
    if (backup.id.cluster != host_.cluster().value) continue;
    if (backup.id == own_last_) return own_last_;
    const Result<BackupIndex> index = repository.ReadIndex(backup);
    if (index) return std::optional(backup.id);
    const bool this_object = index.error() == Errc::kCorruption || index.error() == Errc::kNotFound;
    if (!this_object) return index.error();
  }
  return std::optional<BackupId>();
}

Result<std::chrono::milliseconds> BackupSchedule::BackUpIfDue(const Repository& repository) {
  const Clock::time_point started = Clock::now();
  const Result<BackupListing> listing = repository.ListBackups();
  if (!listing) return listing.error();
  const auto readable = NewestReadable(repository, listing->backups);
  if (!readable) return readable.error();
  const std::optional<BackupId>& own = *readable;
  // A time in the future comes from a wrong clock. It must neither delay a backup nor hide an
  // alarm.
  const std::uint64_t now_ms = WallMsNow();
  const std::uint64_t time_ms =
      own && Elapsed(now_ms, own->time_ms) <= kMaxClockSkew ? own->time_ms : 0;
  host_.Update([time_ms](BackupState& state) { state.time_ms = time_ms; });
  if (time_ms != 0 && own == listing->backups.front().id) {
    // Our own backup's age counts from its start, so that they begin at even intervals.
    const std::chrono::milliseconds age =
        own == own_last_ ? std::chrono::ceil<std::chrono::milliseconds>(started - own_last_started_)
                         : Elapsed(time_ms, now_ms);
    if (age.count() >= 0 && age < options_.every) return options_.every - age;
  }
  const Result<LocationBackupReport> report = BackUp(repository, options_.every / 2);
  if (!report) return report.error();
  own_last_ = report->index.id;
  own_last_started_ = started;
  // The prune raises the alarm if kept backups have lost packs.
  if (!report->base_status) prune_at_ = Clock::time_point::min();
  return options_.every;
}

// A prune after a failed backup lets a full location recover. It is of no use at a location that
// cannot be reached, and only the owner may run one.
void BackupSchedule::PruneIfDue(const Status& backup) {
  const Errc cause = backup ? Errc::kOk : backup.error().code();
  if (cause == Errc::kWrongCluster || cause == Errc::kUnavailable || cause == Errc::kUnauthorized) {
    return;
  }
  if (Clock::now() < (backup ? prune_at_ : prune_after_failure_at_)) return;
  const Retention retention{.keep_all = options_.keep_all,
                            .keep = options_.keep,
                            .unattended = true,
                            .discard_unfinished = cause == Errc::kNoSpace};
  const auto repository = Repository::Open(options_.location, objects::Access::kRead);
  const Result<PruneReport> report =
      repository ? Prune(*repository, retention) : repository.error();
  if (Interrupted()) return;
  const Status done = report ? report->status() : report.error();
  host_.Update(
      [&done](BackupState& state) { state.prune_error = done ? "" : done.error().ToString(); });
  const std::chrono::milliseconds retry =
      std::min(kBackupsPerPruneRetry * std::min(options_.every, kMaxPruneRetry), kMaxPruneRetry);
  prune_at_ = Clock::now() + (done ? kPruneInterval : retry);
  if (!backup) prune_after_failure_at_ = Clock::now() + retry;
  if (!done) {
    host_.Log(LogLevel::kWarn,
              "pruning " + options_.location.name() + " failed: " + done.error().ToString());
  }
  if (report && report->deleted_bytes > 0) {
    host_.Log(LogLevel::kInfo, "pruned " + options_.location.name() + ": removed " +
                                   std::to_string(report->deleted_backups) + " backups and " +
                                   std::to_string(report->deleted_bytes) + " bytes");
  }
}

}  // namespace decree::bulk
