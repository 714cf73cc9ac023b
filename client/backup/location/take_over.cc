#include "client/backup/location/take_over.h"

#include <algorithm>
#include <optional>

#include "client/backup/location/commit.h"
#include "client/backup/location/owner.h"
#include "kv/base/bug.h"
#include "kv/base/time_text.h"

namespace decree::bulk {
namespace {

// Repeating the restored data after a later backup of the generation would bury that one.
Result<std::optional<BackupIndex>> NewestOfGeneration(const Repository& repository,
                                                      const OwnedLocation& owned) {
  for (const ListedBackup& backup : owned.listing.backups) {
    if (backup.id.generation != owned.generation) break;
    Result<BackupIndex> index = repository.ReadIndex(backup);
    if (!index && !IsLossOfObject(index.error())) return index.error();
    if (index && !IsLate(*index, backup)) return std::optional(*std::move(index));
  }
  return std::optional<BackupIndex>();
}

// Returns the last time at which `restored` was the newest. By the first pruning rule, an index
// may build on it as if its upload had begun then.
Result<std::uint64_t> LastNewestMs(const Repository& repository, const BackupIndex& restored,
                                   const BackupListing& listing, std::uint64_t now_ms) {
  const auto unusable = [&restored](const std::string& why) {
    return Error(Errc::kConflict, "cannot build on the backup of " +
                                      FormatRfc3339(restored.id.time_ms) + ": " + why);
  };
  const auto listed = std::ranges::find(listing.backups, restored.id, &ListedBackup::id);
  if (listed == listing.backups.end()) return unusable("it is no longer there");
  if (IsLate(restored, *listed)) return unusable("it was stored late, or was copied here");
  std::uint64_t last_ms = now_ms;
  for (auto newer = listing.backups.begin(); newer != listed; ++newer) {
    if (!DECREE_BUG(TAKE_OVER_IGNORES_PRUNE)) last_ms = std::min(last_ms, newer->stored_ms);
  }
  if (Elapsed(last_ms, now_ms) >= kMaxBackupDuration) {
    return unusable("it was superseded over 12 hours ago, so a prune may be deleting it");
  }
  const Result<PackListing> packs = repository.ListPacks();
  if (!packs) return packs.error();
  if (const Status all = CheckPacks(restored, *packs); !all) return unusable(all.error().detail());
  return last_ms;
}

}  // namespace

Result<BackupIndex> TakeOver(const Repository& repository, const BackupIndex& restored,
                             std::uint64_t cluster) {
  // From before the listing, so that a suspended call sorts behind the backups made meanwhile.
  const std::uint64_t time_ms = repository.options().now_ms();
  const Result<std::uint64_t> now_ms = repository.CheckClocks();
  if (!now_ms) return now_ms.error();
  const auto owned = Acquire(repository, {cluster, restored.id.generation + 1}, false);
  if (!owned) return owned.error();
  const auto existing = NewestOfGeneration(repository, *owned);
  if (!existing) return existing.error();
  if (*existing) return **existing;
  const auto started_ms = LastNewestMs(repository, restored, owned->listing, *now_ms);
  if (!started_ms) return started_ms.error();

  BackupIndex index = restored;
  index.id = {std::max(time_ms, owned->listing.NextOrderMs(owned->generation)),
              time_ms,
              cluster,
              repository.options().new_upload_id(),
              owned->generation,
              restored.id.store};
  index.store.generation = owned->generation;
  index.upload_started_ms = *started_ms;
  const Result<std::string> object = PrepareCommit(repository, index);
  if (!object) return object.error();
  if (const Status put = repository.store().Put(index.id.Name(), *object); !put) return put.error();
  if (const Status done = ConfirmCommit(repository, index); !done) return done.error();
  return index;
}

}  // namespace decree::bulk
