// The backup and the cluster may divide the hashes differently, so shards are compared in groups
// that cover the same hashes on both sides. A group's rows are read in windows of keys, of which
// only digests are kept.
#include "client/backup/restore/restored_copies.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "client/bulk/backup_threads.h"
#include "client/bulk/start_operation.h"
#include "client/src/call.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/check.h"
#include "kv/base/flat_map.h"
#include "kv/routing/key_scan.h"

namespace decree::bulk {
namespace {

constexpr std::uint32_t kGroupsAtOnce = 8;
constexpr std::size_t kRowsInAllWindows = std::size_t{1} << 18;
constexpr std::size_t kRowsPerCopyPage = 4096;
static_assert(kRowsInAllWindows >= 2 * std::size_t{kMaxShards}, "a page has at least one row");

// Of the shard with the most hashes. Those that have never split share the hashes that are left.
Depth LeastDepth(const std::vector<BackupShard>& shards) {
  Depth least = kMaxDepth;
  std::uint64_t unsplit = 0;
  std::uint64_t split_buckets = 0;
  for (const BackupShard& shard : shards) {
    const Depth depth = std::min(shard.range.depth, kMaxDepth);
    if (depth == 0) {
      ++unsplit;
    } else {
      least = std::min(least, depth);
      split_buckets += kMaxShards >> depth;
    }
  }
  if (unsplit == 0) return least;
  if (split_buckets + unsplit > kMaxShards) return 0;
  const std::uint64_t roots = kMaxShards * unsplit / (kMaxShards - split_buckets);
  return std::min(least, static_cast<Depth>(std::bit_width(roots) - 1));
}

// The backup's shards of each group, without the empty ones. A manifest does not say how many
// shards the store began with, so only a key tells which hashes a shard has.
Result<std::vector<std::vector<std::uint32_t>>> GroupShards(const Backup& backup, Depth depth) {
  const ShardRanges ranges(1U << depth);
  std::vector<std::vector<std::uint32_t>> groups(ranges.roots());
  std::mutex mutex;
  const auto shards = static_cast<std::uint32_t>(backup.manifest().shards.size());
  const Status read = ForEachShard(shards, kGroupsAtOnce, [&](std::uint32_t shard) {
    return backup.ForEachFrom(shard, {}, [&](const BackupRecord& first) {
      const std::lock_guard lock(mutex);
      groups[ranges.Locate(first.key).value].push_back(shard);
      return false;
    });
  });
  if (!read) return read.error();
  return groups;
}

class GroupSearch {
 public:
  GroupSearch(const Client& db, const Backup& backup, const CopySearch& search, std::uint32_t group,
              std::uint32_t groups)
      : db_(db),
        backup_(backup),
        search_(search),
        roots_(search.roots / groups),
        window_rows_(kRowsInAllWindows / std::min(groups, kGroupsAtOnce)),
        page_rows_(std::min(kRowsPerCopyPage, window_rows_ / 2 / roots_)) {
    DECREE_CHECK(page_rows_ > 0);
    for (std::uint32_t i = 0; i < roots_; ++i) unread_.emplace("", ShardId{group * roots_ + i});
  }

  // As HoldsOnlyCopies.
  Result<bool> Run(const std::vector<std::uint32_t>& sources) {
    for (std::string start; !foreign_; start = unread_.begin()->first + '\0') {
      while (!unread_.empty() && window_.size() < window_rows_ && !foreign_) {
        if (const Status read = ReadPage(); !read) return read.error();
      }
      for (const std::uint32_t source : sources) {
        if (const Status read = Match(source, start); !read) return read.error();
      }
      if (unread_.empty()) return window_.empty() && !foreign_;
      // Only the last page of each root can reach beyond the window.
      if (window_.size() > page_rows_ * roots_) break;
    }
    return false;
  }

 private:
  // Of the root that is furthest behind.
  Status ReadPage() {
    if (Interrupted()) return GivenUp();
    const auto next = unread_.extract(unread_.begin());
    KeyRange range{.after = next.key(),
                   .limit = static_cast<std::uint32_t>(page_rows_),
                   .consistency = Consistency::kPerShard,
                   .shard = next.mapped()};
    const OperationResult page =
        StartOperation(db_, ToOperation(std::move(range), search_.timeout)).get();
    if (page.code != Errc::kOk) return detail::ToError(page);
    for (const ScanRow& row : page.scan.rows) {
      window_.emplace(RecordSum::Of(row.key, row.value).high, row.expires_at_ms);
      if (row.version <= VersionAt(backup_.manifest().begun_ms)) foreign_ = true;
    }
    if (!page.scan.rows.empty()) last_key_ = std::max(last_key_, page.scan.rows.back().key);
    if (page.scan.complete) return {};
    if (page.scan.rows.empty()) {
      return Error(Errc::kCorruption,
                   "the scan of shard " + ToString(next.mapped()) + " ended early");
    }
    unread_.emplace(page.scan.rows.back().key, next.mapped());
    return {};
  }

  // Visits the records up to the key through which all roots are read, and drops their copies.
  Status Match(std::uint32_t source, const std::string& start) {
    return backup_.ForEachFrom(source, start, [&](const BackupRecord& record) {
      if (foreign_ || (!unread_.empty() && record.key > unread_.begin()->first)) return false;
      const RecordSum sum = RecordSum::Of(record.key, record.value);
      const auto row = window_.find(sum.high);
      if (row == window_.end()) {
        search_.visit(source, record, nullptr);
      } else {
        const RestoredCopy copy{row->second, sum};
        window_.erase(row);
        search_.visit(source, record, &copy);
      }
      return !search_.may_skip_the_rest || record.key <= last_key_;
    });
  }

  const Client& db_;
  const Backup& backup_;
  const CopySearch& search_;
  const std::uint32_t roots_;
  const std::size_t window_rows_;
  const std::size_t page_rows_;
  std::multimap<std::string, ShardId> unread_;  // roots with more rows, by the last key read
  // The expiry of each row, by the digest of its key and value.
  FlatMap<std::uint64_t, WallMs> window_;
  std::string last_key_;  // the highest that was read
  bool foreign_ = false;  // a key is older than the backup
};

}  // namespace

Result<bool> HoldsOnlyCopies(const Client& db, const Backup& backup, const CopySearch& search) {
  DECREE_CHECK(std::has_single_bit(search.roots));
  const auto root_depth = static_cast<Depth>(std::countr_zero(search.roots));
  const auto sources =
      GroupShards(backup, std::min(root_depth, LeastDepth(backup.manifest().shards)));
  if (!sources) return sources.error();
  const auto groups = static_cast<std::uint32_t>(sources->size());
  std::atomic<bool> only_copies{true};
  std::mutex mutex;
  std::uint32_t done = 0;
  search.progress({"compare", 0, groups});
  const Status read = ForEachShard(groups, kGroupsAtOnce, [&](std::uint32_t group) -> Status {
    if (!only_copies) return {};
    const auto found = GroupSearch(db, backup, search, group, groups).Run((*sources)[group]);
    if (!found) return found.error();
    if (!*found) only_copies = false;
    const std::lock_guard lock(mutex);
    ++done;
    search.progress({"compare", done, groups, done == groups});
    return {};
  });
  if (!read) return read.error();
  return only_copies.load();
}

}  // namespace decree::bulk
