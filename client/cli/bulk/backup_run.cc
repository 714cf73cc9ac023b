#include "client/cli/bulk/backup_run.h"

#include <algorithm>
#include <thread>
#include <vector>

#include "client/cli/interrupt.h"
#include "client/cli/progress.h"

namespace decree::cli {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::uint32_t kAtOnce = 4;  // shards; on different nodes, as a rule
constexpr auto kPause = std::chrono::milliseconds(200);
constexpr auto kRedraw = std::chrono::milliseconds(100);
// An election takes a second, a move's switch less: a shard that gives nothing for so long is down.
constexpr auto kShardTimeout = std::chrono::seconds(30);
constexpr int kMostFailures = 10;  // of a shard, in the middle of its files

}  // namespace

struct BackupRun::Attempt {
  NodeId failed;               // whose files could not be read to their end
  Status status;               // of the last try
  bool source_failed = false;  // not our own disk: another try may do
  int failures = 0;            // of tries that had got files
  Clock::time_point waits_since = Clock::now();
};

Status BackupRun::Run() {
  Progress progress(context_.err, context_.err_is_terminal, "backup", shards_);
  std::vector<std::thread> threads;
  working_ = std::min(kAtOnce, shards_);
  for (std::size_t i = working_; i > 0; --i) threads.emplace_back([this] { Work(); });
  std::unique_lock lock(mutex_);
  while (!ended_.wait_for(lock, kRedraw, [this] { return working_ == 0; })) {
    progress.Update(done_, Note());
  }
  lock.unlock();
  for (std::thread& thread : threads) thread.join();
  if (failure_) return *failure_;
  if (done_ < shards_) return Error(Errc::kCancelled, "interrupted");
  progress.Finish(done_, Note());
  return {};
}

std::string BackupRun::Note() const {
  return FormatBytes(static_cast<double>(bytes_read_)) + " read";
}

void BackupRun::Work() {
  Status status;
  while (status && !stopping()) {
    const std::uint32_t shard = next_++;
    if (shard >= shards_) break;
    status = CopyShard(shard);
    if (status) ++done_;
  }
  End(status);
}

bool BackupRun::stopping() const { return failed_ || Interrupted(); }

void BackupRun::End(const Status& status) {
  const std::lock_guard lock(mutex_);
  if (!status && !failure_) failure_ = status.error();
  if (!status) failed_ = true;
  if (--working_ == 0) ended_.notify_all();
}

Status BackupRun::CopyShard(std::uint32_t shard) {
  Attempt attempt;
  while (true) {
    Try(shard, attempt);
    if (attempt.status) return {};
    if (stopping()) return Error(Errc::kCancelled, "interrupted");
    const bool over = !attempt.source_failed || attempt.failures >= kMostFailures ||
                      Clock::now() - attempt.waits_since > kShardTimeout;
    if (over) return attempt.status;
    std::this_thread::sleep_for(kPause);
  }
}

void BackupRun::Try(std::uint32_t shard, Attempt& attempt) {
  const auto frozen =
      FrozenFiles::Open(calls_, ShardId{shard}, NodeId{writer_.NodeOfBase(shard)}, attempt.failed);
  attempt.source_failed = !frozen && frozen.error() != Errc::kUnauthorized;
  if (!frozen) {
    attempt.status = frozen.error();
    return;
  }
  attempt.status = Copy(shard, **frozen, attempt);
  // Damaged bytes may be its disk's: another replica has others.
  if (!attempt.status && attempt.status.error() == Errc::kCorruption) attempt.source_failed = true;
  attempt.failed = (*frozen)->node();
  attempt.failures += !attempt.status;
  attempt.waits_since = Clock::now();
}

Status BackupRun::Copy(std::uint32_t shard, FrozenFiles& frozen, Attempt& attempt) {
  BackupSource source;
  source.node = frozen.node().value;
  for (const FrozenFile& file : frozen.files()) {
    source.files.push_back({file.name, file.bytes, ToHex(file.checksum)});
  }
  source.read = [this, &frozen, &attempt](const BackupFile& file, std::uint64_t offset) {
    if (stopping()) return Result<std::string>(Error(Errc::kCancelled, "interrupted"));
    Result<std::string> bytes = frozen.Read(file.name, offset);
    attempt.source_failed = !bytes;
    if (bytes) bytes_read_ += bytes->size();
    return bytes;
  };
  return writer_.CopyShard(shard, source);
}

}  // namespace decree::cli
