#include "kv/engine/rocksdb/database/rocks_ingest.h"

#include <rocksdb/sst_file_writer.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "kv/base/check.h"
#include "kv/engine/rocksdb/compaction/rocks_last_level.h"
#include "kv/engine/rocksdb/files/rocks_files.h"

namespace decree::store {
namespace {

using RowSpan = std::span<const RowChange>;

// The first byte of a key tells the kind of its row, and the data rows come first.
RowSpan LeadingRowsOfOneKind(RowSpan rows) {
  const std::string_view kind = rows.front().key.substr(0, 1);
  const auto is_same = [kind](const RowChange& row) { return row.key.starts_with(kind); };
  return {rows.begin(), std::ranges::partition_point(rows, is_same)};
}

// None if a table cannot be read.
std::optional<bool> HasKeysAmong(rocksdb::DB& db, RowSpan rows,
                                 const FailedReadListener& on_failed_read) {
  const std::string until = std::string(rows.back().key) + '\0';
  const rocksdb::Slice bound(until);
  rocksdb::ReadOptions options = IteratorOptions();
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> stored(db.NewIterator(options));
  stored->Seek(Slice(rows.front().key));
  if (stored->status().ok()) return stored->Valid();
  on_failed_read(stored->status());
  return std::nullopt;
}

// Every table rewrites the facts, so a file with both data and facts overlaps all others and has to
// be compacted. Data that is compacted anyway shares the file, as RocksDB counts those of level 0.
std::vector<RowSpan> SplitIntoFiles(rocksdb::DB& db, RowSpan rows, bool arrived_sorted,
                                    const FailedReadListener& on_failed_read) {
  const RowSpan data = LeadingRowsOfOneKind(rows);
  const RowSpan facts = rows.subspan(data.size());
  const bool apart = arrived_sorted && !facts.empty() &&
                     FitsLastLevel(db, data.front().key, data.back().key) &&
                     !HasKeysAmong(db, data, on_failed_read).value_or(true);
  return apart ? std::vector{data, facts} : std::vector{rows};
}

rocksdb::Status WriteTableFile(const rocksdb::Options& options, RowSpan rows,
                               const std::string& path, rocksdb::ExternalSstFileInfo* info) {
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(options), options, nullptr,
                                /*invalidate_page_cache=*/false);
  rocksdb::Status status = writer.Open(path);
  for (const RowChange& row : rows) {
    if (!status.ok()) return status;
    status =
        row.value ? writer.Put(Slice(row.key), Slice(*row.value)) : writer.Delete(Slice(row.key));
  }
  return status.ok() ? writer.Finish(info) : status;
}

rocksdb::IngestExternalFileOptions IngestOptions() {
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.allow_blocking_flush = false;
#if ROCKSDB_MAJOR < 8  // later versions default to this, and 11.12 has no such option
  options.write_global_seqno = false;  // it would change the file after its checksum was taken
#endif
  options.verify_file_checksum = false;  // it would read the file again
  return options;
}

}  // namespace

// A compaction moves the large rows of the other kinds, because those overlap earlier ones.
bool CanIngest(RowSpan rows) {
  const auto is_blob = [](const RowChange& row) {
    return row.value && row.value->size() >= kMinBlobBytes;
  };
  return !rows.empty() && std::ranges::none_of(LeadingRowsOfOneKind(rows), is_blob);
}

rocksdb::Status IngestRows(rocksdb::DB& db, RocksShared& shared, RowSpan rows, bool arrived_sorted,
                           const std::string& staging, const FailedReadListener& on_failed_read) {
  DECREE_CHECK(CanIngest(rows));
  static std::atomic<std::uint64_t> number{0};
  const std::vector<RowSpan> parts = SplitIntoFiles(db, rows, arrived_sorted, on_failed_read);
  const rocksdb::Options options = db.GetOptions();
  rocksdb::IngestExternalFileArg files;
  files.column_family = db.DefaultColumnFamily();
  files.options = IngestOptions();
  rocksdb::Status status;
  for (const RowSpan part : parts) {
    const PacedScope paced(shared.scheduler(), [&shared] { return shared.FlushPriority(); });
    files.external_files.push_back(staging + "/ingest-" + std::to_string(++number) + ".sst");
    rocksdb::ExternalSstFileInfo info;
    status = WriteTableFile(options, part, files.external_files.back(), &info);
    if (!status.ok()) break;
    files.files_checksums.push_back(info.file_checksum);
    files.files_checksum_func_names.push_back(info.file_checksum_func_name);
  }
  // RocksDB makes these seeks while it holds the database's mutex, which workers need. It then
  // finds the blocks in the cache. For the same reason, the ingestion itself is not paced.
  const auto is_readable = [&](RowSpan part) {
    return HasKeysAmong(db, part, on_failed_read).has_value();
  };
  if (status.ok() && !std::ranges::all_of(parts, is_readable)) {
    status = rocksdb::Status::Aborted("a table cannot be read");
  }
  if (status.ok()) {
    const KeepLinksScope keep;
    status = db.IngestExternalFiles({files});
  }
  if (status.ok()) return status;
  for (const std::string& path : files.external_files) {
    options.env->DeleteFile(path).PermitUncheckedError();  // the next start empties the directory
  }
  return status;
}

}  // namespace decree::store
