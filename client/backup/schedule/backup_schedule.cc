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

constexpr std::chrono::milliseconds kMinSlowBackup = std::chrono::seconds(5);
constexpr std::chrono::milliseconds kRecordTimeout = std::chrono::seconds(2);

Timetable::Time MonotonicNow() {
  return std::chrono::floor<Timetable::Time>(std::chrono::steady_clock::now().time_since_epoch());
}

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

BackupSchedule::BackupSchedule(BackupHost& host, const ScheduleOptions& options)
    : host_(host), options_(options), started_ms_(WallMsNow()), timetable_(options.every) {}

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
  using enum Timetable::Action;
  // A short restore may have passed between two steps.
  const StoreStatus before = std::exchange(store_, host_.store());
  if (before.id != store_.id || before.generation != store_.generation) timetable_.ListAgain();
  if (timetable_.Next(MonotonicNow()) == kList) {
    timetable_.BeginListing(MonotonicNow());
    if (!recorded_) Record(0, 0);
    // The alarm comes two intervals after a backup was due, and should have a cause by then.
    const Status done = Attempt(std::max(2 * options_.every, kMinSlowBackup),
                                std::bind_front(&BackupSchedule::BackUpIfDue, this));
    if (Interrupted()) return {};
    if (!done) {
      host_.Log(LogLevel::kWarn, "the backup to " + options_.location.name() +
                                     " failed: " + done.error().ToString());
      timetable_.OnFailed(done.error().code(), MonotonicNow());
    }
  }
  if (const auto next = timetable_.Next(MonotonicNow()); next == kPrune || next == kPruneFull) {
    const bool succeeded = PruneAndReport(next == kPruneFull);
    if (Interrupted()) return {};
    timetable_.OnPruned(succeeded, MonotonicNow());
  }
  const Timetable::Time now = MonotonicNow();
  return std::max(timetable_.next_listing(), now) - now;
}

// A backup that failed because the store damaged its index is listed too. It must not count.
Result<std::optional<BackupId>> BackupSchedule::NewestReadable(
    const Repository& repository, const std::vector<ListedBackup>& backups) const {
  for (const ListedBackup& backup : backups) {
    if (backup.id.cluster != host_.cluster().value) continue;
    if (backup.id == timetable_.last_stored()) return timetable_.last_stored();
    const Result<BackupIndex> index = repository.ReadIndex(backup);
    if (index) return std::optional(backup.id);
    const bool this_object = index.error() == Errc::kCorruption || index.error() == Errc::kNotFound;
    if (!this_object) return index.error();
  }
  return std::optional<BackupId>();
}

Status BackupSchedule::BackUpIfDue(const objects::Location& location) {
  const auto repository = Repository::Open(location, objects::Access::kCreate);
  if (!repository) return repository.error();
  const Result<BackupListing> listing = repository->ListBackups();
  if (!listing) return listing.error();
  const auto readable = NewestReadable(*repository, listing->backups);
  if (!readable) return readable.error();
  const std::optional<BackupId>& own = *readable;
  const bool is_current = own && own == listing->backups.front().id &&
                          (store_.id == 0 || own->store == store_.id) &&
                          own->generation >= store_.generation;
  const std::uint64_t time_ms = timetable_.OnListed({own, is_current}, WallMsNow());
  host_.Update([time_ms](BackupState& state) { state.time_ms = time_ms; });
  if (timetable_.Next(MonotonicNow()) != Timetable::Action::kBackUp) return {};
  const Result<LocationBackupReport> report = BackUp(*repository, options_.every / 2);
  if (!report) return report.error();
  timetable_.OnStored(report->index.id, !report->base_status, MonotonicNow());
  return {};
}

void BackupSchedule::PruneIfDueAtStop() {
  const auto repository = Repository::Open(options_.location, objects::Access::kRead);
  const Result<BackupListing> listing = repository ? repository->ListBackups() : repository.error();
  const bool owns = listing && !listing->backups.empty() &&
                    listing->backups.front().id.cluster == host_.cluster().value;
  if (owns && timetable_.IsPruneDueAtStop(listing->backups, started_ms_, MonotonicNow())) {
    PruneAndReport(/*is_full=*/false);
  }
}

bool BackupSchedule::PruneAndReport(bool is_full) {
  const Retention retention{.keep_all = options_.keep_all,
                            .keep = options_.keep,
                            .unattended = true,
                            .discard_unfinished = is_full};
  const auto repository = Repository::Open(options_.location, objects::Access::kRead);
  const Result<PruneReport> report =
      repository ? Prune(*repository, retention) : repository.error();
  if (Interrupted()) return false;
  const Status done = report ? report->status() : report.error();
  host_.Update(
      [&done](BackupState& state) { state.prune_error = done ? "" : done.error().ToString(); });
  if (!done) {
    host_.Log(LogLevel::kWarn,
              "pruning " + options_.location.name() + " failed: " + done.error().ToString());
  }
  if (report && report->deleted_bytes > 0) {
    host_.Log(LogLevel::kInfo, "pruned " + options_.location.name() + ": removed " +
                                   std::to_string(report->deleted_backups) + " backups and " +
                                   std::to_string(report->deleted_bytes) + " bytes");
  }
  return done.has_value();
}

}  // namespace decree::bulk
