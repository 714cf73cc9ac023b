#include "server/embedded/startup_restore.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <utility>

#include "client/backup/restore/restore.h"
#include "client/bulk/backup_threads.h"
#include "kv/base/interrupt.h"
#include "kv/base/time_text.h"
#include "server/embedded/node_access.h"

namespace decree {
namespace {

// Holds while the node has led without a break. It also ends if the process was suspended, because
// the node then learns only later that it was deposed. Its end cancels the client's calls.
class Leadership {
 public:
  Leadership(const BackupHost& host, const Client& db)
      : renewal_(kRenewalInterval, [this, &host, backend = detail::BackendOf(db)] {
          const bool leads = !Interrupted() && host.LeadsPlacement();
          ends_at_ = leads && !HasEnded() ? Clock::now() + kDuration : Clock::time_point::min();
          if (HasEnded()) backend->Close();
        }) {}

  bool HasEnded() const { return Clock::now() > ends_at_.load(); }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds kRenewalInterval{50};
  static constexpr std::chrono::seconds kDuration{3};

  std::atomic<Clock::time_point> ends_at_{Clock::now() + kDuration};
  const bulk::PeriodicJob renewal_;
};

bulk::RestoreRequest StartupRequest() {
  return {.resume = true, .timeout = kBulkTimeout, .if_absent = true};
}

Error NotNew(const std::string& backup) {
  return {Errc::kPreconditionFailed,
          "this store is not new: it holds keys that this node did not restore from " + backup +
              ". To keep them, start without --restore-if-new. To restore, start with empty data "
              "directories"};
}

}  // namespace

StartupRestore::StartupRestore(BackupHost& host, objects::Location location,
                               std::string scratch_parent)
    : host_(host), location_(std::move(location)), scratch_parent_(std::move(scratch_parent)) {}

// A directory is not created here: if its volume is missing, it would pass for an empty location.
Status StartupRestore::Step() {
  const auto repository = bulk::Repository::Open(location_, objects::Access::kRead);
  if (!repository) return repository.error();
  const Result<bulk::BackupListing> listing = repository->ListBackups();
  if (!listing) return listing.error();
  const auto is_own = [this](const bulk::ListedBackup& backup) {
    return backup.id.cluster == host_.cluster().value;
  };
  if (listing->backups.empty() && (fetched_id_ || restored_)) {
    return Error(Errc::kUnavailable, location_.name() + " has lost its backups during the restore");
  }
  if (listing->backups.empty()) {
    host_.Log(LogLevel::kInfo,
              "--restore-if-new: " + location_.name() + " holds no backup, so nothing is restored");
  } else if (std::ranges::none_of(listing->backups, is_own)) {
    if (!host_.LeadsPlacement()) {
      fetched_.reset();
      // Without a quorum no node restores, and that is an error.
      return bulk::CheckRestoreTarget(StartupRequest(), host_.NewClient());
    }
    if (Status restored = RestoreAndTakeOver(*repository); !restored) return restored;
  }
  fetched_.reset();
  return host_.EndRestoreWait();
}

Status StartupRestore::RestoreAndTakeOver(const bulk::Repository& repository) {
  if (!restored_) {
    if (Status restored = RestoreWhileLeading(repository); !restored) return restored;
    restored_ = true;
    fetched_.reset();
  }
  const auto backup = host_.BackUp(repository, /*take_over=*/true);
  if (backup) return {};
  return Error(backup.error().code(),
               "the store is restored, but its first backup failed: " + backup.error().detail());
}

// A successor may finish, and admit clients. No write of this node should come after theirs.
Status StartupRestore::RestoreWhileLeading(const bulk::Repository& repository) {
  Client db = host_.NewClient();
  const Leadership leadership(host_, db);
  const StopCondition deposed = [&leadership] { return leadership.HasEnded(); };
  const StopScope scope(&deposed);
  Status restored = Restore(repository, db);
  if (restored || !leadership.HasEnded()) return restored;
  return Error(Errc::kUnavailable, "this node lost the lead; the next leader resumes the restore");
}

Status StartupRestore::Restore(const bulk::Repository& repository, Client& db) {
  const Result<bulk::BackupIndex> index = repository.Choose(std::nullopt);
  if (!index) return index.error();
  if (index->id.cluster == host_.cluster().value) return {};  // a former leader has just finished
  const std::string backup =
      "the backup of " + FormatRfc3339(index->id.time_ms) + " from " + location_.name();
  // Keys that clients wrote, such as by restoring an earlier backup, can look like an interrupted
  // restore. Resuming it would bring back keys that their owner did not want.
  if (!may_resume_ && !host_.NeverAdmittedClients()) {
    const Status empty = bulk::CheckRestoreTarget({.timeout = kBulkTimeout}, db);
    if (!empty) return empty.error() == Errc::kPreconditionFailed ? NotNew(backup) : empty.error();
  }
  may_resume_ = true;
  if (!fetched_ || fetched_id_ != index->id) {
    host_.Log(LogLevel::kInfo, "restoring " + backup);
    fetched_.reset();
    fetched_id_ = index->id;
    fetched_ = bulk::MakeLocationSource(repository, *index, {scratch_parent_, scratch_parent_});
  }
  const Result<bulk::RestoreReport> done = bulk::Restore(StartupRequest(), *fetched_, db);
  if (!done) return done.error() == Errc::kPreconditionFailed ? NotNew(backup) : done.error();
  host_.Log(LogLevel::kInfo, "restored " + backup + ": " + std::to_string(done->records) +
                                 " records, " + std::to_string(done->expired) + " had expired");
  return {};
}

}  // namespace decree
