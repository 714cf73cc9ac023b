#include "kv/engine/rocksdb/compaction/rocks_sizing.h"

#include <algorithm>
#include <bit>
#include <vector>

namespace decree::store {
namespace {

// A memtable holds as many flushes as level 0, so that RocksDB does not flush by itself.
constexpr std::uint64_t kFlushesPerLevel = RocksSizing::kLevel0Tables;
constexpr std::uint64_t kSmallestFlush = RocksSizing::kMemtableBytes / kFlushesPerLevel;
constexpr std::uint64_t kLargestFlush = std::uint64_t{64} << 20;

// A power of two, so that the options rarely change.
std::uint64_t RoundFlushBytes(std::uint64_t bytes) {
  return std::clamp(std::bit_floor(bytes + bytes / 3), kSmallestFlush, kLargestFlush);
}

std::uint64_t Level1BytesFor(std::uint64_t flush_bytes) {
  return std::max(RocksSizing::kLevel1Bytes, kFlushesPerLevel * flush_bytes);
}

}  // namespace

std::uint64_t RocksSizing::Level1BytesAtOpen(rocksdb::Env& env, const std::string& path) {
  std::vector<rocksdb::Env::FileAttributes> files;
  if (!env.GetChildrenFileAttributes(path, &files).ok()) return kLevel1Bytes;  // opening tells why
  std::uint64_t bytes = 0;
  for (const auto& file : files) bytes += file.size_bytes;
  return Level1BytesFor(RoundFlushBytes(bytes / kFlushesPerLevel));
}

// A large database starts with small memtables, because their filters take memory even when idle.
RocksSizing::RocksSizing(rocksdb::DB& db) : db_(db), fitted_to_(kSmallestFlush) {
  if (db.GetOptions().max_bytes_for_level_base <= kLevel1Bytes) return;
  // That option is only an upper bound. What the levels hold shows how large the flushes were.
  rocksdb::ColumnFamilyMetaData tables;
  db.GetColumnFamilyMetaData(&tables);
  // It is rounded up, or the first flush after a move or restart would leave a level over its size
  // and start compactions. The size of level 1 also limits level 0.
  const auto& levels = tables.levels;
  const std::uint64_t held =
      std::max({levels.at(0).size, levels.at(1).size, levels.at(2).size / 10});
  recent_bytes_ = std::bit_ceil(held) / kFlushesPerLevel;
  fitted_to_ = 0;
}

// Moves and backups flush early, so a few small flushes must not shrink the levels.
rocksdb::Status RocksSizing::OnFlushed(std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  recent_bytes_ = std::max(bytes, recent_bytes_ - recent_bytes_ / 16);
  const std::uint64_t flush = RoundFlushBytes(recent_bytes_);
  if (flush == fitted_to_) return {};
  rocksdb::Status changed =
      db_.SetOptions({{"write_buffer_size", std::to_string(kFlushesPerLevel * flush)},
                      {"max_bytes_for_level_base", std::to_string(Level1BytesFor(flush))}});
  if (changed.ok()) fitted_to_ = flush;
  return changed;
}

rocksdb::Status RocksSizing::RaiseTrigger(int level0_tables) {
  const std::lock_guard lock(mutex_);
  const int present = db_.GetOptions().level0_file_num_compaction_trigger;
  return level0_tables > present ? ChangeTrigger(level0_tables, present - 1) : rocksdb::Status();
}

rocksdb::Status RocksSizing::LowerTrigger(int level0_tables) {
  const std::lock_guard lock(mutex_);
  const int present = db_.GetOptions().level0_file_num_compaction_trigger;
  return level0_tables < present ? ChangeTrigger(level0_tables, level0_tables) : rocksdb::Status();
}

rocksdb::Status RocksSizing::StoreOptions() {
  const std::lock_guard lock(mutex_);
  return ChangeTrigger(db_.GetOptions().level0_file_num_compaction_trigger, 0);
}

// Storing options blocks writes, so it waits until level 0 has enough tables for it to matter.
rocksdb::Status RocksSizing::ChangeTrigger(int to, int min_tables) {
  rocksdb::ColumnFamilyMetaData tables;
  db_.GetColumnFamilyMetaData(&tables);
  if (std::ssize(tables.levels.at(0).files) < min_tables) return {};
  return db_.SetOptions({{"level0_file_num_compaction_trigger", std::to_string(to)}});
}

}  // namespace decree::store
