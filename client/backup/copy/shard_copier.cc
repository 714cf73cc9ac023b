#include "client/backup/copy/shard_copier.h"

#include <chrono>
#include <string>
#include <utility>

#include "client/bulk/backup_threads.h"
#include "kv/base/hex.h"

namespace decree::bulk {
namespace {

constexpr std::uint32_t kShardsCopiedAtOnce = 4;  // on different nodes, as a rule
constexpr std::chrono::milliseconds kCopyProgressInterval{100};
constexpr std::chrono::seconds kCopyKeepAliveInterval{3};

}  // namespace

CopyResult<CopyReport> ShardCopier::Copy(Cut& cut) {
  shards_done_ = 0;
  failed_ = false;
  ReportProgress(false);
  std::optional<PeriodicJob> redraw(std::in_place, kCopyProgressInterval,
                                    [this] { ReportProgress(false); });
  CopyResult<CopyReport> report =
      cut.Open().and_then([&] { return CopyShards(cut); }).and_then([&] { return cut.Finish(); });
  redraw.reset();
  if (!report) return report;
  ReportProgress(true);
  report->bytes_read = bytes_read_;
  report->paused = state_.paused;
  report->damaged = state_.failed.damaged();
  return report;
}

void ShardCopier::ReportProgress(bool finished) const {
  progress_({"backup", shards_done_, state_.shard_count(), finished, {}, bytes_read_.load()});
}

CopyResult<> ShardCopier::CopyShards(Cut& cut) {
  CopyResult<> first;
  const auto copy_shard = [&](std::uint32_t shard) -> Status {
    const auto copy = [&](FrozenFiles& files, const std::optional<ShardRange>& part) {
      return CopyFiles(shard, files, part);
    };
    const CopyResult<> copied = Interrupted() ? CopyFailed(CopyFailure::Cause::kFinal, GivenUp())
                                              : cut.Provide(shard, copy);
    if (copied) {
      ++shards_done_;
      return {};
    }
    if (!failed_.exchange(true)) first = copied;  // the others end with kCancelled
    return copied.error().error;
  };
  return ForEachShard(state_.shard_count(), kShardsCopiedAtOnce, copy_shard) ? CopyResult<>()
                                                                             : first;
}

CopyResult<Slot> ShardCopier::CopyFiles(std::uint32_t shard, FrozenFiles& files,
                                        const std::optional<ShardRange>& part) {
  using enum CopyFailure::Cause;
  BackupSource source;
  source.node = files.node().value;
  for (const FrozenFile& file : files.files()) {
    source.files.push_back({file.name, file.bytes, ToHex(file.checksum)});
  }
  const std::string range = part ? Encode(*part) : "";
  if (part) source.files.push_back({kRangeFile, range.size(), {}});
  bool read_failed = false;
  source.read = [&](const BackupFile& file, std::uint64_t offset) -> Result<std::string> {
    if (failed_ || Interrupted()) return GivenUp();
    if (file.name == kRangeFile) return range.substr(offset);
    Result<std::string> bytes = files.Read(file.name, offset);
    read_failed = !bytes;
    if (bytes) bytes_read_ += bytes->size();
    return bytes;
  };
  // Checking the files of the base or of an earlier attempt reads nothing from the node, and can
  // take longer than the minute for which it keeps unread files.
  const PeriodicJob keep_alive(kCopyKeepAliveInterval, [&files] { files.KeepAlive(); });
  Status copied = sink_.CopyShard(shard, source);
  if (copied) return Slot{sink_.SlotOf(shard)};

  // Damaged bytes may be those of the node's disk, and another replica has others.
  const bool corrupt = copied.error() == Errc::kCorruption;
  if (corrupt) {
    if (Status whole = files.AskForDamage(); !whole) copied = std::move(whole);
  }
  const bool damaged = corrupt || files.unreadable();
  if (!damaged && !read_failed) return CopyFailed(kFinal, copied.error());
  if (damaged) state_.failed.AddDamage(files.node(), state_.shards[shard].id);
  state_.failed.Add(files.node());
  return CopyFailed(kSourceFailed, copied.error());
}

}  // namespace decree::bulk
