// A cut: every shard frozen while no transaction is under way, so that together they hold each
// transaction whole or not at all. The shards stay frozen until they are released or the cut ends.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "client/backup/copy/frozen_files.h"
#include "client/bulk/backup_threads.h"
#include "client/src/remote_backend.h"

namespace decree::bulk {

class BackupCut {
 public:
  // `sources` has an entry for each shard, and all share `failed`. Freeze sets each `wanted` to the
  // node that it used. `two_steps`: the fence need not wait for checkpoints.
  BackupCut(client::NodeCaller& calls, const std::vector<ShardAtDepth>& shards,
            std::vector<SourceChoice>& sources, bool two_steps);
  ~BackupCut();

  // Call once. After an error, a new cut may succeed.
  Status Freeze(ClientBackend& backend, std::chrono::milliseconds fence_duration);
  // The same from a read snapshot, so that all shards are of one instant.
  Status FreezeOneInstant(const Client& db);
  bool pinned() const { return pinned_; }                       // it got that snapshot
  std::chrono::milliseconds paused() const { return paused_; }  // the fence's time, or the pause
  std::uint64_t frozen_ms() const { return frozen_ms_; }        // the cut holds no later write
  // From any thread. Null unless the shard is frozen.
  std::shared_ptr<FrozenFiles> Files(std::uint32_t shard);
  void Release(std::uint32_t shard) { Exchange(shard, nullptr); }

 private:
  std::uint32_t shards() const { return static_cast<std::uint32_t>(sources_.size()); }
  Status OpenAll(bool keep);
  void ProbeSources();
  Result<std::shared_ptr<const ReadSnapshotId>> TakeSnapshot(const Client& db);
  Status CheckAnyUndamaged();
  Status OpenCuts();
  Status FreezeBehindFence(ClientBackend& backend, std::chrono::milliseconds fence_duration);
  Status KeepAlive(std::uint32_t shard);
  std::shared_ptr<FrozenFiles> Exchange(std::uint32_t shard, std::shared_ptr<FrozenFiles> files);

  client::NodeCaller& calls_;
  const std::vector<ShardAtDepth>& shards_;
  std::vector<SourceChoice>& sources_;
  const bool two_steps_;
  std::chrono::milliseconds paused_{0};
  bool pinned_ = false;
  std::uint64_t frozen_ms_ = 0;  // by this machine's clock
  std::mutex mutex_;
  std::vector<std::shared_ptr<FrozenFiles>> frozen_;
  std::optional<PeriodicJob> keep_alive_;
};

}  // namespace decree::bulk
