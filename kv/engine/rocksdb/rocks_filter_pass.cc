#include "kv/engine/rocksdb/rocks_filter_pass.h"

#include <rocksdb/env.h>
#include <rocksdb/metadata.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

namespace decree::store {
namespace {

// Adjacent tables become one, or each split would double their number.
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

rocksdb::Status FilterPass::Step(rocksdb::DB& db, CurrentFilter& filter) {
  DECREE_CHECK(!finished_);
  if (!std::exchange(started_, true)) return FindLastFile(db);
  rocksdb::ColumnFamilyMetaData tables;
  db.GetColumnFamilyMetaData(&tables);
  int last_level = 1;  // level 0 keeps its tombstones in any case
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    if (!level.files.empty()) last_level = std::max(last_level, level.level);
  }
  filter.SetLastLevel(last_level);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // that of the database
  bool unfiltered = false;
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    for (const auto& table : level.files) unfiltered |= table.file_number <= last_file_;
    const std::vector<std::string> names = NextTablesToFilter(level, last_file_);
    if (names.empty()) continue;
    rocksdb::Status compacted = db.CompactFiles(options, names, level.level);
    // Both mean that another compaction has taken or moved a table since it was listed.
    if (!compacted.IsAborted() && !compacted.IsInvalidArgument()) return compacted;
  }
  finished_ = !unfiltered;
  return finished_ ? rocksdb::Status::OK() : rocksdb::Status::Aborted();
}

}  // namespace decree::store
