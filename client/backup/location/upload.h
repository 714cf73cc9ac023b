// Writes one backup to a location. It stores only what the newest backup and the failed attempts
// since then lack, and reads no rows. Storing the index commits the backup.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "client/backup/location/owner.h"
#include "client/backup/location/pack_writer.h"
#include "client/backup/location/repository.h"
#include "decree/backup.h"

namespace decree::bulk {

struct UploadOptions {
  std::uint64_t cluster = 0;
  bool full = false;       // build on no earlier backup
  bool take_over = false;  // another cluster may own the location
  // These are as in LocationBackupRequest.
  StoreMetadata store = {};
  std::chrono::milliseconds reread_limit = std::chrono::milliseconds::max();
};

struct CutTimes {
  std::uint64_t begun_ms = 0;  // as in BackupIndex
  std::uint64_t ended_ms = 0;  // the backup's time
  bool one_instant = false;
};

class Upload {
 public:
  // Claims the location if need be, and rereads packs. The errors are those of Acquire.
  static Result<std::unique_ptr<Upload>> Begin(const Repository& repository,
                                               const UploadOptions& options);
  // Use Begin.
  Upload(const Repository& repository, UploadOptions options, std::uint64_t started_ms,
         const OwnedLocation& owned);

  const std::optional<BackupId>& base() const { return base_; }
  // The damage of the newest backup. Its damaged files are stored again.
  const Status& base_status() const { return base_status_; }
  std::uint32_t NodeOfBase(std::uint32_t shard_id) const;  // 0: none
  std::uint64_t bytes_uploaded() const { return packs_.bytes_uploaded() + index_bytes_; }

  // Thread-safe. A file that an earlier call has stored is not read again. kCorruption: the source
  // sent damaged bytes.
  Result<IndexShard> CopyShard(BackupRange range, const BackupSource& source);
  // Once, with a result of CopyShard for each shard.
  Result<BackupIndex> Commit(const CutTimes& cut, std::vector<IndexShard> shards);

 private:
  using Content = std::pair<std::uint64_t, std::uint64_t>;  // a file's size and checksum

  Status FindReusable(const BackupListing& listing);
  Result<std::optional<BackupIndex>> ChooseBase(const BackupListing& listing);
  Status BuildOn(const BackupIndex& base, PackListing& packs);
  bool Reuse(IndexFile& file);
  Result<IndexFile> CopyFile(const BackupFile& file, const BackupSource& source,
                             std::string& piece);
  Result<std::string> Prepare(const BackupIndex& index);
  void Withdraw(const Error& cause);

  const Repository& repository_;
  UploadOptions options_;
  const std::uint64_t started_ms_;  // by the store's clock
  const UploadId id_;
  const std::uint64_t min_order_ms_;
  std::uint64_t reread_ms_;
  std::optional<BackupId> base_;
  Status base_status_;
  std::map<std::uint32_t, std::uint32_t> base_nodes_;  // by shard id
  PackWriter packs_;
  std::uint64_t index_bytes_ = 0;
  std::mutex mutex_;
  std::map<Content, std::vector<Extent>> stored_;
};

}  // namespace decree::bulk
