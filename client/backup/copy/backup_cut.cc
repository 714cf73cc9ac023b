#include "client/backup/copy/backup_cut.h"

#include <atomic>
#include <thread>
#include <utility>

#include "client/backup/copy/backup_fence.h"
#include "client/bulk/cluster_time.h"
#include "client/bulk/progress.h"
#include "client/bulk/start_operation.h"
#include "kv/routing/read_snapshots.h"

namespace decree::bulk {
namespace {

constexpr std::uint32_t kCutThreads = 32;
constexpr std::uint32_t kFlushThreads = 4;  // outside a fence, a node lends only a few shards
constexpr std::chrono::milliseconds kCutMapTimeout{2000};
constexpr std::chrono::seconds kFencedOpenTimeout{3};
constexpr std::chrono::seconds kTakeTimeout{5};
constexpr std::chrono::milliseconds kTakePause{20};
constexpr std::chrono::milliseconds kKeepAliveInterval{15'000};  // a node waits for 60 s

}  // namespace

BackupCut::BackupCut(client::NodeCaller& calls, const std::vector<ShardAtDepth>& shards,
                     std::vector<SourceChoice>& sources, bool two_steps)
    : calls_(calls),
      shards_(shards),
      sources_(sources),
      two_steps_(two_steps),
      frozen_(sources.size()) {
  // Files that are lost are noticed when they are read.
  keep_alive_.emplace(kKeepAliveInterval, [this] {
    [[maybe_unused]] const Status kept =
        ForEachShard(this->shards(), kCutThreads, [this](std::uint32_t s) { return KeepAlive(s); });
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

// What comes before the fence pauses nothing. It finds leaders and sources that respond, and wakes
// idle shards. Where the fence has to wait for checkpoints, it also flushes, which is their slow
// part.
Status BackupCut::Freeze(ClientBackend& backend, std::chrono::milliseconds fence_duration) {
  if (Status ready = two_steps_ ? BackupFence::AwaitLeaders(backend, shards_, kShardOpenTimeout)
                                : OpenAll(false);
      !ready) {
    return ready;
  }
  if (two_steps_) ProbeSources();
  const auto began = std::chrono::steady_clock::now();
  const Status frozen = FreezeBehindFence(backend, fence_duration);
  paused_ = std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
  frozen_ms_ = WallMsNow();
  return frozen && two_steps_ ? OpenCuts() : frozen;
}

void BackupCut::ProbeSources() {
  const auto map = calls_.FetchMap(kCutMapTimeout);
  const SourceChoice& any = sources_.front();
  if (map) FrozenFiles::ProbeSources(calls_, **map, any.wanted != NodeId{}, *any.failed);
}

Status BackupCut::FreezeOneInstant(const Client& db) {
  ProbeSources();
  const auto taken = TakeSnapshot(db);
  if (!taken) return taken.error();
  pinned_ = true;
  frozen_ms_ = WallMsNow();
  const ReadSnapshotId& snapshot = **taken;
  const auto open = [&](std::uint32_t shard) -> Status {
    auto files =
        FrozenFiles::OpenPinned(calls_, shards_[shard], snapshot.ViewOf(shards_[shard].id));
    if (!files) return files.error();
    sources_[shard].wanted = (*files)->node();
    Exchange(shard, std::move(*files));
    return {};
  };
  const Status opened = snapshot.ranges.All() == shards_
                            ? ForEachShard(shards(), kCutThreads, open)
                            : Error(Errc::kConflict, "a shard has split");
  StartOperation(db, ReleaseSnapshotOperation(*taken)).wait();
  return opened ? OpenCuts() : opened;
}

// A shard without a leader is worth minutes of waiting, unless none of its voters can open.
Status BackupCut::CheckAnyUndamaged() {
  const auto map = calls_.FetchMap(kCutMapTimeout);
  if (!map) return {};
  return ForEachShard(shards(), kCutThreads, [&](std::uint32_t shard) {
    if (Interrupted()) return Status(GivenUp());
    return FrozenFiles::CheckAnyUndamaged(calls_, **map, shards_[shard], *sources_[shard].failed);
  });
}

// In several calls, so that an interrupt is noticed.
Result<std::shared_ptr<const ReadSnapshotId>> BackupCut::TakeSnapshot(const Client& db) {
  BackupSources sources{.avoided = sources_.front().failed->Nodes()};
  for (std::uint32_t shard = 0; shard < shards(); ++shard) {
    if (sources_[shard].wanted) sources.wanted[shards_[shard].id] = sources_[shard].wanted;
  }
  const auto deadline = std::chrono::steady_clock::now() + kShardOpenTimeout;
  while (true) {
    const OperationResult taken =
        StartOperation(db, TakeSnapshotOperation({.backup = sources}, kTakeTimeout)).get();
    paused_ += std::chrono::milliseconds(taken.count);
    if (taken.code == Errc::kOk) return taken.snapshot;
    if (Interrupted()) return GivenUp();
    if (!IsRetryable(taken.code) || std::chrono::steady_clock::now() > deadline) {
      return Error(taken.code, taken.detail);
    }
    if (taken.code == Errc::kUnavailable) {
      if (const Status any = CheckAnyUndamaged(); !any) return any.error();
    }
    std::this_thread::sleep_for(kTakePause);
  }
}

// Opening reads the leader's slot, so each shard is frozen after all intents were resolved.
Status BackupCut::FreezeBehindFence(ClientBackend& backend,
                                    std::chrono::milliseconds fence_duration) {
  BackupFence fence(backend, shards_, fence_duration);
  if (Status drained = fence.SetAndDrain(); !drained) return drained;
  if (Status opened = OpenAll(true); !opened) return opened;
  return fence.Lift();
}

// It goes on after a damaged replica, so that the next cut can avoid all of them at once. The node
// stays the source of its other shards, which would otherwise be copied in full.
Status BackupCut::OpenCuts() {
  std::atomic<bool> any_damaged{false};
  Status damage;
  const Status all = ForEachShard(shards(), kFlushThreads, [&](std::uint32_t shard) {
    if (Interrupted()) return Status(GivenUp());
    const std::shared_ptr<FrozenFiles> files = Files(shard);
    Status opened = files->OpenCut();
    if (opened) return opened;
    FailedSources& failed = *sources_[shard].failed;
    if (opened.error() != Errc::kCorruption) {
      failed.Add(files->node());
      return opened;
    }
    failed.AddRefusal(files->node(), shards_[shard].id, opened.error().detail());
    if (!any_damaged.exchange(true)) damage = opened;
    return Status();
  });
  return all ? damage : all;
}

Status BackupCut::OpenAll(bool keep) {
  const auto map = calls_.FetchMap(kCutMapTimeout);
  if (!map) return map.error();
  const auto open = [&](std::uint32_t shard) -> Status {
    if (Interrupted()) return GivenUp();
    SourceChoice choice = sources_[shard];
    choice.cut_only = two_steps_;
    choice.fenced = keep;
    auto files = FrozenFiles::Open(calls_, **map, shards_[shard], choice);
    // The shard may have moved, or be electing a leader. Transactions must not wait long for it.
    if (!files) {
      files = FrozenFiles::OpenWithin(calls_, shards_[shard], choice,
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

}  // namespace decree::bulk
