#include "server/backup/backup_files.h"

#include <algorithm>

#include "kv/api/backup.h"
#include "kv/api/record_sum.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/bug.h"
#include "kv/base/codec.h"
#include "kv/base/process_exit.h"
#include "kv/engine/rocksdb/rocks_checksum.h"
#include "kv/engine/rocksdb/rocks_reader.h"
#include "kv/engine/row_cut.h"
#include "kv/fs/posix_file.h"
#include "kv/state/kv_rows.h"
#include "kv/state/state_machine.h"
#include "server/backup/backup_manifest.h"

namespace decree {

void RecordTotals::Add(std::string_view key, std::string_view value) {
  const RecordSum sum = RecordSum::Of(key, value);
  Add(RecordTotals{1, sum.high, sum.low});
}

void RecordTotals::Add(const RecordTotals& others) {
  records += others.records;
  high += others.high;
  low += others.low;
}

std::string RecordTotals::Digest() const { return backup::ToHex(high) + backup::ToHex(low); }

namespace backup {
namespace {

constexpr std::size_t kPiece = std::size_t{1} << 20;

Result<std::unique_ptr<store::RowView>> OpenRows(const std::string& shard_directory) {
  PauseIfExiting();
  auto rows = store::OpenRocksReadOnly(shard_directory);
  if (!rows) return rows.error();
  const auto files = store::SystemFiles();
  const std::string path = shard_directory + "/" + std::string(store::kUndoFile);
  const Result<bool> has_undo = files->Exists(path);
  if (!has_undo) return has_undo.error();
  if (!*has_undo) return *std::move(rows);
  const Result<std::string> undo = store::ReadWholeFile(*files, path, UINT64_MAX);
  if (!undo) return undo.error();
  return store::Undo(*std::move(rows), *undo);
}

Result<ShardRange> ReadRange(const std::string& shard_directory, const store::RowView& rows) {
  const auto files = store::SystemFiles();
  const std::string path = shard_directory + "/" + kRangeFile;
  const Result<bool> narrowed = files->Exists(path);
  if (!narrowed) return narrowed.error();
  if (*narrowed) {
    const Result<std::string> bytes = store::ReadWholeFile(*files, path);
    if (!bytes) return bytes.error();
    const Result<ShardRange> range = Decode<ShardRange>(*bytes);
    if (range && range->depth <= kMaxDepth) return range;
    return Error(Errc::kCorruption, path + " is damaged");
  }
  const auto facts = store::ReadFacts(rows);
  if (!facts) return facts.error();
  return *facts ? (*facts)->split.range : ShardRange{};
}

Status VisitRows(const store::RowView& rows, const ShardRange& range,
                 const std::function<void(const BackupRecord&)>& visit) {
  const auto facts = store::ReadFacts(rows);
  if (!facts) return facts.error();
  const std::int64_t clock_offset_ms = *facts ? (*facts)->clock_offset_ms : 0;
  const std::string first = store::DataKey("");
  const auto cursor = rows.NewCursor();
  for (cursor->Seek(first); cursor->Valid(); cursor->Next()) {
    PauseIfExiting();
    if (!cursor->key().starts_with(first)) break;
    const bool foreign = store::ForeignRows(range).HasRow(cursor->key());
    if (foreign && !DECREE_BUG(BACKUP_READS_FOREIGN_ROWS)) continue;
    const Result<store::DataRow> row = store::ParseDataValue(cursor->value());
    if (!row) return row.error();
    visit({cursor->key().substr(first.size()), row->value,
           ToWallTime(row->expires_at_ms, clock_offset_ms)});
  }
  return cursor->status();
}

}  // namespace

std::string ChecksumText(const std::string& checksum) {
  std::uint64_t number = 0;
  for (const char byte : checksum) number = number << 8 | static_cast<unsigned char>(byte);
  return checksum.empty() ? std::string() : ToHex(number);
}

Result<BackupFile> SumFile(store::Files& files, const std::string& directory,
                           const std::string& name) {
  const auto file = files.Open(directory + "/" + name, store::File::Mode::kRead);
  if (!file) return file.error();
  store::FileChecksum sum;
  BackupFile found{name, 0, {}};
  while (true) {
    const Result<std::string> piece = (*file)->ReadAt(found.bytes, kPiece);
    if (!piece) return piece.error();
    sum.Add(*piece);
    found.bytes += piece->size();
    if (piece->size() < kPiece) break;
  }
  found.checksum = ChecksumText(sum.Get());
  return found;
}

Result<RowsSummary> Summarize(const std::string& shard_directory) {
  const auto rows = OpenRows(shard_directory);
  if (!rows) return rows.error();
  const auto facts = store::ReadFacts(**rows);
  if (!facts) return facts.error();
  if (!*facts) return Error(Errc::kCorruption, shard_directory + ": the shard metadata is missing");
  const Result<ShardRange> range = ReadRange(shard_directory, **rows);
  if (!range) return range.error();
  RowsSummary summary;
  summary.slot = (*facts)->applied.value;
  summary.range = *range;
  const Status read = VisitRows(**rows, *range, [&summary](const BackupRecord& record) {
    auto& totals = record.expires_at_ms == 0 ? summary.lasting : summary.expiring;
    totals.Add(record.key, record.value);
  });
  if (!read) return read.error();
  return summary;
}

Status VisitRecords(const std::string& shard_directory,
                    const std::function<void(const BackupRecord&)>& visit) {
  const auto rows = OpenRows(shard_directory);
  if (!rows) return rows.error();
  const Result<ShardRange> range = ReadRange(shard_directory, **rows);
  if (!range) return range.error();
  return VisitRows(**rows, *range, visit);
}

}  // namespace backup
}  // namespace decree
