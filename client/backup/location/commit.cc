#include "client/backup/location/commit.h"

#include "client/backup/location/owner.h"
#include "kv/base/bug.h"
#include "kv/base/time_text.h"

namespace decree::bulk {
namespace {

Error NotKept(const Repository& repository, const Error& cause) {
  return {Errc::kIo, repository.name() + " has not kept what was written: " + cause.detail()};
}

Status CheckDuration(const Repository& repository, std::uint64_t started_ms) {
  const Result<std::uint64_t> now_ms = repository.CheckClocks();
  if (!now_ms) return now_ms.error();
  const std::chrono::milliseconds took = Elapsed(started_ms, *now_ms);
  if (took >= -kMaxClockSkew && took <= kMaxBackupDuration) return {};
  if (DECREE_BUG(BACKUP_COMMITS_LATE)) return {};
  return Error(Errc::kDeadlineExceeded,
               "the backup took more than 12 hours, or a clock was changed: it began at " +
                   FormatRfc3339(started_ms) + ", and it is " + FormatRfc3339(*now_ms) + " now");
}

// Pruning relies on listings that show every completed write.
Status CheckStored(const Repository& repository, const BackupIndex& index) {
  const std::string name = index.id.Name();
  const auto listed = repository.store().List(name);
  if (!listed) return listed.error();
  if (listed->empty()) return NotKept(repository, {Errc::kNotFound, name + " is not listed"});
  const Result<BackupIndex> read = repository.ReadIndex({index.id, listed->front().bytes});
  if (read) return {};
  return IsLossOfObject(read.error()) ? NotKept(repository, read.error()) : read.error();
}

}  // namespace

Result<std::string> PrepareCommit(const Repository& repository, const BackupIndex& index) {
  std::string object = EncodeIndex(index, repository.options().cipher);
  if (object.size() > kMaxIndexBytes) {
    return Error(Errc::kTooLarge, "the backup's index has " + std::to_string(object.size()) +
                                      " bytes, and the limit is 64 MiB");
  }
  // A backup that could not be restored must not count as one.
  const auto readable = DecodeIndex(index.id, object, repository.options().cipher);
  if (!readable) return readable.error();
  if (const Status owns = CheckOwner(repository, index.id); !owns) return owns.error();
  const Result<PackListing> packs = repository.ListPacks();
  if (!packs) return packs.error();
  const Status in_time = CheckDuration(repository, index.upload_started_ms);
  if (!in_time) return in_time.error();
  if (const Status all = CheckPacks(index, *packs); !all && !DECREE_BUG(BACKUP_TRUSTS_STORE)) {
    return NotKept(repository, all.error());
  }
  return object;
}

// The process may have been suspended between the checks and the write.
Status ConfirmCommit(const Repository& repository, const BackupIndex& index) {
  if (Status in_time = CheckDuration(repository, index.upload_started_ms); !in_time) return in_time;
  if (Status stored = CheckStored(repository, index); !stored) return stored;
  return CheckOwner(repository, index.id);
}

}  // namespace decree::bulk
