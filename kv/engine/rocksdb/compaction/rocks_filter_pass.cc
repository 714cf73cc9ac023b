#include "kv/engine/rocksdb/compaction/rocks_filter_pass.h"

#include <rocksdb/env.h>
#include <rocksdb/metadata.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <cstdlib>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "kv/base/check.h"

namespace decree::store {
namespace {

constexpr std::uint64_t kFilterStepBytes = std::uint64_t{16} << 20;

std::vector<std::string> NextTablesToFilter(const rocksdb::LevelMetaData& level,
                                            std::uint64_t last_file) {
  std::vector<std::string> names;
  std::uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& table : level.files) {
    const bool usable = table.file_number <= last_file && !table.being_compacted;
    if (bytes >= kFilterStepBytes || (!usable && !names.empty())) break;
    if (!usable) continue;
    names.push_back(table.name);
    bytes += table.size;
    // RocksDB 7 may move a table of level 0 into the gap between two that are being merged.
    if (ROCKSDB_MAJOR < 8 && level.level == 1) break;
  }
  return names;
}

rocksdb::Status CompactTables(rocksdb::DB& db, const std::vector<std::string>& names, int level) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;          // that of the database
  if (level > 0) options.output_file_size_limit = kFilterStepBytes;  // level 0 is ordered by age
  const rocksdb::Status compacted = db.CompactFiles(options, names, level);
  // Another compaction has removed or moved a table since it was listed.
  return compacted.IsInvalidArgument() ? rocksdb::Status::Aborted() : compacted;
}

// Above the last level, a dropped row can leave a tombstone, which scans have to pass. The filter
// could skip the row instead, but the seek for that costs more than this merge.
rocksdb::Status MergeTombstones(rocksdb::DB& db, const rocksdb::ColumnFamilyMetaData& tables) {
  std::vector<std::string> all;
  int last_level = 1;
  std::uint64_t entries = 0;
  std::uint64_t tombstones = 0;
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) {
      last_level = std::max(last_level, level.level);
      all.push_back(table.name);
      entries += table.num_entries;
      tombstones += table.num_deletions;
    }
  }
  return tombstones > entries / 4 ? CompactTables(db, all, last_level) : rocksdb::Status::OK();
}

}  // namespace

// The directory also has the unfinished tables of compactions that began without the filter.
rocksdb::Status FilterPass::FindLastFile(rocksdb::DB& db) {
  std::vector<std::string> names;
  rocksdb::Status listed = db.GetEnv()->GetChildren(db.GetName(), &names);
  for (const std::string& name : names) {
    last_file_ = std::max<std::uint64_t>(last_file_, std::strtoull(name.c_str(), nullptr, 10));
  }
  return listed;
}

rocksdb::Status FilterPass::Step(rocksdb::DB& db) {
  DECREE_CHECK(!finished_);
  if (!std::exchange(started_, true)) return FindLastFile(db);
  rocksdb::ColumnFamilyMetaData tables;
  db.GetColumnFamilyMetaData(&tables);
  bool unfiltered = false;
  for (const rocksdb::LevelMetaData& level : std::views::reverse(tables.levels)) {
    for (const auto& table : level.files) unfiltered |= table.file_number <= last_file_;
    std::vector<std::string> names = NextTablesToFilter(level, last_file_);
    // Level 0 would soon be merged into level 1 anyway, which would rewrite both once more.
    if (level.level == 1 && !NextTablesToFilter(tables.levels.at(0), last_file_).empty()) {
      names.clear();
      for (const auto& upper : tables.levels | std::views::take(2)) {
        for (const auto& table : upper.files) names.push_back(table.name);
      }
    }
    if (names.empty()) continue;
    if (rocksdb::Status done = CompactTables(db, names, level.level); !done.IsAborted()) {
      return done;
    }
  }
  if (unfiltered) return rocksdb::Status::Aborted();
  const rocksdb::Status merged = MergeTombstones(db, tables);
  // A database that is busy with compactions loses its tombstones by itself.
  finished_ = merged.ok() || merged.IsAborted();
  return finished_ ? rocksdb::Status::OK() : merged;
}

}  // namespace decree::store
