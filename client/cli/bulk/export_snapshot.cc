#include "client/cli/bulk/export_snapshot.h"

#include <cstdio>
#include <fstream>
#include <iomanip>
#include <utility>

#include "client/bulk/start_operation.h"
#include "client/cli/bulk/file_access.h"
#include "client/cli/output.h"
#include "client/src/call.h"
#include "client/src/snapshot_backend.h"
#include "kv/api/shard_map.h"
#include "kv/routing/read_snapshots.h"

namespace decree::cli {
namespace {

// An ID does not tell the snapshot's TTL. A node keeps any snapshot for longer than this.
constexpr std::chrono::milliseconds kBorrowedRenewalInterval{200};

}  // namespace

ExportSnapshot::ExportSnapshot(const Client& db, std::shared_ptr<const ReadSnapshotId> id,
                               std::optional<std::string> id_file)
    : id_(std::move(id)),
      id_file_(std::move(id_file)),
      reader_(client::MakeSnapshotBackend(detail::BackendOf(db), id_, nullptr), kDefaultTimeout) {
  renewal_.emplace(id_file_ ? kDefaultSnapshotTtl / 4 : kBorrowedRenewalInterval, [this] {
    [[maybe_unused]] const Status left_to_the_next_page = Renew(kDefaultTimeout);
  });
}

// Any read renews a snapshot. Unlike a get, a scan does not make imports yield.
Status ExportSnapshot::Renew(std::chrono::milliseconds timeout) const {
  KeyRange range{.prefix = id_->prefix,
                 .limit = 1,
                 .keys_only = true,
                 .shard = ShardOf(id_->prefix, id_->ranges.roots())};
  const OperationResult read =
      bulk::StartOperation(reader_, ToOperation(std::move(range), timeout)).get();
  return read.code == Errc::kOk ? Status() : detail::ToError(read);
}

Result<std::unique_ptr<ExportSnapshot>> ExportSnapshot::Take(const Client& db,
                                                             const std::string& prefix,
                                                             const std::string& id_file,
                                                             std::chrono::milliseconds timeout) {
  const OperationResult taken =
      bulk::StartOperation(db, TakeSnapshotOperation({.prefix = prefix, .narrow = {true}}, timeout))
          .get();
  if (taken.code != Errc::kOk) return detail::ToError(taken);
  auto snapshot = std::make_unique<ExportSnapshot>(db, taken.snapshot, id_file);
  if (id_file.empty()) return snapshot;
  if (Descriptor(CreateNewFile(id_file)).valid() && std::ofstream(id_file)
                                                        << taken.snapshot->ToText() << '\n'
                                                        << std::flush) {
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

Result<std::unique_ptr<ExportSnapshot>> ExportSnapshot::Borrow(const Client& db,
                                                               const std::string& id,
                                                               const std::string& prefix,
                                                               std::chrono::milliseconds timeout) {
  Result<ReadSnapshotId> parsed = ReadSnapshotId::Parse(id);
  if (!parsed) {
    return Error(Errc::kInvalidArgument, "--snapshot-id '" + Excerpt(id) +
                                             "' is not the ID of a snapshot; `decree snapshot "
                                             "list` shows the IDs");
  }
  if (!prefix.empty() && !prefix.starts_with(parsed->prefix)) {
    return Error(Errc::kInvalidArgument, "--prefix '" + Excerpt(prefix) +
                                             "' must begin with the prefix of the snapshot, '" +
                                             Excerpt(parsed->prefix) + "'");
  }
  auto snapshot = std::make_unique<ExportSnapshot>(
      db, std::make_shared<const ReadSnapshotId>(*std::move(parsed)), std::nullopt);
  if (const Status alive = snapshot->Renew(timeout); !alive) return alive.error();
  return snapshot;
}

void ExportSnapshot::Release() {
  renewal_.reset();
  if (!id_file_) return;
  bulk::StartOperation(reader_, ReleaseSnapshotOperation(id_)).wait();
  if (!id_file_->empty()) std::remove(id_file_->c_str());
}

}  // namespace decree::cli
