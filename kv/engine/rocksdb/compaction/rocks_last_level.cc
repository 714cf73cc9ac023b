#include "kv/engine/rocksdb/compaction/rocks_last_level.h"

#include <rocksdb/metadata.h>
#include <rocksdb/utilities/debug.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "kv/engine/rocksdb/compaction/rocks_sizing.h"

namespace decree::store {
namespace {

std::vector<rocksdb::LevelMetaData> LevelsOf(rocksdb::DB& db) {
  rocksdb::ColumnFamilyMetaData tables;
  db.GetColumnFamilyMetaData(&tables);
  return std::move(tables.levels);
}

bool CanLift(const std::vector<rocksdb::LevelMetaData>& levels) {
  return !levels.back().files.empty() && levels.at(levels.size() - 2).files.empty();
}

// One of the table's first keys that was not written again, or else its first. A compaction of any
// other key takes the newer tables down through each empty level. A wrong choice only costs that.
std::string UnchangedKeyOf(rocksdb::DB& db, const rocksdb::SstFileMetaData& table) {
  constexpr std::size_t kMaxVersions = 256;
  std::vector<rocksdb::KeyVersion> versions;  // of each key, the newest comes first
  rocksdb::GetAllKeyVersions(&db, rocksdb::Slice(table.smallestkey),
                             rocksdb::Slice(table.largestkey), kMaxVersions, &versions)
      .PermitUncheckedError();
  for (std::size_t i = 0; i < versions.size(); ++i) {
    const bool newest = i == 0 || versions[i - 1].user_key != versions[i].user_key;
    if (newest && versions[i].sequence <= table.largest_seqno) return versions[i].user_key;
  }
  return table.smallestkey;
}

}  // namespace

bool FitsLastLevel(rocksdb::DB& db, std::string_view first, std::string_view last) {
  const std::vector<rocksdb::LevelMetaData> levels = LevelsOf(db);
  const auto is_empty = [](const rocksdb::LevelMetaData& level) { return level.files.empty(); };
  const auto overlaps = [&](const rocksdb::SstFileMetaData& table) {
    return table.smallestkey <= last && first <= table.largestkey;
  };
  return std::all_of(levels.begin() + 2, levels.end() - 1, is_empty) &&
         std::ranges::none_of(levels.back().files, overlaps);
}

bool IsLiftDue(rocksdb::DB& db) {
  const std::vector<rocksdb::LevelMetaData> levels = LevelsOf(db);
  std::uint64_t newer = 0;
  for (auto level = levels.begin(); level != levels.end() - 1; ++level) newer += level->size;
  return CanLift(levels) && newer >= std::min(levels.back().size / 4, RocksSizing::kLevel1Bytes);
}

// RocksDB offers this only as the end of a manual compaction, which here covers a single key.
rocksdb::Status LiftLastLevel(rocksdb::DB& db, std::atomic<bool>& cancelled) {
  const std::vector<rocksdb::LevelMetaData> levels = LevelsOf(db);
  if (!CanLift(levels)) return rocksdb::Status::OK();
  rocksdb::CompactRangeOptions options;
  options.change_level = true;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kSkip;
  options.canceled = &cancelled;
  const std::string unchanged = UnchangedKeyOf(db, levels.back().files.front());
  const rocksdb::Slice key(unchanged);
  return db.CompactRange(options, &key, &key);
}

}  // namespace decree::store
