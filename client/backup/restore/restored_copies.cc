// A scan digests the cluster's rows. Then the backup is read one shard at a time, and its records
// are looked up unless the digests already tell whether they have copies. In the end, the digest of
// the copies must be that of the scan.
#include "client/backup/restore/restored_copies.h"

#include <algorithm>
#include <atomic>
#include <bitset>
#include <mutex>

#include "client/backup/restore/shard_phase.h"
#include "kv/base/shard_range.h"

namespace decree::bulk {
namespace {

// The last writes of the interrupted restore may arrive during the search.
constexpr int kSearchTries = 3;

std::uint64_t ExpiryMsOf(const Value& row) {
  if (!row.expires_at) return 0;
  const auto since_1970 = row.expires_at->time_since_epoch();
  return static_cast<std::uint64_t>(since_1970 / std::chrono::milliseconds(1));
}

bool IsSameExpiry(std::uint64_t one_ms, std::uint64_t other_ms) {
  const auto [early, late] = std::minmax(one_ms, other_ms);
  return early == 0 ? late == 0 : late - early <= kExpiryToleranceMs;
}

class ShardSearch {
 public:
  ShardSearch(const RestoreTarget& target, const ScannedRows& scanned, const SourceShard& shard,
              ShardState& state)
      : target_(target), scanned_(scanned), shard_(shard), state_(state) {}

  // Returns how many slices have both records of this shard and rows.
  Result<std::size_t> FindSlices();
  Status FindCopies();
  const ExpiryTotals& copies() const { return copies_; }
  const ExpiryTotals& restored() const { return restored_; }

 private:
  bool IsKnownToHaveCopy(std::uint64_t expires_at_ms) const {
    return has_all_lasting_ && expires_at_ms == 0;
  }
  void Visit(const RowLookup::Wanted& record, const Value* row);

  const RestoreTarget& target_;
  const ScannedRows& scanned_;
  const SourceShard& shard_;
  ShardState& state_;
  bool has_all_lasting_ = false;
  std::uint64_t unexplained_rows_ = 0;
  ExpiryTotals copies_{target_.origin_ms};
  ExpiryTotals restored_{target_.origin_ms};
};

// Only its keys tell which hashes a shard has: a backup does not say how many roots its store had.
Result<std::size_t> ShardSearch::FindSlices() {
  std::bitset<kMaxShards> seen;
  RecordTotals lasting;
  const Status read = shard_.for_each_from({}, [&](const BackupRecord& record) {
    const std::uint32_t slice = SliceOf(record.key);
    if (seen[slice] || scanned_.slices[slice].rows == 0) return true;
    seen[slice] = true;
    unexplained_rows_ += scanned_.slices[slice].rows;
    lasting.Add(scanned_.slices[slice].lasting);
    return true;
  });
  if (!read) return read.error();
  has_all_lasting_ = lasting == shard_.lasting;
  return seen.count();
}

Status ShardSearch::FindCopies() {
  state_ = {.start = std::nullopt, .lasting = shard_.lasting, .expiring = shard_.expiring};
  if (has_all_lasting_) {
    copies_.Add(0, shard_.lasting);
    unexplained_rows_ -= shard_.lasting.records;
    if (shard_.expiring.records == 0) {
      state_.found = shard_.lasting.records;
      return {};
    }
  }
  RowLookup lookup(target_, std::bind_front(&ShardSearch::Visit, this));
  const Status read = shard_.for_each_from({}, [&](const BackupRecord& record) {
    const bool may_have_copy =
        unexplained_rows_ > 0 && scanned_.slices[SliceOf(record.key)].rows > 0;
    return lookup.Add(record, may_have_copy && !IsKnownToHaveCopy(record.expires_at_ms));
  });
  return read ? lookup.Finish() : read;
}

void ShardSearch::Visit(const RowLookup::Wanted& record, const Value* row) {
  bool has_copy = IsKnownToHaveCopy(record.expires_at_ms);
  bool finished = has_copy;
  if (row != nullptr && RecordSum::Of(record.key, row->value) == record.sum) {
    has_copy = true;
    finished = IsSameExpiry(ExpiryMsOf(*row), record.expires_at_ms);
    copies_.Add(ExpiryMsOf(*row), TotalsOf(record.sum));
    if (finished && row->expires_at) restored_.Add(ExpiryMsOf(*row), TotalsOf(record.sum));
    if (unexplained_rows_ > 0) --unexplained_rows_;
  }
  if (finished) ++state_.found;
  if (!has_copy && target_.HasExpired(record.expires_at_ms)) {
    finished = true;
    ++state_.expired;
    state_.unwritten.Add(TotalsOf(record.sum));
  }
  if (!finished && !state_.start) state_.start = record.key;
  if (!state_.start) return;
  state_.has_copy.push_back(has_copy);
  state_.finished.push_back(finished);
}

// Returns the totals of the copies.
Result<ExpiryTotals> SearchShards(const RestoreTarget& target, RestoreSource& source,
                                  const ScannedRows& scanned, RestoreState& state) {
  std::atomic<std::size_t> slices_left = static_cast<std::size_t>(
      std::ranges::count_if(scanned.slices, [](const auto& slice) { return slice.rows > 0; }));
  std::mutex mutex;
  ExpiryTotals copies(target.origin_ms);
  const auto search_shard = [&](std::uint32_t number) -> Status {
    if (slices_left == 0) return {};
    const Result<SourceShard> shard = source.OpenShard(number);
    if (!shard) return shard.error();
    ShardSearch search(target, scanned, *shard, state.shards[number]);
    const Result<std::size_t> slices = search.FindSlices();
    if (!slices || *slices == 0) return slices ? Status() : slices.error();
    slices_left -= *slices;
    if (Status found = search.FindCopies(); !found) return found;
    const std::lock_guard lock(mutex);
    copies.Add(search.copies());
    state.restored.Add(search.restored());
    return {};
  };
  const Status searched = RunShardPhase(
      {"search", source.description().shards(), source.shards_at_once(), target.progress},
      search_shard);
  if (!searched) return searched.error();
  return copies;
}

}  // namespace

Result<RestoreState> FindRestoredCopies(const RestoreTarget& target, RestoreSource& source) {
  std::optional<ExpiryTotals> earlier_scan;
  for (int tries = 0; tries < kSearchTries; ++tries) {
    const Result<ScannedRows> scanned = ScanRows(target);
    if (!scanned) return scanned.error();
    if (scanned->lowest_version <= VersionAt(source.description().begun_ms)) break;
    if (earlier_scan && earlier_scan->EqualsAfter(target.CutoffMs(), scanned->totals)) break;
    RestoreState state(target, source);
    const Result<ExpiryTotals> copies = SearchShards(target, source, *scanned, state);
    if (!copies) return copies.error();
    if (copies->EqualsAfter(target.CutoffMs(), scanned->totals)) return state;
    earlier_scan = scanned->totals;
  }
  return Error(Errc::kPreconditionFailed,
               "cannot resume: the cluster holds records that were not restored from this backup; "
               "nothing was changed");
}

}  // namespace decree::bulk
