// The read snapshot of `export --snapshot`. It outlives an export that is interrupted, so that
// --resume can go on in the same instant.
#pragma once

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
                                                      const std::string& id_file);
  // kSnapshotExpired: the file names no snapshot.
  static Result<std::unique_ptr<ExportSnapshot>> Resume(const Client& db,
                                                        const std::string& id_file);
  ExportSnapshot(const Client& db, std::shared_ptr<const ReadSnapshotId> id, std::string id_file);

  Client& reader() { return reader_; }
  void Release();  // also removes the file

 private:
  const std::shared_ptr<const ReadSnapshotId> id_;
  const std::string id_file_;
  Client reader_;
  std::optional<bulk::PeriodicJob> renewal_;  // the output may block for longer than the TTL
};

}  // namespace decree::cli
