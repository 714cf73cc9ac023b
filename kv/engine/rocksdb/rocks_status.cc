#include "kv/engine/rocksdb/rocks_status.h"

#include <cerrno>
#include <string_view>
#include <system_error>

#include "kv/engine/rocksdb/rocks_files.h"
#include "kv/engine/rocksdb/rocks_reserve_files.h"

namespace decree::store {
namespace {

// Without the two checksums of a damaged block: they are of no use, and depend on random ids that
// RocksDB puts into its files.
std::string TextOf(const rocksdb::Status& status) {
  std::string text = status.ToString();
  text = text.substr(0, text.find(", expecting"));  // those of a whole file
  const std::size_t checksums = text.find(": stored = ");
  if (checksums == std::string::npos) return text;
  return text.erase(checksums, text.find(" in ", checksums) - checksums);
}

// RocksDB does not mark every ENOENT as such. A file that cannot be created is another fault.
bool LacksAFile(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  const auto has = [&text](std::string_view part) { return text.find(part) != std::string::npos; };
  return has(std::generic_category().message(ENOENT)) && !has("appending") &&
         (has(".sst") || has(".blob") || has("MANIFEST-"));
}

}  // namespace

Error RocksError(const rocksdb::Status& status, const std::string& path) {
  const std::string detail = path + ": " + TextOf(status);
  if (IsTooManyFiles(status) || IsTableWithoutSpace(status)) return {Errc::kBusy, detail};
  if (status.IsNoSpace()) return {Errc::kNoSpace, detail};
  if (status.IsIOError() && !LacksAFile(status)) return {Errc::kIo, detail};
  if (status.IsShutdownInProgress() || status.IsAborted()) return {Errc::kCancelled, detail};
  return {Errc::kCorruption, detail};
}

Status ToStatus(const rocksdb::Status& status, const std::string& path) {
  if (status.ok()) return {};
  return RocksError(status, path);
}

}  // namespace decree::store
