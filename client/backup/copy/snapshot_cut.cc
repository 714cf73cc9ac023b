#include "client/backup/copy/snapshot_cut.h"

#include <atomic>
#include <thread>
#include <utility>

#include "client/bulk/cluster_time.h"
#include "client/bulk/progress.h"
#include "client/bulk/start_operation.h"
#include "kv/base/check.h"
#include "kv/routing/read_snapshots.h"

namespace decree::bulk {
namespace {

constexpr std::uint32_t kCutThreads = 32;
constexpr std::uint32_t kFlushThreads = 4;
constexpr std::chrono::milliseconds kCutMapTimeout{2000};
// An election takes a second, and a move's switch less. A shard that is silent for so long is down.
constexpr std::chrono::seconds kSnapshotTimeout{30};
constexpr std::chrono::seconds kTakeTimeout{5};
constexpr std::chrono::milliseconds kTakePause{20};
constexpr std::chrono::milliseconds kKeepAliveInterval{15'000};  // a node waits for 60 s

}  // namespace

SnapshotCut::SnapshotCut(client::NodeCaller& calls, const Client& db, CopyState& state)
    : calls_(calls), db_(db), state_(state), frozen_(state.shards.size()) {
  DECREE_CHECK(!state.shards.empty() && state.wanted.size() == state.shards.size());
  keep_alive_.emplace(kKeepAliveInterval, [this] { KeepAlive(); });
}

SnapshotCut::~SnapshotCut() {
  keep_alive_.reset();
  [[maybe_unused]] const Status closed =
      ForEachShard(state_.shard_count(), kCutThreads, [this](std::uint32_t shard) {
        Exchange(shard, nullptr);
        return Status();
      });
}

CopyResult<> SnapshotCut::Open() {
  using enum CopyFailure::Cause;
  if (const Status left = AvoidDamagedReplicas(); !left)
    return CopyFailed(kShardUnavailable, left.error());
  FrozenFiles::ProbeSources(calls_, state_.map, state_.wanted.front() != NodeId{}, state_.failed);
  const auto snapshot = TakeSnapshot();
  if (!snapshot) return std::unexpected(snapshot.error());
  frozen_ms_ = WallMsNow();
  const Status claimed = ClaimCuts(**snapshot);
  StartOperation(db_, ReleaseSnapshotOperation(*snapshot)).wait();
  if (!claimed) return CopyFailed(kCutFailed, claimed.error());
  return MakeCheckpoints();
}

// Asks for another source of each shard that a node has refused. kCorruption: one has none left.
Status SnapshotCut::AvoidDamagedReplicas() {
  const Refusals refusals = state_.failed.refusals();
  for (std::uint32_t shard = 0; shard < state_.shard_count(); ++shard) {
    const ShardId id = state_.shards[shard].id;
    const auto first = refusals.lower_bound({id, NodeId{}});
    if (first == refusals.end() || first->first.first != id) continue;
    const Result<NodeId> other = FrozenFiles::FindUndamaged(state_.map, id, state_.failed);
    if (!other && other.error() == Errc::kCorruption) return other.error();
    NodeId& wanted = state_.wanted[shard];
    if (other && refusals.contains({id, wanted})) wanted = *other;
  }
  return {};
}

// In several calls, so that an interrupt is noticed.
CopyResult<std::shared_ptr<const ReadSnapshotId>> SnapshotCut::TakeSnapshot() {
  using enum CopyFailure::Cause;
  BackupSources sources{.avoided = state_.failed.Nodes()};
  for (std::uint32_t shard = 0; shard < state_.shard_count(); ++shard) {
    if (state_.wanted[shard]) sources.wanted[state_.shards[shard].id] = state_.wanted[shard];
  }
  const auto deadline = std::chrono::steady_clock::now() + kSnapshotTimeout;
  while (true) {
    const OperationResult taken =
        StartOperation(db_, TakeSnapshotOperation({.backup = sources}, kTakeTimeout)).get();
    state_.paused += std::chrono::milliseconds(taken.count);
    if (taken.code == Errc::kOk) return taken.snapshot;
    const Error error(taken.code, taken.detail);
    if (Interrupted() || !IsRetryable(taken.code)) return CopyFailed(kFinal, error);
    if (std::chrono::steady_clock::now() > deadline) {
      // A pause begins only after every leader has answered. The next one may be due only later.
      return CopyFailed(state_.paused.count() > 0 ? kCutFailed : kShardUnavailable, error);
    }
    if (taken.code == Errc::kUnavailable) {
      if (const Status any = CheckAnyUndamaged(); !any)
        return CopyFailed(kShardUnavailable, any.error());
    }
    std::this_thread::sleep_for(kTakePause);
  }
}

// A shard without a leader is worth waiting for, unless none of its voters can open.
Status SnapshotCut::CheckAnyUndamaged() {
  const auto map = calls_.FetchMap(kCutMapTimeout);
  if (!map) return {};
  return ForEachShard(state_.shard_count(), kCutThreads, [&](std::uint32_t shard) {
    if (Interrupted()) return Status(GivenUp());
    return FrozenFiles::CheckAnyUndamaged(calls_, **map, state_.shards[shard], state_.failed);
  });
}

// The cuts then outlive the snapshot.
Status SnapshotCut::ClaimCuts(const ReadSnapshotId& snapshot) {
  if (snapshot.ranges.All() != state_.shards) return Error(Errc::kConflict, "a shard has split");
  return ForEachShard(state_.shard_count(), kCutThreads, [&](std::uint32_t shard) -> Status {
    const ShardAtDepth id = state_.shards[shard];
    auto files = FrozenFiles::OpenPinned(calls_, id, snapshot.ViewOf(id.id));
    if (!files) return files.error();
    state_.wanted[shard] = (*files)->node();
    Exchange(shard, std::move(*files));
    return {};
  });
}

// It goes on after a damaged replica, so that the next cut can avoid all of them at once. The node
// stays the source of its other shards, which would otherwise be copied in full.
CopyResult<> SnapshotCut::MakeCheckpoints() {
  using enum CopyFailure::Cause;
  const std::size_t known_refusals = state_.failed.refusals().size();
  std::atomic<bool> any_damaged{false};
  Error damage;
  const Status all = ForEachShard(state_.shard_count(), kFlushThreads, [&](std::uint32_t shard) {
    if (Interrupted()) return Status(GivenUp());
    const std::shared_ptr<FrozenFiles> files = Files(shard);
    Status opened = files->OpenCut();
    if (opened) return opened;
    if (opened.error() != Errc::kCorruption) {
      state_.failed.Add(files->node());
      return opened;
    }
    state_.failed.AddRefusal(files->node(), state_.shards[shard].id, opened.error().detail());
    if (!any_damaged.exchange(true)) damage = opened.error();
    return Status();
  });
  if (!all) return CopyFailed(kCutFailed, all.error());
  if (!any_damaged) return {};
  const bool is_news = state_.failed.refusals().size() > known_refusals;
  return CopyFailed(is_news ? kReplicaDamaged : kCutFailed, damage);
}

CopyResult<> SnapshotCut::Provide(std::uint32_t shard, const CopyFiles& copy) {
  const std::shared_ptr<FrozenFiles> files = Exchange(shard, nullptr);
  DECREE_CHECK(files != nullptr);
  return copy(*files, std::nullopt).transform([](Slot) {});
}

CopyResult<CopyReport> SnapshotCut::Finish() {
  CopyReport report;
  report.one_instant = true;
  report.frozen_ms = frozen_ms_;
  return report;
}

// Files that are lost are noticed when they are read.
void SnapshotCut::KeepAlive() {
  [[maybe_unused]] const Status kept =
      ForEachShard(state_.shard_count(), kCutThreads, [this](std::uint32_t shard) {
        if (const std::shared_ptr<FrozenFiles> files = Files(shard)) files->KeepAlive();
        return Interrupted() ? Status(GivenUp()) : Status();
      });
}

std::shared_ptr<FrozenFiles> SnapshotCut::Files(std::uint32_t shard) {
  const std::lock_guard lock(mutex_);
  return frozen_[shard];
}

std::shared_ptr<FrozenFiles> SnapshotCut::Exchange(std::uint32_t shard,
                                                   std::shared_ptr<FrozenFiles> files) {
  const std::lock_guard lock(mutex_);
  return std::exchange(frozen_[shard], std::move(files));
}

}  // namespace decree::bulk
