// The attempts of one backup. Each takes a new cut, and reads only the files that the sink lacks.
#include <chrono>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/backup/copy/backup.h"
#include "client/backup/copy/shard_copier.h"
#include "client/backup/copy/shard_survey.h"
#include "client/backup/copy/snapshot_cut.h"
#include "client/backup/copy/survivor_cut.h"
#include "kv/base/check.h"

namespace decree::bulk {
namespace {

constexpr int kMaxFailedCuts = 5;  // in a row; each one may pause writes
constexpr int kMaxFailedSources = 10;
constexpr std::chrono::seconds kPauseAfterFailedCut{1};
constexpr std::chrono::seconds kSplitPublicationTimeout{10};
constexpr std::chrono::milliseconds kSplitPollInterval{100};

class CopyAttempts {
 public:
  CopyAttempts(const CopyRequest& request, BackupSink& sink, client::NodeCaller& calls,
               const Client& db)
      : request_(request), sink_(sink), calls_(calls), db_(db) {}

  // Reads the shard map, and begins the sink if its shards are new.
  Status Prepare() {
    const Result<ShardMap> map = ReadMap();
    if (!map) return state_.shards.empty() ? Status(map.error()) : Status();  // the last one serves
    const std::vector<ShardAtDepth> shards = map->ranges().All();
    if (shards.size() < state_.shards.size()) return {};  // that node has not heard of a split yet
    state_.map = *map;
    if (shards == state_.shards) return {};
    std::vector<BackupRange> ranges;
    ranges.reserve(shards.size());
    for (const ShardAtDepth shard : shards) ranges.push_back({shard.id.value, shard.depth});
    if (Status begun = sink_.Begin(map->cluster, ranges); !begun) return begun;
    state_.shards = shards;
    state_.wanted.clear();
    for (std::uint32_t shard = 0; shard < state_.shard_count(); ++shard) {
      state_.wanted.push_back(sink_.NodeOfBase(shard));
    }
    return {};
  }

  // Without `one_instant`, or if a partial backup finds a shard without a leader, it copies what
  // survives.
  CopyResult<CopyReport> Run(bool one_instant) {
    DECREE_CHECK(one_instant || request_.partial);
    CopyResult<CopyReport> copied = CopyOneCut(one_instant);
    if (!copied && HasSplit(copied.error().error)) {
      copied.error().cause = CopyFailure::Cause::kShardSplit;
    }
    return copied;
  }

 private:
  Result<ShardMap> ReadMap() {
    const auto published = calls_.FetchMap(request_.timeout);
    if (!published) return published.error();
    return request_.partial ? FetchReachableMap(calls_) : **published;
  }

  CopyResult<CopyReport> CopyOneCut(bool one_instant) {
    if (request_.partial) {
      auto leaderless = FindLeaderlessShards(calls_, state_.map);
      if (!leaderless) return CopyFailed(CopyFailure::Cause::kFinal, leaderless.error());
      if (!one_instant || !leaderless->empty()) {
        SurvivorCut cut(calls_, state_, *std::move(leaderless));
        return copier_.Copy(cut);
      }
    }
    SnapshotCut cut(calls_, db_, state_);
    return copier_.Copy(cut);
  }

  // kConflict is a sign of a split, of which a shard knows a moment before the map does.
  bool HasSplit(const Error& error) {
    const auto deadline = std::chrono::steady_clock::now() + kSplitPublicationTimeout;
    while (!Interrupted()) {
      const Result<ShardMap> map = ReadMap();
      if (map && map->ranges().All().size() > state_.shards.size()) return true;
      if (error != Errc::kConflict || std::chrono::steady_clock::now() > deadline) break;
      std::this_thread::sleep_for(kSplitPollInterval);
    }
    return false;
  }

  const CopyRequest& request_;
  BackupSink& sink_;
  client::NodeCaller& calls_;
  const Client& db_;
  CopyState state_;
  ShardCopier copier_{sink_, state_, request_.progress};
};

Error AfterAttempts(int attempts, const std::string& what, const Error& last) {
  return {last.code(), what + " in " + std::to_string(attempts) + " attempts: " + last.detail()};
}

}  // namespace

Result<CopyReport> CopyCluster(const CopyRequest& request, BackupSink& sink,
                               client::NodeCaller& calls, const Client& db) {
  using enum CopyFailure::Cause;
  DECREE_CHECK(!request.partial || sink.reads_rows());  // SurvivorCut compares slots
  CopyAttempts attempts(request, sink, calls, db);
  bool one_instant = true;
  int failed_cuts = 0;
  int failed_sources = 0;
  while (true) {
    if (const Status prepared = attempts.Prepare(); !prepared) return prepared.error();
    CopyResult<CopyReport> copied = attempts.Run(one_instant);
    if (copied) return *std::move(copied);
    if (Interrupted()) return GivenUp();
    auto [cause, error] = std::move(copied).error();
    switch (cause) {
      case kShardSplit:      // each shard splits only once, and
      case kReplicaDamaged:  // each replica is found damaged only once, so these need no limit
        continue;
      case kCutFailed:
        if (++failed_cuts < kMaxFailedCuts) {
          std::this_thread::sleep_for(kPauseAfterFailedCut);
          continue;
        }
        error = AfterAttempts(failed_cuts, "cannot cut all shards at one instant", error);
        break;
      case kSourceFailed:  // the next cut avoids that node
        failed_cuts = 0;
        if (++failed_sources < kMaxFailedSources) continue;
        error = AfterAttempts(failed_sources, "cannot read all shards", error);
        break;
      case kShardUnavailable:  // the attempt has already waited for an election
        break;
      case kFinal:
        return error;
    }
    // The cluster cannot give one instant. Only a partial backup may hold less.
    if (!request.partial || !std::exchange(one_instant, false)) return error;
  }
}

}  // namespace decree::bulk
