#include "client/backup/copy/backup.h"

#include <memory>
#include <utility>
#include <vector>

namespace decree::bulk {
namespace {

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

}  // namespace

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
