#include "client/bulk/backup.h"

#include <optional>
#include <thread>
#include <utility>

#include "client/bulk/backup_run.h"

namespace decree::bulk {
namespace {

constexpr int kLooksForSplit = 100;
constexpr std::chrono::milliseconds kSplitLookPause{100};

// Returns nothing if a shard has split meanwhile. The next run keeps the files that this one read.
std::optional<Result<BackupReport>> CopyCluster(const BackupRequest& request,
                                                client::NodeCaller& calls, const Client& db) {
  const auto published = calls.FetchMap(request.timeout);
  if (!published) return published.error();
  const Result<ShardMap> map = request.partial ? FetchReachableMap(calls) : **published;
  if (!map) return map.error();
  const ShardRanges ranges = map->ranges();
  BackupOptions options = request.options;
  options.cluster = map->cluster.value;
  options.shards = ranges.roots() + ranges.splits();
  for (const ShardAtDepth shard : ranges.All()) {
    options.ranges.push_back({shard.id.value, shard.depth});
  }
  const auto writer = BackupWriter::Begin(options);
  if (!writer) return writer.error();
  if (const Status noted = request.on_locked(); !noted) return noted.error();
  BackupRun run(request, calls, db, **writer, ranges);
  if (const Status copied = run.Run(request.partial ? &*map : nullptr); !copied) {
    if (request.partial && copied.error() == Errc::kConflict) return std::nullopt;
    // A shard knows of its split a moment before the map does.
    const int looks = copied.error() == Errc::kConflict ? kLooksForSplit : 1;
    for (int look = 0; look < looks && !Interrupted(); ++look) {
      if (look > 0) std::this_thread::sleep_for(kSplitLookPause);
      if (run.HasSplit()) return std::nullopt;
    }
    return copied.error();
  }
  auto manifest = (*writer)->FinishPartial(run.gaps());
  if (!manifest) return manifest.error();
  return BackupReport{*std::move(manifest),     (*writer)->base(),    run.bytes_read(),
                      run.whole_transactions(), run.paused(),         run.refusals(),
                      run.one_instant(),        run.instant_missed(), run.damaged()};
}

}  // namespace

Result<BackupReport> BackUp(const BackupRequest& request, client::NodeCaller& calls,
                            const Client& db) {
  while (true) {
    if (auto ended = CopyCluster(request, calls, db)) return *std::move(ended);
  }
}

}  // namespace decree::bulk
