// Fits a database's memtables and levels to the flushes that the node asks for, which depend on
// the shard's size and on free memory. Each compaction of level 0 rewrites all of level 1. That
// level should therefore hold about as much as level 0 does: a larger one is rewritten too often,
// and a smaller one adds levels.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <mutex>
#include <string>

namespace decree::store {

class RocksSizing {
 public:
  // For a small shard.
  static constexpr std::uint64_t kMemtableBytes = std::uint64_t{16} << 20;
  static constexpr std::uint64_t kLevel1Bytes = std::uint64_t{32} << 20;
  // Level 0 is compacted at so many tables. An early flush should not bring that forward: after a
  // move, both nodes would run the compaction, and after a split, every part would.
  static constexpr int kLevel0Tables = 4;
  static constexpr int kDeferredLevel0Tables = 6;  // after a flush of a few rows
  // While it is being copied or split. A database opens with this, because it may be such a copy.
  static constexpr int kCopiedLevel0Tables = 14;

  // The size of level 1 with which to open the database at `path`. It is the largest that the
  // database is likely to have had, because a smaller one would start compactions at every opening.
  static std::uint64_t Level1BytesAtOpen(rocksdb::Env& env, const std::string& path);

  // `db` must outlive the last OnFlushed.
  explicit RocksSizing(rocksdb::DB& db);

  // Call this after each flush, on any thread that may wait for the disk. It may sync the
  // database's manifest, so an error is a failed write.
  rocksdb::Status OnFlushed(std::uint64_t bytes);

  // Call one before a flush and the other after it, with one of the numbers above. Threads and
  // errors are as for OnFlushed.
  rocksdb::Status RaiseTrigger(int level0_tables);
  rocksdb::Status LowerTrigger(int level0_tables);
  rocksdb::Status StoreOptions();  // unchanged, in a new options file

 private:
  rocksdb::Status ChangeTrigger(int to, int min_tables);

  rocksdb::DB& db_;
  std::mutex mutex_;
  std::uint64_t recent_bytes_ = 0;  // the largest flush, fading with each smaller one
  std::uint64_t fitted_to_;         // the flush size that the options suit
};

}  // namespace decree::store
