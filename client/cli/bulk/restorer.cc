#include "client/cli/bulk/restorer.h"

#include <chrono>
#include <utility>

#include "client/cli/bulk/importer.h"
#include "client/cli/bulk/known_ranges.h"
#include "kv/api/shard_map.h"

namespace decree::cli {
namespace {

constexpr std::size_t kBatchRecords = 256;
constexpr std::size_t kBatchBytes = std::size_t{64} << 10;  // one record may be more
constexpr std::size_t kBatchesInFlight = 64;
constexpr int kBatchTries = 4;

}  // namespace

Restorer::Restorer(Client& db, std::uint32_t shards, std::chrono::milliseconds timeout,
                   ClusterTime time)
    : db_(db), shards_(shards), timeout_(timeout), time_(time), window_(kBatchesInFlight) {}

void Restorer::Put(const BackupRecord& record) {
  const std::uint32_t shard = LikelyShardOf(record.key, db_, shards_).value;
  Batch& batch = gathering_[shard];
  batch.records.push_back(
      {std::string(record.key), std::string(record.value), record.expires_at_ms});
  batch.bytes += record.key.size() + record.value.size();
  if (batch.records.size() < kBatchRecords && batch.bytes < kBatchBytes) return;
  const auto full = std::make_shared<const Batch>(std::move(batch));
  gathering_.erase(shard);
  window_.Acquire();
  Send(full, kBatchTries - 1);
}

Status Restorer::Finish() {
  for (auto& [shard, batch] : std::exchange(gathering_, {})) {
    window_.Acquire();
    Send(std::make_shared<const Batch>(std::move(batch)), kBatchTries - 1);
  }
  window_.Drain();
  const std::lock_guard lock(mutex_);
  if (failure_) return *failure_;
  return {};
}

// What is left of their time is computed for each try.
void Restorer::Send(BatchPtr batch, int tries_left) {
  WriteBatch writes;
  const std::uint64_t now = time_.NowMs();
  for (const Record& record : batch->records) {
    if (record.expires_at_ms != 0 && record.expires_at_ms <= now) continue;
    WriteOptions options;
    if (record.expires_at_ms != 0) {
      options.ttl = std::chrono::milliseconds(record.expires_at_ms - now);
    }
    writes.Put(record.key, record.value, options);
  }
  if (failed_) return window_.Release();
  const std::size_t written = writes.size();
  const std::size_t expired = batch->records.size() - written;
  if (writes.empty()) return End(std::vector<Version>(), written, expired);
  db_.AsyncBatch(std::move(writes), BatchOptions{timeout_},
                 [=, this](const Result<std::vector<Version>>& result) {
                   const bool again = !result && tries_left > 0 && NotTheRecords(result.error());
                   if (again) return Send(batch, tries_left - 1);
                   End(result, written, expired);
                 });
}

void Restorer::End(const Result<std::vector<Version>>& result, std::size_t written,
                   std::size_t expired) {
  if (result) {
    written_ += written;
    expired_ += expired;
  } else {
    const std::lock_guard lock(mutex_);
    if (!failure_) failure_ = result.error();
    failed_ = true;
  }
  window_.Release();
}

}  // namespace decree::cli
