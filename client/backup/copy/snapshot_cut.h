// Every shard as of one instant, from a read snapshot (docs/internals/read-snapshots.md). A shard's
// files stay frozen until they are copied or the cut ends.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "client/backup/copy/cut.h"
#include "client/bulk/backup_threads.h"
#include "kv/api/read_snapshot.h"

namespace decree::bulk {

class SnapshotCut final : public Cut {
 public:
  SnapshotCut(client::NodeCaller& calls, const Client& db, CopyState& state);
  ~SnapshotCut() override;

  CopyResult<> Open() override;
  CopyResult<> Provide(std::uint32_t shard, const CopyFiles& copy) override;
  CopyResult<CopyReport> Finish() override;

 private:
  Status AvoidDamagedReplicas();
  CopyResult<std::shared_ptr<const ReadSnapshotId>> TakeSnapshot();
  Status CheckAnyUndamaged();
  Status ClaimCuts(const ReadSnapshotId& snapshot);
  CopyResult<> MakeCheckpoints();
  void KeepAlive();
  std::shared_ptr<FrozenFiles> Files(std::uint32_t shard);  // null unless the shard is frozen
  std::shared_ptr<FrozenFiles> Exchange(std::uint32_t shard, std::shared_ptr<FrozenFiles> files);

  client::NodeCaller& calls_;
  const Client& db_;
  CopyState& state_;
  std::uint64_t frozen_ms_ = 0;  // by this machine's clock
  std::mutex mutex_;             // guards the elements of frozen_
  std::vector<std::shared_ptr<FrozenFiles>> frozen_;
  std::optional<PeriodicJob> keep_alive_;
};

}  // namespace decree::bulk
