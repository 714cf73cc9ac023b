#include "kv/engine/rocksdb/rocks_status.h"

#include <cerrno>
#include <string_view>
#include <system_error>

#include "kv/base/check.h"
#include "kv/fs/background_pool.h"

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

bool Mentions(const rocksdb::Status& status, std::string_view text) {
  return status.getState() != nullptr && std::string_view(status.getState()).contains(text);
}

// An opening tries a file twice. If only the first attempt fails, RocksDB drops the error and
// blames direct I/O, which Decree does not use.
bool FailedOnlyOnce(const rocksdb::Status& status) {
  return status.IsInvalidArgument() && Mentions(status, "Direct I/O is not supported");
}

// 0 if it has none of kClassifiedErrnos.
int ErrnoOf(const rocksdb::Status& status) {
  for (const int number : kClassifiedErrnos) {
    if (Mentions(status, ": " + std::generic_category().message(number))) return number;
  }
  return status.IsNoSpace() ? ENOSPC : 0;
}

// RocksDB does not mark every ENOENT as such. A file that cannot be created is another fault.
// It looks for a missing table under LevelDB's suffix too, and may report only that name.
bool LacksAFile(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  const auto has = [&text](std::string_view part) { return text.contains(part); };
  return has(std::generic_category().message(ENOENT)) && !has("appending") &&
         (has(".sst") || has(".ldb") || has(".blob") || has("MANIFEST-"));
}

}  // namespace

ErrorClass ClassifyStatus(FileCall call, const rocksdb::Status& status) {
  DECREE_CHECK(!status.ok());
  return Mentions(status, kFailedSyncText) ? ErrorClass::kFailure
                                           : ClassifyErrno(call, ErrnoOf(status));
}

bool IsTransient(const rocksdb::Status& status) {
  if (status.ok()) return false;
  return ClassifyStatus(FileCall::kOrdinary, status) == ErrorClass::kTransient ||
         FailedOnlyOnce(status);
}

bool IsFailedTableRead(const rocksdb::Status& status) {
  return Mentions(status, std::string(kFailedTableReadText) + " ");
}

bool IsTableWithoutSpace(const rocksdb::Status& status) {
  return Mentions(status, kTableWithoutSpaceText);
}

rocksdb::IOStatus RetryableIfTransient(rocksdb::IOStatus status) {
  if (IsTransient(status)) status.SetRetryable(true);
  return status;
}

Error RocksError(const rocksdb::Status& status, const std::string& path) {
  const std::string detail = path + ": " + TextOf(status);
  if (IsTransient(status) || IsTableWithoutSpace(status)) return {Errc::kBusy, detail};
  if (status.IsNoSpace()) return {Errc::kNoSpace, detail};
  if (IsFailedTableRead(status)) return {Errc::kIo, detail};
  if (status.IsIOError() && !LacksAFile(status)) return {Errc::kIo, detail};
  if (status.IsShutdownInProgress() || status.IsAborted()) return {Errc::kCancelled, detail};
  return {Errc::kCorruption, detail};
}

void ReportIfUnreadable(RowsUse& use, const rocksdb::Status& status, const std::string& path) {
  const bool unread = IsFailedTableRead(status);
  if (!unread && !status.IsCorruption() && !status.IsPathNotFound()) return;
  const Error error = RocksError(status, path);
  if (unread || error == Errc::kCorruption) use.OnReadError(error);
}

Status ToStatus(const rocksdb::Status& status, const std::string& path) {
  if (status.ok()) return {};
  return RocksError(status, path);
}

Status ToWriteStatus(const rocksdb::Status& status, const std::string& path) {
  if (!IsFailedTableRead(status)) return ToStatus(status, path);
  return Error(Errc::kBusy, RocksError(status, path).detail());
}

}  // namespace decree::store
