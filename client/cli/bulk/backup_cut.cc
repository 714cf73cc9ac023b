#include "client/cli/bulk/backup_cut.h"

#include <utility>

#include "client/cli/bulk/backup_fence.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

constexpr std::uint32_t kCutThreads = 32;
constexpr std::uint32_t kFlushThreads = 4;  // outside a fence, a node lends only a few shards
constexpr std::chrono::milliseconds kCutMapTimeout{2000};
constexpr std::chrono::seconds kFencedOpenTimeout{3};
constexpr std::chrono::milliseconds kKeepAliveInterval{15'000};  // a node waits for 60 s

}  // namespace

BackupCut::BackupCut(client::NodeCalls& calls, std::vector<SourceChoice>& sources)
    : calls_(calls), sources_(sources), frozen_(sources.size()) {
  // Files that are lost are noticed when they are read.
  keep_alive_.emplace(kKeepAliveInterval, [this] {
    [[maybe_unused]] const Status kept =
        ForEachShard(shards(), kCutThreads, [this](std::uint32_t s) { return KeepAlive(s); });
  });
}

BackupCut::~BackupCut() {
  keep_alive_.reset();
  [[maybe_unused]] const Status closed =
      ForEachShard(shards(), kCutThreads, [this](std::uint32_t shard) {
        Release(shard);
        return Status();
      });
}

// The first pass pauses nothing. It flushes the shards, which is the slow part of freezing them,
// and finds replicas that respond.
Status BackupCut::Freeze(ClientBackend& backend, std::chrono::milliseconds fence_duration) {
  if (Status flushed = OpenAll(false); !flushed) return flushed;
  const auto began = std::chrono::steady_clock::now();
  Status frozen = FreezeBehindFence(backend, fence_duration);
  paused_ = std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
  return frozen;
}

// Opening reads the leader's slot, so each shard is frozen after all intents were resolved.
Status BackupCut::FreezeBehindFence(ClientBackend& backend,
                                    std::chrono::milliseconds fence_duration) {
  BackupFence fence(backend, shards(), fence_duration);
  if (Status drained = fence.SetAndDrain(); !drained) return drained;
  if (Status opened = OpenAll(true); !opened) return opened;
  return fence.Verify();
}

Status BackupCut::OpenAll(bool keep) {
  const auto map = calls_.FetchMap(kCutMapTimeout);
  if (!map) return map.error();
  const auto open = [&](std::uint32_t shard) -> Status {
    if (Interrupted()) return GivenUp();
    auto files = FrozenFiles::Open(calls_, **map, ShardId{shard}, sources_[shard]);
    // The shard may have moved, or be electing a leader. Transactions must not wait long for it.
    if (!files) {
      files = FrozenFiles::OpenWithin(calls_, ShardId{shard}, sources_[shard],
                                      keep ? kFencedOpenTimeout : kShardOpenTimeout);
    }
    if (!files) return files.error();
    sources_[shard].wanted = (*files)->node();
    if (keep) Exchange(shard, std::move(*files));
    return {};
  };
  return ForEachShard(shards(), keep ? kCutThreads : kFlushThreads, open);
}

Status BackupCut::KeepAlive(std::uint32_t shard) {
  if (const std::shared_ptr<FrozenFiles> files = Files(shard)) files->KeepAlive();
  return Interrupted() ? Status(GivenUp()) : Status();
}

std::shared_ptr<FrozenFiles> BackupCut::Files(std::uint32_t shard) {
  const std::lock_guard lock(mutex_);
  return frozen_[shard];
}

std::shared_ptr<FrozenFiles> BackupCut::Exchange(std::uint32_t shard,
                                                 std::shared_ptr<FrozenFiles> files) {
  const std::lock_guard lock(mutex_);
  return std::exchange(frozen_[shard], std::move(files));
}

}  // namespace decree::cli
