#include "client/backup/schedule/startup_restore.h"

#include <algorithm>
#include <utility>

#include "client/backup/location/take_over.h"
#include "client/backup/restore/location_source.h"
#include "client/backup/restore/restore_attempt.h"
#include "client/bulk/backup_threads.h"
#include "kv/base/time_text.h"

namespace decree::bulk {
namespace {

Error NeverCreated(const Repository& repository) {
  return {Errc::kNotFound, repository.name() +
                               " was never created; check the URL. To start an empty store, create "
                               "the location with `decree backups init URL`"};
}

}  // namespace

StartupRestore::StartupRestore(BackupHost& host, const ScheduleOptions& options,
                               BackupSchedule& schedule, std::function<void()> on_claimed)
    : host_(host),
      options_(options),
      schedule_(schedule),
      on_claimed_(std::move(on_claimed)),
      claimant_({host.cluster().value}, options.every) {}

// A directory is not created here: if its volume is missing, it would pass for an empty location.
Status StartupRestore::Step(const objects::Location& location) {
  const Result<ClusterStore> store = ReadClusterStore(host_.NewClient(), kHostTimeout);
  if (!store) return store.error();
  const RestoreFact& seen = store->restore;
  if (seen.phase == RestorePhase::kRestoring && !seen.automatic) {
    return Error(Errc::kPreconditionFailed,
                 "a restore that --restore-if-new did not begin is unfinished; resume or abandon "
                 "it with `decree restore`");
  }
  if (seen.phase != RestorePhase::kRestoring && seen.phase != RestorePhase::kPending) return {};
  const auto repository = Repository::Open(location, objects::Access::kRead);
  if (!repository) return repository.error();
  if (!host_.LeadsPlacement()) {  // it only looks, so that it can say why it waits
    const Result<bool> created = IsCreated(*repository);
    if (!created) return created.error();
    return *created ? Status() : NeverCreated(*repository);
  }
  return seen.phase == RestorePhase::kPending ? Begin(*repository, seen)
                                              : Resume(*repository, seen);
}

// The claim comes first, so that the former owner can add no newer backup than the chosen one.
Status StartupRestore::Begin(const Repository& repository, const RestoreFact& seen) {
  // An outage must end the step with an error, or it would count as the owner's silence.
  const Result<ClaimProgress> claim = [&] {
    const TimeLimit limit(std::max(HeartbeatPeriod(options_.every), kMinOwnershipTimeout));
    return claimant_.Step(repository);
  }();
  if (!claim && claim.error() == Errc::kCancelled) {
    return Error(Errc::kUnavailable, repository.name() + " is slow or does not respond");
  }
  if (!claim) return claim.error();
  if (!claim->generation && claim->owner == 0) return NeverCreated(repository);
  if (!claim->generation) return Error(Errc::kLocked, claim->message);
  on_claimed_();
  const Result<BackupListing> listing = repository.ListBackups();
  if (!listing) return listing.error();
  if (listing->backups.empty()) {
    host_.Log(LogLevel::kInfo,
              "--restore-if-new: " + repository.name() + " holds no backup, so the store is empty");
    return AbandonRestore(seen, host_.NewClient(), kHostTimeout);
  }
  const Result<BackupIndex> index = repository.Choose(std::nullopt);
  return index ? Run(repository, *index, seen, claim->generation) : index.error();
}

// It does not claim again: the backup is then no longer the newest, and must not bury later ones.
Status StartupRestore::Resume(const Repository& repository, const RestoreFact& seen) {
  const Result<BackupIndex> index = ReadIndexOfSource(repository, seen.backup);
  if (!index) {
    return Error(index.error().code(), "cannot resume the restore: " + index.error().detail() +
                                           "; start again with empty data directories");
  }
  const Result<std::uint64_t> generation =
      Heartbeat(repository, {host_.cluster().value}, HeartbeatPeriod(options_.every));
  if (!generation && generation.error() != Errc::kWrongCluster) return generation.error();
  on_claimed_();
  return Run(repository, *index, seen, generation ? std::optional(*generation) : std::nullopt);
}

Status StartupRestore::Run(const Repository& repository, const BackupIndex& index,
                           const RestoreFact& seen, std::optional<std::uint64_t> generation) {
  const std::string backup =
      "the backup of " + FormatRfc3339(index.id.time_ms) + " from " + repository.name();
  host_.Log(LogLevel::kInfo, "restoring " + backup);
  const auto source = MakeLocationSource(
      repository, index, ScratchOfNode(host_.calls(), host_.node(), options_.data_directories));
  const auto continue_backups = [&] {
    return generation ? ContinueBackups(repository, index) : Status();
  };
  const Client db = host_.NewClient();
  const Result<RestoreReport> done = AttemptRestore(
      {.resume = seen.phase == RestorePhase::kRestoring, .timeout = kHostTimeout},
      {seen, /*automatic=*/true, generation.value_or(0), continue_backups}, *source, db);
  if (!done) return done.error();
  host_.Log(LogLevel::kInfo, "restored " + backup + ": " + std::to_string(done->records) +
                                 " records, " + std::to_string(done->expired) + " had expired");
  return {};
}

// The restored backup holds the store until clients are admitted. If this node was paused, a
// successor may have done that by now.
Status StartupRestore::ContinueBackups(const Repository& repository, const BackupIndex& index) {
  const Result<BackupIndex> first = TakeOver(repository, index, host_.cluster().value);
  if (!first) {
    // In these cases the schedule makes a backup of its own, or raises its alarm.
    const bool goes_on = first.error() == Errc::kConflict || first.error() == Errc::kWrongCluster;
    return goes_on ? Status() : first.error();
  }
  const auto content = ReadContentDigest(host_.NewClient(), index.store.settings, kHostTimeout);
  if (!content) return content.error();
  const Result<ClusterStore> store = ReadClusterStore(host_.NewClient(), kHostTimeout);
  if (!store) return store.error();
  if (store->restore.phase == RestorePhase::kRestoring)
    schedule_.Record(first->id.time_ms, *content);
  return {};
}

}  // namespace decree::bulk
