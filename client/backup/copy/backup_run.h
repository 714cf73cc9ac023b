// Copies every shard of a live cluster into a backup, several at a time.
//
// The shards are those of one cut (backup_cut.h). If a node that serves one of them dies, all
// shards are copied from a new cut. If a cut needs a fence and the backup has no right to set one,
// each shard is frozen when its turn comes, and only a shard that fails is begun again.
// In both cases, files that were read are not read again.
//
// A partial backup cannot pause transactions, because some shards have no quorum. It takes each
// shard from where it can.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <vector>

#include "client/backup/copy/backup.h"
#include "client/backup/copy/backup_fence.h"
#include "client/backup/copy/frozen_files.h"
#include "client/backup/copy/shard_survey.h"
#include "decree/backup.h"

namespace decree::bulk {

class BackupRun {
 public:
  BackupRun(const CopyRequest& request, client::NodeCaller& calls, const Client& db,
            BackupSink& sink, const ShardRanges& ranges);

  // The first error ends it; kCancelled: interrupted.
  // With a map from FetchReachableMap, shards without a quorum are no error.
  Result<CopyReport> Run(const ShardMap* reachable);
  // After Run has failed: whether a shard has split meanwhile, so that a new run may succeed.
  bool HasSplit();

 private:
  struct Outcome {
    Status status;
    bool source_failed = false;  // not our own disk: another try may succeed
  };

  Status CopyAll();
  Status CopyWhatIsLeft(const ShardMap& reachable);
  Status CopySurvivor(const ShardSurvey& survey, std::uint32_t shard);
  Status CopyStale(const ShardMap& map, std::uint32_t shard);
  Outcome CopyNewestReplica(std::uint32_t shard, ShardAtDepth source, std::deque<NodeId> nodes);
  Result<FenceSupport> ProbeFences();
  Status CopyCuts(bool from_snapshot);
  Status AvoidDamagedReplicas();
  Status CopyShards(const std::function<Status(std::uint32_t)>& copy);
  Status FreezeAndCopy(std::uint32_t shard);
  // With `part`, the files are from before a split, and only that range of them counts.
  Outcome Copy(std::uint32_t shard, FrozenFiles& frozen,
               const std::optional<ShardRange>& part = {});
  Status CheckNotSplit(std::uint32_t shard);
  bool stopping() const;

  const CopyRequest& request_;
  const Client& db_;
  client::NodeCaller& calls_;
  ClientBackend& backend_;
  BackupSink& sink_;
  const std::vector<ShardAtDepth> ids_;  // by the shard's number in the backup
  const std::uint32_t roots_;
  const std::uint32_t shards_;
  std::vector<SourceChoice> sources_;  // by shard
  std::mutex report_mutex_;  // while shards are being copied
  CopyReport report_;
  std::atomic<std::uint32_t> done_{0};
  std::atomic<std::uint64_t> bytes_read_{0};
  std::atomic<bool> failed_{false};  // a shard has failed, so the others stop
};

}  // namespace decree::bulk
