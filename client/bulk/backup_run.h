// Copies every shard of a live cluster into a backup, several at a time.
//
// With transactions, the shards are those of one cut (backup_cut.h). If a node that serves one of
// them dies, all shards are copied from a new cut. Without transactions, or without the right to
// pause them, each shard is frozen when its turn comes, and only a shard that fails is begun again.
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
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/bulk/backup.h"
#include "client/bulk/backup_fence.h"
#include "client/bulk/frozen_files.h"
#include "client/bulk/shard_survey.h"
#include "decree/backup.h"
#include "kv/base/format_level.h"

namespace decree::bulk {

class BackupRun {
 public:
  BackupRun(const BackupRequest& request, client::NodeCaller& calls, const Client& db,
            BackupWriter& writer, const ShardRanges& ranges);

  // The first error ends it; kCancelled: interrupted.
  // With a map from FetchReachableMap, shards without a quorum are no error.
  Status Run(const ShardMap* reachable);
  // After Run has failed: whether a shard has split meanwhile, so that a new run may succeed.
  bool HasSplit();

  const ShardGaps& gaps() const { return gaps_; }
  const std::map<std::uint32_t, std::string>& refusals() const { return refusals_; }  // by id
  DamagedShards damaged() const { return sources_.front().failed->damaged(); }
  std::uint64_t bytes_read() const { return bytes_read_; }  // from nodes
  // False: the backup may hold a part of a transaction.
  bool whole_transactions() const { return whole_transactions_; }
  bool one_instant() const { return one_instant_; }  // all shards are of the same
  bool instant_missed() const { return instant_missed_; }  // although the cluster can give one
  std::chrono::milliseconds paused() const { return paused_; }  // transactions, in total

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
  std::optional<FormatLevel> ReadFormatLevel();
  bool HasReadSnapshots();
  Status CopyCuts(bool from_snapshot);
  Status CopyShards(const std::function<Status(std::uint32_t)>& copy);
  Status FreezeAndCopy(std::uint32_t shard);
  // With `part`, the files are from before a split, and only that range of them counts.
  Outcome Copy(std::uint32_t shard, FrozenFiles& frozen,
               const std::optional<ShardRange>& part = {});
  bool stopping() const;

  const BackupRequest& request_;
  const Client& db_;
  client::NodeCaller& calls_;
  ClientBackend& backend_;
  BackupWriter& writer_;
  const std::vector<ShardAtDepth> ids_;  // by the shard's number in the backup
  const std::uint32_t roots_;
  const std::uint32_t shards_;
  std::vector<SourceChoice> sources_;  // by shard
  bool whole_transactions_ = true;
  bool one_instant_ = false;
  bool instant_missed_ = false;
  std::mutex gaps_mutex_;
  ShardGaps gaps_;
  std::map<std::uint32_t, std::string> refusals_;  // of missing shards whose nodes do respond
  std::chrono::milliseconds paused_{0};
  std::atomic<std::uint32_t> done_{0};
  std::atomic<std::uint64_t> bytes_read_{0};
  std::atomic<bool> failed_{false};  // a shard has failed, so the others stop
};

}  // namespace decree::bulk
