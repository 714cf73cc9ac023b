#include "client/backup/location/location_backup.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "client/backup/location/reread.h"
#include "client/backup/location/upload.h"
#include "client/bulk/cluster_time.h"

namespace decree::bulk {
namespace {

// The upload outlives a split, so that the next run reads only new files.
class UploadSink final : public BackupSink {
 public:
  UploadSink(Upload& upload, ClusterId cluster) : upload_(upload), cluster_(cluster) {}

  Status Begin(ClusterId cluster, const std::vector<BackupRange>& ranges) override {
    if (cluster != cluster_) return Error(Errc::kWrongCluster, "the nodes are of two clusters");
    ranges_ = ranges;
    shards_.assign(ranges.size(), {});
    return {};
  }
  NodeId NodeOfBase(std::uint32_t shard) const override {
    return NodeId{upload_.NodeOfBase(ranges_.at(shard).id)};
  }
  Status CopyShard(std::uint32_t shard, const BackupSource& source) override {
    Result<IndexShard> copied = upload_.CopyShard(ranges_.at(shard), source);
    if (!copied) return copied.error();
    shards_[shard] = *std::move(copied);  // no two threads have the same shard
    return {};
  }
  bool reads_rows() const override { return false; }
  std::uint64_t SlotOf(std::uint32_t /*shard*/) const override { return 0; }

  std::vector<IndexShard> TakeShards() { return std::move(shards_); }

 private:
  Upload& upload_;
  const ClusterId cluster_;
  std::vector<BackupRange> ranges_;
  std::vector<IndexShard> shards_;
};

Result<LocationBackupReport> CopyAndCommit(Upload& upload, ClusterId cluster,
                                           const LocationBackupRequest& request,
                                           client::NodeCaller& calls, Client& db) {
  const ClusterTime clock = ClusterTime::Ask(db, request.timeout);
  const std::uint64_t begun_ms = clock.NowMs();
  UploadSink sink(upload, cluster);
  Result<CopyReport> copied =
      CopyCluster({false, request.timeout, request.progress}, sink, calls, db);
  if (!copied) return copied.error();
  if (const Status allowed = request.before_commit(); !allowed) return allowed.error();
  const std::uint64_t ended_ms = std::max(begun_ms, clock.FromWallMs(copied->frozen_ms));
  Result<BackupIndex> index =
      upload.Commit({begun_ms, ended_ms, copied->one_instant}, sink.TakeShards());
  if (!index) return index.error();
  return LocationBackupReport{*std::move(copied), *std::move(index), upload.base(),
                              upload.base_status(), upload.bytes_uploaded()};
}

}  // namespace

Result<LocationBackupReport> BackUpToLocation(const Repository& repository,
                                              const LocationBackupRequest& request,
                                              client::NodeCaller& calls, Client& db) {
  const auto map = calls.FetchMap(request.timeout);
  if (!map) return map.error();
  const ClusterId cluster = (*map)->cluster;
  const auto upload = Upload::Begin(repository, {cluster.value, request.full, request.take_over,
                                                 request.store, request.reread_limit});
  if (!upload) return upload.error();
  Result<LocationBackupReport> report = CopyAndCommit(**upload, cluster, request, calls, db);
  request.on_uploaded((*upload)->bytes_uploaded());
  if (report && !report->base_status) {
    // The backup is committed, so an error here must not fail it. The next prune names them too.
    if (auto lost = FindLostBackups(repository)) report->lost = *std::move(lost);
  }
  return report;
}

}  // namespace decree::bulk
