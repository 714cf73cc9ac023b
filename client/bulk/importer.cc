#include "client/bulk/importer.h"

#include <algorithm>
#include <utility>

#include "client/bulk/complaints.h"
#include "client/bulk/known_ranges.h"
#include "kv/api/limits.h"
#include "kv/api/shard_map.h"
#include "kv/base/check.h"

namespace decree::bulk {
namespace {

// A record is written again after an unknown outcome: writing the same value twice is writing it
// once.
constexpr int kTries = 3;
// A replica applies a batch in one step, during which its worker serves nothing else.
constexpr std::size_t kImportBatchRecords = 256;
constexpr std::size_t kImportBatchBytes = std::size_t{128} << 10;  // the last record may exceed it
static_assert(kImportBatchRecords <= kMaxBatchOps);
static_assert(kImportBatchBytes + kImportBatchRecords * kBatchOpOverhead <= kMaxValueBytes,
              "a batch that ends with the largest record fits into a command");
// An existing key fails its whole batch, which has then gone through the log for nothing. So keys
// are read first, until that has found none in so many batches.
constexpr std::int64_t kLookupsAfterExistingKey = 32;

// Computed for each try, so that waiting does not delay the expiry. A record that has expired
// meanwhile gets the shortest TTL.
WriteOptions ExpiryOptions(const Record& record, const ClusterTime& time) {
  WriteOptions options;
  options.ttl = RemainingTtl(record, time);
  if (options.ttl.count() < 0) options.ttl = std::chrono::milliseconds(1);
  return options;
}

template <class T>
Status WithoutValue(const Result<T>& result) {
  return result ? Status() : Status(result.error());
}

// Whether the cluster is at fault and not what was to be written.
bool NotTheRecords(const Error& error) {
  return IsRetryable(error.code()) || error == Errc::kOutcomeUnknown ||
         error == Errc::kDeadlineExceeded;
}

}  // namespace

void Importer::KeepExistingKeys() {
  if_absent_ = true;
  lookups_left_ = kLookupsAfterExistingKey;
}

void Importer::Put(std::uint64_t line, Record record, ClusterTime time) {
  const std::uint32_t id = LikelyShardOf(record.key, db_, roots_).value;
  const std::size_t bytes = record.key.size() + record.value.size();
  const std::uint64_t key_hash = Hash64(record.key);
  std::unique_lock lock(mutex_);
  batch_ended_.wait(lock, [&] {
    return keys_.size() < in_flight_ && bytes_ < max_bytes_ && keys_.try_emplace(key_hash).second;
  });
  last_line_ = line;
  bytes_ += bytes;
  Batch& next = shards_[id].next;
  if (next.lines.empty()) open_.insert(open_.end(), line);
  next.lines.push_back({line, std::move(record), time, key_hash});
  next.bytes += bytes;
  const bool full = next.lines.size() == kImportBatchRecords || next.bytes >= kImportBatchBytes;
  if (!full && shards_[id].writes > 0) return;
  const BatchPtr batch = TakeNext(id);
  lock.unlock();
  Start(batch);
}

Importer::BatchPtr Importer::TakeNext(std::uint32_t shard) {
  ++shards_[shard].writes;
  shards_[shard].next.shard = shard;
  return std::make_shared<Batch>(std::exchange(shards_[shard].next, {}));
}

// The write of a single record tells as much as a lookup.
void Importer::Start(const BatchPtr& batch) {
  if (batch->lines.size() > 1 && lookups_left_ > 0) return LookUp(batch);
  Send(batch, kTries - 1);
}

// It only saves work, because the write keeps its conditions. So its failure is no error. It fails
// if the existing values are large.
void Importer::LookUp(const BatchPtr& batch) {
  DECREE_CHECK(if_absent_ && !batch->looked_up);
  batch->looked_up = true;
  WriteBatch gets;
  for (const Line& line : batch->lines) gets.Get(line.record.key);
  db_.AsyncExecute(std::move(gets), BatchOptions{timeout_ / kTries},
                   [this, batch](const Result<std::vector<OpResult>>& found) {
                     --lookups_left_;
                     found ? SendAbsent(batch, *found) : Send(batch, kTries - 1);
                   });
}

void Importer::SendAbsent(const BatchPtr& batch, const std::vector<OpResult>& found) {
  DECREE_CHECK(found.size() == batch->lines.size());
  const auto exists = [](const OpResult& key) { return key.value.has_value(); };
  if (std::ranges::none_of(found, exists)) return Send(batch, kTries - 1);
  lookups_left_ = kLookupsAfterExistingKey;
  const Error skipped(Errc::kPreconditionFailed);
  if (std::ranges::all_of(found, exists)) return End(*batch, skipped);
  const auto pieces = Divide(*batch, 2, [&](std::size_t i) { return exists(found[i]) ? 0U : 1U; });
  End(*pieces[0], skipped);
  pieces[1]->looked_up = true;
  Send(pieces[1], kTries - 1);
}

// A single record is a put, whose error does not speak of a batch. But a put with a condition would
// not yield to other clients.
void Importer::Send(const BatchPtr& batch, int tries_left) {
  const auto done = [this, batch, tries_left, before = written() + skipped()](const auto& result) {
    // An overloaded cluster may serve newer writes first. While it serves any, no try is used up.
    const bool overtaken =
        !result && result.error() == Errc::kBusy && written() + skipped() > before;
    OnResult(batch, tries_left + (overtaken ? 1 : 0), WithoutValue(result));
  };
  const auto expires = [](const Line& line) { return line.record.expires_at_ms != 0; };
  const bool reports = report_expiry_ && std::ranges::any_of(batch->lines, expires);
  if (batch->lines.size() == 1 && !if_absent_ && !reports) {
    const Record& record = batch->lines.front().record;
    WriteOptions options = ExpiryOptions(record, batch->lines.front().time);
    options.timeout = timeout_ / kTries;
    return db_.AsyncPut(record.key, record.value, options, done);
  }
  WriteBatch writes;
  for (const Line& line : batch->lines) {
    WriteOptions options = ExpiryOptions(line.record, line.time);
    options.if_absent = if_absent_;
    writes.Put(line.record.key, line.record.value, options);
  }
  if (!reports) return db_.AsyncBatch(std::move(writes), BatchOptions{timeout_ / kTries}, done);
  db_.AsyncExecute(std::move(writes), BatchOptions{timeout_ / kTries},
                   [this, batch, done](const Result<std::vector<OpResult>>& results) {
                     if (results) ReportExpiriesOf(*batch, *results);
                     done(results);
                   });
}

void Importer::ReportExpiriesOf(const Batch& batch, const std::vector<OpResult>& results) const {
  DECREE_CHECK(results.size() == batch.lines.size());
  for (std::size_t i = 0; i < results.size(); ++i) {
    const auto& expires_at = results[i].expires_at;
    if (!expires_at) continue;
    const auto unix_ms = expires_at->time_since_epoch() / std::chrono::milliseconds(1);
    report_expiry_(batch.lines[i].record, static_cast<std::uint64_t>(unix_ms));
  }
}

void Importer::OnResult(const BatchPtr& batch, int tries_left, const Status& result) {
  if (result) return End(*batch, result);
  if (NotTheRecords(result.error())) {
    if (tries_left > 0 && !cut_off_) return Send(batch, tries_left - 1);
    cut_off_ = true;
  } else if (batch->lines.size() > 1) {
    constexpr std::size_t kPieces = 8;  // if few keys exist, most records stay in batches
    const bool exists = result.error() == Errc::kPreconditionFailed;
    if (exists) lookups_left_ = kLookupsAfterExistingKey;
    if (exists && !batch->looked_up) return LookUp(batch);
    return StartInPieces(*batch, exists ? (batch->lines.size() + kPieces - 1) / kPieces : 1);
  }
  End(*batch, result);
}

// One bad record fails its whole batch. Alone, the others are written and it gets its own error.
void Importer::StartInPieces(Batch& batch, std::size_t lines_per_piece) {
  const std::size_t count = (batch.lines.size() + lines_per_piece - 1) / lines_per_piece;
  const auto piece_of = [lines_per_piece](std::size_t i) { return i / lines_per_piece; };
  for (const BatchPtr& piece : Divide(batch, count, piece_of)) Start(piece);
}

std::vector<Importer::BatchPtr> Importer::Divide(
    Batch& batch, std::size_t count, const std::function<std::size_t(std::size_t)>& piece_of) {
  const std::uint64_t first_line = batch.lines.front().number;
  std::vector<BatchPtr> pieces(count);
  for (BatchPtr& piece : pieces) piece = std::make_shared<Batch>(Batch{.shard = batch.shard});
  for (std::size_t i = 0; i < batch.lines.size(); ++i) {
    Batch& piece = *pieces.at(piece_of(i));
    piece.bytes += batch.lines[i].record.key.size() + batch.lines[i].record.value.size();
    piece.lines.push_back(std::move(batch.lines[i]));
  }
  const std::lock_guard lock(mutex_);
  shards_[batch.shard].writes += count - 1;
  open_.erase(open_.find(first_line));
  for (const BatchPtr& piece : pieces) {
    DECREE_CHECK(!piece->lines.empty());
    open_.insert(piece->lines.front().number);
  }
  return pieces;
}

void Importer::End(const Batch& batch, const Status& result) {
  if (result) {
    written_ += batch.lines.size();
  } else if (if_absent_ && result.error() == Errc::kPreconditionFailed) {
    skipped_ += batch.lines.size();
  } else {
    for (const Line& line : batch.lines) Reject(line.number, result.error());
  }
  std::unique_lock lock(mutex_);
  open_.erase(open_.find(batch.lines.front().number));
  for (const Line& line : batch.lines) keys_.erase(line.key_hash);
  bytes_ -= batch.bytes;
  batch_ended_.notify_all();  // with the mutex held: after Drain this object may be gone
  Shard& shard = shards_[batch.shard];
  if (--shard.writes > 0 || shard.next.lines.empty()) return;
  const BatchPtr next = TakeNext(batch.shard);
  lock.unlock();
  Start(next);
}

void Importer::Drain() {
  std::unique_lock lock(mutex_);
  batch_ended_.wait(lock, [this] { return keys_.empty(); });
}

void Importer::Reject(std::uint64_t line, const Error& error) {
  ++failed_;
  const std::lock_guard lock(mutex_);
  if (first_failure_) first_failure_ = error;
  first_failed_line_ = std::min(first_failed_line_, line);
  last_line_ = std::max(last_line_, line);
  KeepFirst(errors_, unit_ + " " + std::to_string(line) + ": " + error.ToString());
}

std::uint64_t Importer::done_up_to() const {
  const std::lock_guard lock(mutex_);
  return std::min(first_failed_line_ - 1, open_.empty() ? last_line_ : *open_.begin() - 1);
}

Status Importer::first_failure() const {
  const std::lock_guard lock(mutex_);
  return first_failure_;
}

std::vector<std::string> Importer::errors() const {
  const std::lock_guard lock(mutex_);
  return errors_;
}

}  // namespace decree::bulk
