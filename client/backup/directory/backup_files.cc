#include "client/backup/directory/backup_files.h"

#include <algorithm>
#include <filesystem>

#include "client/backup/directory/backup_manifest.h"
#include "kv/api/applied_file.h"
#include "kv/api/backup.h"
#include "kv/api/record_sum.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/bug.h"
#include "kv/base/codec.h"
#include "kv/base/file_checksum.h"
#include "kv/base/hex.h"
#include "kv/base/interrupt.h"
#include "kv/base/process_exit.h"
#include "kv/engine/rocksdb/read/rocks_reader.h"
#include "kv/engine/row_cut.h"
#include "kv/engine/undo_reader.h"
#include "kv/fs/posix_file.h"
#include "kv/fs/staged_file.h"
#include "kv/state/kv_rows.h"
#include "kv/state/state_machine.h"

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

std::string RecordTotals::Digest() const { return ToHex64(high) + ToHex64(low); }

namespace backup {
namespace {

constexpr std::size_t kPiece = std::size_t{1} << 20;
constexpr std::uint64_t kMaxSmallFileBytes = 4096;

std::string StateText(const AppliedState& state) {
  return "slot " + ToString(state.slot) + " with " + std::to_string(state.keys) + " keys";
}

// It compares the replica's key count and not the number of rows, so that a shard which has lost
// keys can still be saved.
Status CompareWithSource(const std::string& shard_directory, const store::RowView& checkpoint) {
  const std::string path = shard_directory + "/" + std::string(kAppliedFile);
  const auto bytes = store::ReadWholeFile(*store::SystemFiles(), path, kMaxSmallFileBytes);
  if (!bytes) return bytes.error();
  const Result<AppliedState> source = Decode<AppliedState>(*bytes);
  if (!source) return Error(Errc::kCorruption, path + " is damaged");
  const auto facts = store::ReadFacts(checkpoint);
  if (!facts) return facts.error();
  const AppliedState found =
      *facts ? AppliedState{(*facts)->applied, (*facts)->keys} : AppliedState{};
  if (HoldsSourceState(found, *source)) return {};
  return Error(Errc::kCorruption, shard_directory + " holds " + StateText(found) + ", but " + path +
                                      " says that its source had " + StateText(*source));
}

// The checks come before UNDO is applied, because that file would supply the metadata of the cut.
Result<std::unique_ptr<store::RowView>> OpenCheckpoint(const std::string& shard_directory,
                                                       const std::vector<BackupFile>& listed) {
  std::vector<std::string> names(listed.size());
  std::ranges::transform(listed, names.begin(), &BackupFile::name);
  auto rows = store::OpenRocksReadOnly(shard_directory, names);
  if (!rows || std::ranges::count(names, kAppliedFile) == 0) return rows;
  if (Status same = CompareWithSource(shard_directory, **rows); !same) return same.error();
  return rows;
}

Result<std::unique_ptr<store::RowView>> OpenRows(const std::string& shard_directory,
                                                 const std::vector<BackupFile>& listed) {
  PauseIfExiting();
  auto rows = OpenCheckpoint(shard_directory, listed);
  if (!rows) return rows.error();
  const auto files = store::SystemFiles();
  const std::string path = shard_directory + "/" + std::string(store::kUndoFile);
  const Result<bool> has_undo = files->Exists(path);
  if (!has_undo) return has_undo.error();
  if (!*has_undo) return *std::move(rows);
  auto undo = files->Open(path, store::File::Mode::kRead);
  if (!undo) return undo.error();
  const Result<std::uint64_t> bytes = (*undo)->Size();
  if (!bytes) return bytes.error();
  auto read = [file = std::shared_ptr<store::File>(*std::move(undo)), end = *bytes](
                  std::uint64_t offset, std::size_t size) {
    return file->ReadAt(offset, std::min<std::uint64_t>(size, end - std::min(offset, end)));
  };
  return store::OpenUndone(*std::move(rows), {path, std::move(read)});
}

Result<ShardRange> ReadRange(const std::string& shard_directory, const store::RowView& rows) {
  const auto files = store::SystemFiles();
  const std::string path = shard_directory + "/" + kRangeFile;
  const Result<bool> narrowed = files->Exists(path);
  if (!narrowed) return narrowed.error();
  if (*narrowed) {
    const Result<std::string> bytes = store::ReadWholeFile(*files, path, kMaxSmallFileBytes);
    if (!bytes) return bytes.error();
    const Result<ShardRange> range = Decode<ShardRange>(*bytes);
    if (range && range->depth <= kMaxDepth) return range;
    return Error(Errc::kCorruption, path + " is damaged");
  }
  const auto facts = store::ReadFacts(rows);
  if (!facts) return facts.error();
  return *facts ? (*facts)->split.range : ShardRange{};
}

Status VisitRows(const store::RowView& rows, const ShardRange& range, std::string_view start,
                 const std::function<bool(const BackupRecord&)>& visit) {
  const auto facts = store::ReadFacts(rows);
  if (!facts) return facts.error();
  const std::int64_t clock_offset_ms = *facts ? (*facts)->clock_offset_ms : 0;
  const std::string first = store::DataKey("");
  const auto cursor = rows.NewCursor();
  for (cursor->Seek(store::DataKey(start)); cursor->Valid(); cursor->Next()) {
    PauseIfExiting();
    if (Interrupted()) return GivenUp();
    if (!cursor->key().starts_with(first)) break;
    const bool foreign = store::ForeignRows(range).HasRow(cursor->key());
    if (foreign && !DECREE_BUG(BACKUP_READS_FOREIGN_ROWS)) continue;
    const Result<store::DataRow> row = store::ParseDataValue(cursor->value());
    if (!row) return row.error();
    const BackupRecord record{cursor->key().substr(first.size()), row->value,
                              ToWallTime(row->expires_at_ms, clock_offset_ms)};
    if (!visit(record)) break;
  }
  return cursor->status();
}

// The count includes the keys of other shards until the sweep after a split has ended. So it does
// for a shard that was taken from the files of its parent.
Status CompareKeyCount(const std::string& shard_directory, const store::MachineFacts& facts,
                       const RowsSummary& rows) {
  const bool exact = !facts.split.sweep_from && facts.split.range.depth == rows.range.depth;
  const std::uint64_t records = rows.lasting.records + rows.expiring.records;
  if (!exact || records == facts.keys) return {};
  return Error(Errc::kCorruption,
               shard_directory + " stores " + std::to_string(records) + " keys but counts " +
                   std::to_string(facts.keys) +
                   ": its store had lost writes before the backup; a restore brings back the rest");
}

}  // namespace

std::string ChecksumText(const std::string& checksum) {
  std::uint64_t number = 0;
  for (const char byte : checksum) number = number << 8 | static_cast<unsigned char>(byte);
  return checksum.empty() ? std::string() : ToHex64(number);
}

Status RejectSpecial(const std::string& path) {
  std::error_code left_to_open;
  const std::filesystem::file_status status = std::filesystem::status(path, left_to_open);
  if (!std::filesystem::exists(status) || std::filesystem::is_regular_file(status)) return {};
  return Error(Errc::kCorruption, path + " is not a regular file");
}

Status CheckLimit(const std::string& directory, const BackupFile& file) {
  const bool read_whole = file.name == "CURRENT" || file.name == "IDENTITY" ||
                          file.name == kRangeFile || file.name == kAppliedFile;
  if (!read_whole || file.bytes <= kMaxSmallFileBytes) return {};
  return Error(Errc::kCorruption, directory + "/" + file.name + " is listed with " +
                                      std::to_string(file.bytes) + " bytes, above the limit of " +
                                      std::to_string(kMaxSmallFileBytes));
}

Status CheckSize(const std::string& directory, const BackupFile& file) {
  if (Status small = CheckLimit(directory, file); !small) return small;
  const std::string path = directory + "/" + file.name;
  if (Status regular = RejectSpecial(path); !regular) return regular;
  std::error_code error;
  const std::uint64_t bytes = std::filesystem::file_size(path, error);
  if (error == std::errc::no_such_file_or_directory || error == std::errc::not_a_directory) {
    return Error(Errc::kCorruption, path + " is missing");
  }
  if (error) return store::SystemError("stat", path, error.value());
  if (bytes == file.bytes) return {};
  return Error(Errc::kCorruption, path + " has " + std::to_string(bytes) +
                                      " bytes, the manifest says " + std::to_string(file.bytes));
}

Status CheckContent(store::Files& files, const std::string& directory, const BackupFile& file) {
  if (Status sized = CheckSize(directory, file); !sized) return sized;
  const std::string path = directory + "/" + file.name;
  const auto opened = files.Open(path, store::File::Mode::kRead);
  if (!opened) return opened.error();
  FileChecksum sum;
  for (std::uint64_t offset = 0; offset < file.bytes; offset += kPiece) {
    if (Interrupted()) return GivenUp();
    const Result<std::string> piece =
        (*opened)->ReadAt(offset, std::min<std::uint64_t>(kPiece, file.bytes - offset));
    if (!piece) return piece.error();
    sum.Add(*piece);
  }
  if (ChecksumText(sum.Get()) == file.checksum) return {};
  return Error(Errc::kCorruption, path + " is damaged: its checksum does not match the manifest");
}

Result<BackupFile> ReceiveFile(const BackupSource& source, const BackupFile& file,
                               store::File& out) {
  FileChecksum sum;
  BackupFile got{file.name, 0, {}};
  while (got.bytes < file.bytes) {
    const Result<std::string> bytes = source.read(file, got.bytes);
    if (!bytes) return bytes.error();
    if (bytes->empty()) break;
    const Status written = store::WriteInPieces(out, got.bytes, *bytes);
    if (!written) return written.error();
    sum.Add(*bytes);
    got.bytes += bytes->size();
  }
  got.checksum = ChecksumText(sum.Get());
  if (got.bytes == file.bytes && (file.checksum.empty() || got.checksum == file.checksum))
    return got;
  return Error(Errc::kCorruption, file.name + " received from node " + std::to_string(source.node) +
                                      " does not match its checksum");
}

Status ReceiveShard(const std::string& shard_directory, const BackupSource& source) {
  const auto files = store::SystemFiles();
  if (Status made = files->MakeDirectory(shard_directory); !made) return made;
  for (const BackupFile& file : source.files) {
    if (Status plain = store::CheckStagedAppend(file.name, 0, 0); !plain) return plain;
    if (Status small = CheckLimit(shard_directory, file); !small) return small;
    const auto out = files->Open(shard_directory + "/" + file.name, store::File::Mode::kCreate);
    if (!out) return out.error();
    if (const auto received = ReceiveFile(source, file, **out); !received) return received.error();
  }
  return {};
}

Status CheckState(const std::string& shard_directory, const std::vector<BackupFile>& listed) {
  const auto rows = OpenRows(shard_directory, listed);
  return rows ? Status() : rows.error();
}

Result<RowsSummary> Summarize(const std::string& shard_directory,
                              const std::vector<BackupFile>& listed) {
  const auto rows = OpenRows(shard_directory, listed);
  if (!rows) return rows.error();
  const auto facts = store::ReadFacts(**rows);
  if (!facts) return facts.error();
  if (!*facts) return Error(Errc::kCorruption, shard_directory + ": the shard metadata is missing");
  const Result<ShardRange> range = ReadRange(shard_directory, **rows);
  if (!range) return range.error();
  RowsSummary summary;
  summary.slot = (*facts)->applied.value;
  summary.range = *range;
  const Status read = VisitRows(**rows, *range, {}, [&summary](const BackupRecord& record) {
    auto& totals = record.expires_at_ms == 0 ? summary.lasting : summary.expiring;
    totals.Add(record.key, record.value);
    return true;
  });
  if (!read) return read.error();
  summary.key_count = CompareKeyCount(shard_directory, **facts, summary);
  return summary;
}

Status VisitRecords(const std::string& shard_directory, const std::vector<BackupFile>& listed,
                    std::string_view start, const std::function<bool(const BackupRecord&)>& visit) {
  const auto rows = OpenRows(shard_directory, listed);
  if (!rows) return rows.error();
  const Result<ShardRange> range = ReadRange(shard_directory, **rows);
  if (!range) return range.error();
  return VisitRows(**rows, *range, start, visit);
}

}  // namespace backup
}  // namespace decree
