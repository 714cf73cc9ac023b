#include "client/backup/location/prune.h"

#include <algorithm>
#include <set>
#include <utility>

#include "client/backup/location/unfinished.h"
#include "kv/base/bug.h"

namespace decree::bulk {
namespace {

// A slow listing can miss both a new index and the base that it replaced. That takes at least the
// difference between kPruneDelay and kMaxBackupDuration.
constexpr std::chrono::milliseconds kMaxListingDuration = (kPruneDelay - kMaxBackupDuration) / 2;

class PruneRun {
 public:
  PruneRun(const Repository& repository, const Retention& retention, std::uint64_t now_ms)
      : repository_(repository), retention_(retention), now_ms_(now_ms) {}

  Status Plan();
  Status Delete();
  const PruneReport& report() const { return report_; }

 private:
  bool IsOld(std::uint64_t stored_ms) const { return Elapsed(stored_ms, now_ms_) >= kPruneDelay; }
  std::uint64_t RetentionEndMs(const std::vector<ListedBackup>& backups) const;
  Status PlanIndexes(const std::vector<ListedBackup>& backups, const PackListing& packs);
  Result<bool> Keep(const ListedBackup& backup, const PackListing& packs);

  const Repository& repository_;
  const Retention retention_;
  const std::uint64_t now_ms_;  // from before the listing
  std::set<PackId> needed_;
  bool all_indexes_read_ = true;
  std::vector<std::string> obsolete_indexes_;
  std::vector<std::string> obsolete_packs_;
  std::vector<std::string> obsolete_marks_;
  PruneReport report_;
};

// The time from which the retention counts back.
std::uint64_t PruneRun::RetentionEndMs(const std::vector<ListedBackup>& backups) const {
  const auto old = std::ranges::find_if(
      backups, [this](const ListedBackup& backup) { return IsOld(backup.stored_ms); });
  if (!retention_.unattended || old == backups.end() || DECREE_BUG(PRUNE_FOLLOWS_CLOCK_JUMP)) {
    return now_ms_;
  }
  return std::min(now_ms_, old->id.time_ms + static_cast<std::uint64_t>(kPruneDelay.count()));
}

// Returns whether the backup is intact, and will stay so.
Result<bool> PruneRun::Keep(const ListedBackup& backup, const PackListing& packs) {
  ++report_.kept_backups;
  const Result<BackupIndex> index = repository_.ReadIndex(backup);
  if (!index) {
    if (!IsLossOfObject(index.error())) return index.error();
    if (index.error() == Errc::kCorruption) report_.lost.push_back(backup.id);
    all_indexes_read_ = false;
    report_.problems.push_back(index.error());
    return false;
  }
  for (const IndexShard& shard : index->shards) {
    for (const IndexFile& file : shard.files) {
      for (const Extent& extent : file.extents) {
        needed_.insert(extent.pack);
        if (DECREE_BUG(PRUNE_KEEPS_FIRST_PACK_ONLY)) break;
      }
    }
  }
  const Status whole = CheckPacks(*index, packs);
  if (whole) return !IsLate(*index, backup) || DECREE_BUG(PRUNE_TRUSTS_LATE_SUCCESSOR);
  report_.lost.push_back(backup.id);
  report_.problems.emplace_back(Errc::kCorruption, whole.error().detail() + ", so " +
                                                       backup.id.Name() + " cannot be restored");
  return false;
}

// A damaged backup takes the place of no other, neither as a successor nor as that of its day.
Status PruneRun::PlanIndexes(const std::vector<ListedBackup>& backups, const PackListing& packs) {
  constexpr std::uint64_t kDayMs = 86'400'000;
  const std::uint64_t end_ms = RetentionEndMs(backups);
  std::set<std::pair<std::uint64_t, std::uint64_t>> covered_days;  // with their stores
  bool superseded = false;
  for (const ListedBackup& backup : backups) {
    const std::pair day(DECREE_BUG(RETENTION_GOES_BY_CLUSTER) ? backup.id.cluster : backup.id.store,
                        backup.id.time_ms / kDayMs);
    const std::chrono::milliseconds age = Elapsed(backup.id.time_ms, end_ms);
    const bool expired =
        age > retention_.keep_all && (age > retention_.keep || covered_days.contains(day));
    if (expired && superseded) {
      obsolete_indexes_.push_back(backup.id.Name());
      report_.deleted_bytes += backup.index_bytes;
      continue;
    }
    const Result<bool> intact = Keep(backup, packs);
    if (!intact) return intact.error();
    if (!*intact && !DECREE_BUG(PRUNE_TRUSTS_DAMAGED_SUCCESSOR)) continue;
    covered_days.insert(day);
    superseded |= IsOld(backup.stored_ms) || DECREE_BUG(PRUNE_TAKES_BASE);
  }
  return {};
}

// The packs are listed after the indexes, so that those of each listed index are there.
Status PruneRun::Plan() {
  const auto unfinished = ExpireUnfinished(repository_, now_ms_, retention_.discard_unfinished);
  if (!unfinished) return unfinished.error();
  needed_ = unfinished->kept;
  if (!unfinished->status) {
    all_indexes_read_ = false;
    report_.problems.push_back(unfinished->status.error());
  }
  const Result<BackupListing> listing = repository_.ListBackups();
  if (!listing) return listing.error();
  const Result<PackListing> packs = repository_.ListPacks();
  if (!packs) return packs.error();
  for (const std::string& name : listing->foreign) {
    all_indexes_read_ = false;
    report_.problems.emplace_back(Errc::kCorruption, name + " is not a backup index; remove it");
  }
  if (Status planned = PlanIndexes(listing->backups, *packs); !planned) return planned;
  if (!all_indexes_read_ && !DECREE_BUG(PRUNE_SKIPS_UNREADABLE_INDEX)) return {};
  for (const auto& [id, pack] : *packs) {
    const bool old = IsOld(pack.stored_ms) || DECREE_BUG(PRUNE_TAKES_YOUNG_PACK);
    if (needed_.contains(id) || (!old && !unfinished->discarded.contains(id))) continue;
    obsolete_packs_.push_back(id.Name());
    if (pack.damaged) obsolete_marks_.push_back(id.DamageMarkName());
    report_.deleted_bytes += pack.bytes;
  }
  return {};
}

// Indexes first, so that a crash leaves no backup without its packs.
Status PruneRun::Delete() {
  const Result<std::uint64_t> listed_ms = repository_.CheckClocks();
  if (!listed_ms) return listed_ms.error();
  const std::chrono::milliseconds took = Elapsed(now_ms_, *listed_ms);
  if ((took < -kMaxClockSkew || took > kMaxListingDuration) &&
      !DECREE_BUG(PRUNE_TRUSTS_SLOW_LISTING)) {
    return Error(Errc::kDeadlineExceeded,
                 "reading the indexes took more than 6 hours, or a clock was changed");
  }
  report_.deleted_backups = obsolete_indexes_.size();
  report_.deleted_packs = obsolete_packs_.size();
  if (DECREE_BUG(PRUNE_TAKES_PACKS_FIRST)) obsolete_indexes_.swap(obsolete_packs_);
  if (Status deleted = repository_.DeleteAll(obsolete_indexes_); !deleted) return deleted;
  if (Status deleted = repository_.DeleteAll(obsolete_packs_); !deleted) return deleted;
  return repository_.DeleteAll(obsolete_marks_);
}

}  // namespace

Status PruneReport::status() const {
  if (problems.empty()) return {};
  std::string detail = problems.front().detail();
  if (problems.size() > 1) detail += " (first of " + std::to_string(problems.size()) + " problems)";
  return Error(Errc::kCorruption, std::move(detail));
}

Result<PruneReport> Prune(const Repository& repository, const Retention& retention) {
  if (retention.keep_all < kPruneDelay) {
    return Error(Errc::kInvalidArgument, "keep-all must be at least one day");
  }
  const Result<std::uint64_t> now_ms = repository.CheckClocks();
  if (!now_ms) return now_ms.error();
  PruneRun run(repository, retention, *now_ms);
  if (const Status planned = run.Plan(); !planned) return planned.error();
  if (const Status deleted = run.Delete(); !deleted) return deleted.error();
  return run.report();
}

}  // namespace decree::bulk
