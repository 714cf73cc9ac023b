#include "client/backup/copy/backup.h"

#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "client/backup/copy/backup_run.h"

namespace decree::bulk {
namespace {

constexpr int kLooksForSplit = 100;
constexpr std::chrono::milliseconds kSplitLookPause{100};

class DirectorySink final : public BackupSink {
 public:
  explicit DirectorySink(const BackupRequest& request) : request_(request) {}

  // After a split, the new writer keeps the files that the last one read.
  Status Begin(ClusterId cluster, const std::vector<BackupRange>& ranges) override {
    BackupOptions options = request_.options;
    options.cluster = cluster.value;
    options.shards = static_cast<std::uint32_t>(ranges.size());
    options.ranges = ranges;
    writer_.reset();  // it holds the directory's lock
    auto writer = BackupWriter::Begin(options);
    if (!writer) return writer.error();
    writer_ = *std::move(writer);
    return request_.on_locked();
  }
  NodeId NodeOfBase(std::uint32_t shard) const override {
    return NodeId{writer_->NodeOfBase(shard)};
  }
  Status CopyShard(std::uint32_t shard, const BackupSource& source) override {
    return writer_->CopyShard(shard, source);
  }
  std::uint64_t SlotOf(std::uint32_t shard) const override { return writer_->SlotOf(shard); }
  bool reads_rows() const override { return true; }

  BackupWriter& writer() const { return *writer_; }

 private:
  const BackupRequest& request_;
  std::unique_ptr<BackupWriter> writer_;
};

// Returns nothing if a shard has split meanwhile.
std::optional<Result<CopyReport>> CopyUnlessSplit(const CopyRequest& request, BackupSink& sink,
                                                  client::NodeCaller& calls, const Client& db) {
  const auto published = calls.FetchMap(request.timeout);
  if (!published) return published.error();
  const Result<ShardMap> map = request.partial ? FetchReachableMap(calls) : **published;
  if (!map) return map.error();
  const ShardRanges ranges = map->ranges();
  std::vector<BackupRange> shards;
  for (const ShardAtDepth shard : ranges.All()) shards.push_back({shard.id.value, shard.depth});
  if (const Status begun = sink.Begin(map->cluster, shards); !begun) return begun.error();
  BackupRun run(request, calls, db, sink, ranges);
  Result<CopyReport> copied = run.Run(request.partial ? &*map : nullptr);
  if (copied) return copied;
  if (request.partial && copied.error() == Errc::kConflict) return std::nullopt;
  // A shard knows of its split a moment before the map does.
  const int looks = copied.error() == Errc::kConflict ? kLooksForSplit : 1;
  for (int look = 0; look < looks && !Interrupted(); ++look) {
    if (look > 0) std::this_thread::sleep_for(kSplitLookPause);
    if (run.HasSplit()) return std::nullopt;
  }
  return copied;
}

}  // namespace

Result<CopyReport> CopyCluster(const CopyRequest& request, BackupSink& sink,
                               client::NodeCaller& calls, const Client& db) {
  while (true) {
    if (auto ended = CopyUnlessSplit(request, sink, calls, db)) return *std::move(ended);
  }
}

Result<BackupReport> BackUp(const BackupRequest& request, client::NodeCaller& calls,
                            const Client& db) {
  DirectorySink sink(request);
  Result<CopyReport> copied =
      CopyCluster({request.partial, request.timeout, request.progress}, sink, calls, db);
  if (!copied) return copied.error();
  auto manifest = sink.writer().FinishPartial(copied->gaps);
  if (!manifest) return manifest.error();
  return BackupReport{*std::move(copied), *std::move(manifest), sink.writer().base()};
}

}  // namespace decree::bulk
