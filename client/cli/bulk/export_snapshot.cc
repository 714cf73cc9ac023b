#include "client/cli/bulk/export_snapshot.h"

#include <cstdio>
#include <fstream>
#include <iomanip>
#include <utility>

#include "client/bulk/start_operation.h"
#include "client/src/call.h"
#include "client/src/snapshot_backend.h"
#include "kv/routing/read_snapshots.h"

namespace decree::cli {

ExportSnapshot::ExportSnapshot(const Client& db, std::shared_ptr<const ReadSnapshotId> id,
                               std::string id_file)
    : id_(std::move(id)),
      id_file_(std::move(id_file)),
      reader_(client::MakeSnapshotBackend(detail::BackendOf(db), id_, nullptr), kDefaultTimeout) {
  renewal_.emplace(kDefaultSnapshotTtl / 4, [this] {
    [[maybe_unused]] const auto any_read = reader_.Get(id_->prefix.empty() ? "0" : id_->prefix);
  });
}

Result<std::unique_ptr<ExportSnapshot>> ExportSnapshot::Take(const Client& db,
                                                             const std::string& prefix,
                                                             const std::string& id_file) {
  const OperationResult taken =
      bulk::StartOperation(db, TakeSnapshotOperation({.prefix = prefix}, kDefaultTakeTimeout))
          .get();
  if (taken.code != Errc::kOk) return detail::ToError(taken);
  auto snapshot = std::make_unique<ExportSnapshot>(db, taken.snapshot, id_file);
  if (id_file.empty() || std::ofstream(id_file) << taken.snapshot->ToText() << '\n' << std::flush) {
    return snapshot;
  }
  snapshot->Release();
  return Error(Errc::kIo, "cannot write to " + id_file);
}

Result<std::unique_ptr<ExportSnapshot>> ExportSnapshot::Resume(const Client& db,
                                                               const std::string& id_file) {
  std::string text;
  constexpr int kMaxIdBytes = 4 << 20;
  std::ifstream(id_file) >> std::setw(kMaxIdBytes) >> text;
  Result<ReadSnapshotId> id = ReadSnapshotId::Parse(text);
  if (!id) return Error(Errc::kSnapshotExpired, id_file + " does not name the earlier snapshot");
  return std::make_unique<ExportSnapshot>(
      db, std::make_shared<const ReadSnapshotId>(*std::move(id)), id_file);
}

void ExportSnapshot::Release() {
  renewal_.reset();
  bulk::StartOperation(reader_, ReleaseSnapshotOperation(id_)).wait();
  if (!id_file_.empty()) std::remove(id_file_.c_str());
}

}  // namespace decree::cli
