// Each shard from wherever it can still be read, for a partial backup. A shard is frozen when its
// turn comes, so the backup may hold a part of a transaction. The sink must know slots.
#pragma once

#include <cstdint>
#include <deque>
#include <mutex>
#include <set>
#include <utility>

#include "client/backup/copy/cut.h"

namespace decree::bulk {

class SurvivorCut final : public Cut {
 public:
  // `leaderless` holds the numbers of the shards that are known to have no leader.
  SurvivorCut(client::NodeCaller& calls, CopyState& state, std::set<std::uint32_t> leaderless)
      : calls_(calls), state_(state), leaderless_(std::move(leaderless)) {}

  CopyResult<> Open() override { return {}; }
  CopyResult<> Provide(std::uint32_t shard, const CopyFiles& copy) override;
  CopyResult<CopyReport> Finish() override;

 private:
  CopyResult<> ProvideCurrent(std::uint32_t shard, const CopyFiles& copy);
  CopyResult<> ProvideStale(std::uint32_t shard, const CopyFiles& copy);
  CopyResult<> ProvideNewestReplica(std::uint32_t shard, ShardAtDepth source,
                                    std::deque<NodeId> nodes, const CopyFiles& copy);

  client::NodeCaller& calls_;
  CopyState& state_;
  const std::set<std::uint32_t> leaderless_;
  std::mutex mutex_;  // guards report_
  CopyReport report_;
};

}  // namespace decree::bulk
