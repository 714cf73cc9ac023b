// The read snapshot of an export. It outlives an export that is interrupted, so that --resume can
// go on in the same instant.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "client/bulk/backup_threads.h"
#include "decree/client.h"
#include "kv/api/read_snapshot.h"

namespace decree::cli {

class ExportSnapshot {
 public:
  // `id_file` is where the ID is kept for --resume; empty: nowhere. `db` must outlive the result.
  static Result<std::unique_ptr<ExportSnapshot>> Take(const Client& db, const std::string& prefix,
                                                      const std::string& id_file,
                                                      std::chrono::milliseconds timeout);
  // kSnapshotExpired: the file names no snapshot.
  static Result<std::unique_ptr<ExportSnapshot>> Resume(const Client& db,
                                                        const std::string& id_file);
  // A snapshot that somebody else has taken. Fails if it has ended, or lacks keys of `prefix`. An
  // empty `prefix` stands for that of the snapshot.
  static Result<std::unique_ptr<ExportSnapshot>> Borrow(const Client& db, const std::string& id,
                                                        const std::string& prefix,
                                                        std::chrono::milliseconds timeout);
  // Without an `id_file`, the snapshot is borrowed.
  ExportSnapshot(const Client& db, std::shared_ptr<const ReadSnapshotId> id,
                 std::optional<std::string> id_file);

  Client& reader() { return reader_; }
  const std::string& prefix() const { return id_->prefix; }
  void Release();  // also removes the file; a borrowed snapshot is only no longer renewed

 private:
  Status Renew(std::chrono::milliseconds timeout) const;

  const std::shared_ptr<const ReadSnapshotId> id_;
  const std::optional<std::string> id_file_;
  Client reader_;
  std::optional<bulk::PeriodicJob> renewal_;  // the output may block for longer than the TTL
};

}  // namespace decree::cli
