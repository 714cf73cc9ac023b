#include "server/embedded/backup_schedule.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "client/backup/location/prune.h"
#include "kv/base/interrupt.h"

namespace decree {
namespace {

constexpr std::chrono::milliseconds kFirstBackupRetry = std::chrono::seconds(1);
constexpr std::chrono::milliseconds kMaxBackupRetry = std::chrono::minutes(5);
constexpr std::chrono::milliseconds kMinSlowBackup = std::chrono::seconds(5);
constexpr std::chrono::milliseconds kPruneInterval = std::chrono::days(1);
// A prune reads every index, so one that has found a problem is not repeated after each backup.
constexpr std::chrono::milliseconds kMaxPruneRetry = std::chrono::hours(1);
constexpr int kBackupsPerPruneRetry = 12;

}  // namespace

BackupSchedule::BackupSchedule(BackupHost& host, objects::Location location,
                               const NodeOptions& options)
    : host_(host),
      location_(std::move(location)),
      every_(options.backup_every),
      keep_all_(options.backup_keep_all),
      keep_(options.backup_keep) {}

std::chrono::milliseconds BackupSchedule::Step() {
  const Clock::time_point started = Clock::now();
  // The store waits minutes for an outage to end. The alarm and the count must not wait as long.
  std::atomic<bool> counted{false};
  const auto report_failure = [this, &counted](const Error& error) {
    const bool first = !counted.exchange(true);
    host_.Update([&error, first](node::BackupState& state) {
      state.error = error.ToString();
      state.failures += first ? 1 : 0;
    });
  };
  const objects::Location location = location_.WithOutageListener(report_failure);
  std::optional<bulk::Repository> repository;
  std::chrono::milliseconds wait{0};
  // The alarm comes two intervals after a backup was due, and should have a cause by then.
  const std::chrono::milliseconds slow_after = std::max(2 * every_, kMinSlowBackup);
  const Status done = host_.ReportIfSlow(location_.name(), slow_after, [&]() -> Status {
    auto opened = bulk::Repository::Open(location, objects::Access::kCreate);
    if (!opened) return opened.error();
    const auto next = BackUpIfDue(repository.emplace(*std::move(opened)));
    if (!next) return next.error();
    wait = *next;
    return {};
  });
  if (Interrupted()) return wait;
  if (done) {
    const auto clear_error = [](node::BackupState& state) { state.error.clear(); };
    host_.Update(clear_error);
    retry_after_ = {};
    if (own_last_ && own_last_started_ >= started) PruneIfDue(*repository);
    if (counted) host_.Update(clear_error);  // of an outage during the prune
    return wait;
  }
  report_failure(done.error());
  host_.Log(LogLevel::kWarn,
            "the backup to " + location_.name() + " failed: " + done.error().ToString());
  retry_after_ = std::min({std::max(2 * retry_after_, kFirstBackupRetry), every_, kMaxBackupRetry});
  return std::chrono::ceil<std::chrono::milliseconds>(Clock::now() - started) + retry_after_;
}

// A backup that failed because the store damaged its index is listed too. It must not count.
Result<std::optional<bulk::BackupId>> BackupSchedule::NewestReadable(
    const bulk::Repository& repository, const std::vector<bulk::ListedBackup>& backups) const {
  for (const bulk::ListedBackup& backup : backups) {
    if (backup.id.cluster != host_.cluster().value) continue;
    if (backup.id == own_last_) return own_last_;
    const Result<bulk::BackupIndex> index = repository.ReadIndex(backup);
    if (index) return std::optional(backup.id);
    const bool this_object = index.error() == Errc::kCorruption || index.error() == Errc::kNotFound;
    if (!this_object) return index.error();
  }
  return std::optional<bulk::BackupId>();
}

Result<std::chrono::milliseconds> BackupSchedule::BackUpIfDue(const bulk::Repository& repository) {
  const Clock::time_point started = Clock::now();
  const Result<bulk::BackupListing> listing = repository.ListBackups();
  if (!listing) return listing.error();
  const auto readable = NewestReadable(repository, listing->backups);
  if (!readable) return readable.error();
  const std::optional<bulk::BackupId>& own = *readable;
  // A time in the future comes from a wrong clock. It must neither delay a backup nor hide an
  // alarm.
  const std::uint64_t now_ms = bulk::WallMsNow();
  const std::uint64_t time_ms =
      own && bulk::Elapsed(now_ms, own->time_ms) <= bulk::kMaxClockSkew ? own->time_ms : 0;
  host_.Update([time_ms](node::BackupState& state) { state.time_ms = time_ms; });
  if (time_ms != 0 && own == listing->backups.front().id) {
    // Our own backup's age counts from its start, so that they begin at even intervals.
    const std::chrono::milliseconds age =
        own == own_last_ ? std::chrono::ceil<std::chrono::milliseconds>(started - own_last_started_)
                         : bulk::Elapsed(time_ms, now_ms);
    if (age.count() >= 0 && age < every_) return every_ - age;
  }
  const Result<bulk::LocationBackupReport> report = host_.BackUp(repository, false);
  if (!report) return report.error();
  own_last_ = report->index.id;
  own_last_started_ = started;
  // The prune raises the alarm if kept backups have lost packs.
  if (!report->base_status) prune_at_ = Clock::time_point::min();
  return every_;
}

void BackupSchedule::PruneIfDue(const bulk::Repository& repository) {
  if (Clock::now() < prune_at_) return;
  const Result<bulk::PruneReport> report =
      bulk::Prune(repository, {keep_all_, keep_, /*unattended=*/true});
  if (Interrupted()) return;
  const Status done = report ? report->status() : report.error();
  host_.Update([&done](node::BackupState& state) {
    state.prune_error = done ? "" : done.error().ToString();
  });
  const std::chrono::milliseconds retry =
      std::min(kBackupsPerPruneRetry * std::min(every_, kMaxPruneRetry), kMaxPruneRetry);
  prune_at_ = Clock::now() + (done ? kPruneInterval : retry);
  if (!done) {
    host_.Log(LogLevel::kWarn,
              "pruning " + location_.name() + " failed: " + done.error().ToString());
  }
  if (report && report->deleted_bytes > 0) {
    host_.Log(LogLevel::kInfo, "pruned " + location_.name() + ": removed " +
                                   std::to_string(report->deleted_backups) + " backups and " +
                                   std::to_string(report->deleted_bytes) + " bytes");
  }
}

}  // namespace decree
