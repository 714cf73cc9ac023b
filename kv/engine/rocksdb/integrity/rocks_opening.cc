#include "kv/engine/rocksdb/integrity/rocks_opening.h"

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cstdint>
#include <format>
#include <utility>
#include <vector>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/engine/rocksdb/files/rocks_directory.h"
#include "kv/engine/rocksdb/integrity/rocks_verify.h"
#include "kv/engine/rocksdb/read/rocks_view.h"
#include "kv/state/state_machine.h"

namespace decree::store {
namespace {

// RocksDB begins its names with a slash.
std::string WithoutDirectory(const std::string& path) { return path.substr(path.rfind('/') + 1); }

std::set<std::string> TablesAmong(const std::vector<std::string>& paths) {
  std::set<std::string> tables;
  for (const std::string& path : paths) {
    if (path.ends_with(".sst")) tables.insert(WithoutDirectory(path));
  }
  return tables;
}

// A blob file enters the manifest in the same record as a table, so the tables stand for both.
std::set<std::string> LiveTablesOf(const RocksDatabase& database) {
  std::vector<rocksdb::LiveFileMetaData> files;
  database.db().GetLiveFilesMetaData(&files);
  std::set<std::string> tables;
  for (const rocksdb::LiveFileMetaData& file : files) tables.insert(WithoutDirectory(file.name));
  return tables;
}

std::optional<Slot> AppliedSlotOf(const std::shared_ptr<RocksDatabase>& database) {
  const auto facts = ReadFacts(*NewRocksView(database, /*pinned=*/false));
  if (!facts) return std::nullopt;
  return facts->value_or(MachineFacts()).applied;
}

// Empty if there is none. An unreadable slot is damage to a table, which its readers report.
std::string FindDifference(const std::shared_ptr<RocksDatabase>& opened,
                           const RowsState& expected) {
  if (const std::optional<Slot> applied = expected.applied ? AppliedSlotOf(opened) : std::nullopt;
      applied && *applied < expected.applied) {
    return "the rows end at slot " + ToString(*applied) + ", but had reached slot " +
           ToString(expected.applied);
  }
  if (!expected.tables) return {};
  const std::set<std::string> listed = LiveTablesOf(*opened);
  const auto [wanted, found] = std::ranges::mismatch(*expected.tables, listed);
  if (wanted != expected.tables->end() && !listed.contains(*wanted)) return "it lacks " + *wanted;
  return found == listed.end() ? std::string() : "it still lists " + *found;
}

// Some errors in the end of a table name only the manifest that lists it.
Error NameDamagedTable(const RocksShared& shared, const std::string& path, const Error& error) {
  if (error != Errc::kCorruption || error.detail().contains(".sst")) return error;
  const Result<std::vector<std::string>> names = ListIfPresent(*shared.files(), path);
  if (!names) return error;
  std::string detail = error.detail();
  for (const std::string& name : *names) {
    if (!name.ends_with(".sst")) continue;
    const std::string table = std::format("{}/{}", path, name);
    if (rocksdb::SstFileReader(shared.ReadOnlyRowOptions()).Open(table).IsCorruption()) {
      detail += "; " + table + " is not a whole table";
    }
  }
  return {error.code(), std::move(detail)};
}

// Passes the database on only if it has the expected state.
Result<std::shared_ptr<RocksDatabase>> Compared(Result<std::shared_ptr<RocksDatabase>> opened,
                                                const RocksShared& shared, const std::string& path,
                                                const RowsState& expected) {
  Files& files = *shared.files();
  if (!opened) return NameDamagedTable(shared, path, NameDamagedFile(files, path, opened.error()));
  if (DECREE_BUG(OPENED_ROWS_NOT_COMPARED)) return opened;
  const std::string difference = FindDifference(*opened, expected);
  if (difference.empty()) return opened;
  return Error(Errc::kCorruption,
               CurrentManifestIn(files, path) + " is damaged or outdated: " + difference);
}

// Reads the manifest, and no more of the tables than the slot needs.
Status CheckDirectory(const std::string& path, const std::shared_ptr<RocksShared>& shared,
                      const RowsState& expected) {
  const auto opened = Compared(OpenDamagedRocksDatabase(path, shared), *shared, path, expected);
  return opened ? Status() : opened.error();
}

// Whether the files show a change that the database had not finished when it listed `live`.
Result<bool> HasLaterManifest(const RocksDatabase& database, const std::vector<std::string>& live,
                              std::uint64_t manifest_bytes) {
  const auto manifest = std::ranges::find_if(
      live, [](const std::string& path) { return IsManifest(WithoutDirectory(path)); });
  DECREE_CHECK(manifest != live.end());
  const std::string name = WithoutDirectory(*manifest);
  // The size comes first, because a manifest is removed only once its successor exists.
  std::uint64_t bytes = 0;
  const auto sized = database.db().GetEnv()->GetFileSize(database.path() + "/" + name, &bytes);
  if (IsTransient(sized)) return RocksError(sized, database.path());
  if (sized.ok() && bytes > manifest_bytes) return true;
  const Result<std::vector<std::string>> names = ListIfPresent(*database.files(), database.path());
  if (!names) return names.error();
  return std::ranges::any_of(*names, [&name](const std::string& other) {
    return IsManifest(other) && std::pair(other.size(), other) > std::pair(name.size(), name);
  });
}

Status CheckSettledManifest(const RocksDatabase& database) {
  std::vector<std::string> live;
  std::uint64_t manifest_bytes = 0;
  const auto listed = database.db().GetLiveFiles(live, &manifest_bytes, /*flush_memtable=*/false);
  if (!listed.ok()) return RocksError(listed, database.path());
  Status checked =
      CheckDirectory(database.path(), database.shared_parts(), {{}, TablesAmong(live)});
  if (checked || !database.is_writable()) return checked;
  const Result<bool> changed = HasLaterManifest(database, live, manifest_bytes);
  if (!changed) return changed.error();
  return *changed ? Error(Errc::kBusy, database.path() + ": the manifest is changing") : checked;
}

}  // namespace

RowsState StateOf(const std::shared_ptr<RocksDatabase>& database) {
  return {AppliedSlotOf(database).value_or(Slot()), LiveTablesOf(*database)};
}

Result<std::shared_ptr<RocksDatabase>> OpenStoredRows(const RowsDirectory& rows, RocksAccess access,
                                                      const RowsState& expected) {
  if (access == RocksAccess::kReadOnly) {
    return Compared(OpenRocksDatabaseReadOnly(rows.path, rows.shared, rows.use), *rows.shared,
                    rows.path, expected);
  }
  // The slot follows from the tables, and reading it would open one of them twice.
  const RowsState wanted = expected.tables ? RowsState{{}, expected.tables} : expected;
  const Status whole = CheckDirectory(rows.path, rows.shared, wanted);
  if (!whole) return whole.error();
  // A compaction may change the tables at once.
  return Compared(OpenRocksDatabase(rows.path, false, rows.shared, rows.use, rows.filter),
                  *rows.shared, rows.path, {expected.applied, std::nullopt});
}

Status CheckManifest(const RocksDatabase& database) {
  constexpr int kAttempts = 3;
  Status checked = CheckSettledManifest(database);
  for (int i = 1; i < kAttempts && WouldBlock(checked); ++i) {
    checked = CheckSettledManifest(database);
  }
  if (!checked) return checked;
  // A file that is open can lose its end, and still serve every row.
  const rocksdb::Status sizes = CheckDataFiles(database.db());
  return sizes.ok() ? Status() : RocksError(sizes, database.path());
}

// A checkpoint has a link to each table that was live when its manifest was measured.
Status CheckCheckpoint(const RocksDatabase& database, const std::string& checkpoint, Slot applied) {
  const Result<std::vector<std::string>> names = database.files()->List(checkpoint);
  if (!names) return names.error();
  const Status checked =
      CheckDirectory(checkpoint, database.shared_parts(), {applied, TablesAmong(*names)});
  if (checked) return {};
  // The checkpoint is removed, and its files came from the database.
  return Error(checked.error().code(),
               boost::replace_all_copy(checked.error().detail(), checkpoint, database.path()));
}

}  // namespace decree::store
