#include "kv/engine/rocksdb/database/rocks_engine.h"

#include <atomic>
#include <optional>
#include <utility>

#include "kv/engine/rocksdb/compaction/rocks_filter_pass.h"
#include "kv/engine/rocksdb/files/rocks_files.h"
#include "kv/engine/rocksdb/integrity/rocks_opening.h"
#include "kv/engine/rocksdb/read/rocks_snapshot.h"
#include "kv/engine/rocksdb/read/rocks_view.h"
#include "kv/engine/row_table.h"

namespace decree::store {
namespace {

// Each step goes to the end of the queue, and does not hold the database while it waits there.
struct FilterJob {
  BackgroundPool* pool;
  std::weak_ptr<RocksDatabase> database;
  std::shared_ptr<RowsUse> use;
  std::shared_ptr<FilterPass> pass;
  std::uint64_t filter_version;
  Engine::Done done;

  void operator()() const {
    Status status = Error(Errc::kCancelled, "the database is closed");
    use->JobQueued();
    if (const auto open = database.lock()) {
      const bool current = open->filter().version() == filter_version;
      status = current ? open->FilterStep(*pass) : Error(Errc::kBusy, "the filter has changed");
    }
    if (status && !pass->finished()) {
      pool->Submit(nullptr, *this);
    } else {
      done(status);
    }
    use->JobDone();
  }
};

}  // namespace

// Behind the queued compactions, which change the result. Like those, it does not hold the database
// while it waits.
void MeasureInBackground(const std::shared_ptr<RocksDatabase>& database, const EnginePools& pools,
                         Engine::Measured done) {
  auto job = [weak = std::weak_ptr(database), use = database->use(), done = std::move(done)] {
    Result<FileContents> contents = Error(Errc::kBusy, "the database was reopened or closed");
    use->JobQueued();
    if (const auto open = weak.lock()) contents = open->MeasureFiles();
    done(contents);
    use->JobDone();
  };
  pools.compactions->Submit(nullptr, std::move(job));
}

RocksEngine::RocksEngine(std::shared_ptr<RocksDatabase> database, EnginePools pools,
                         std::string staging)
    : database_(std::move(database)), pools_(std::move(pools)), staging_(std::move(staging)) {}

void RocksEngine::WriteInBackground(std::shared_ptr<const RowTable> table, Done done) {
  pools_.writes->Submit(database_->use(),
                        [database = database_, table = std::move(table), done = std::move(done)] {
                          if (database->use()->engine_alive())
                            done(database->Write(table->Changes()));
                        });
}

// Asked for every write of a client, and RocksDB's answer takes three properties: a database falls
// behind by flushes and by much that is written, not by one row.
bool RocksEngine::Stalled() const {
  if (DiskFull()) return false;  // only deletes arrive, and compaction may depend on them
  const std::uint64_t stage = database_->stage();
  if (!stalled_ && stage == looked_at_stage_) return false;
  looked_at_stage_ = stage;
  const bool before = std::exchange(stalled_, database_->FallsBehind());
  if (stalled_ && !before) database_->CountStall();
  return stalled_;
}

Result<std::optional<std::string>> RocksEngine::Get(std::string_view key) const {
  return GetRocksRow(*database_, key, ReadMode::kBlocking);
}

StoredRow RocksEngine::TryGet(std::string_view key) const {
  return GetRocksRow(*database_, key, ReadMode::kNonBlocking);
}

void RocksEngine::TryGetMany(std::span<const std::string_view> keys,
                             const KeyVisitor& visit) const {
  TryGetRocksRows(*database_, keys, visit);
}

std::unique_ptr<RowView> RocksEngine::View() const { return NewRocksView(database_); }

std::unique_ptr<RowView> RocksEngine::UnpinnedView() const {
  return NewRocksView(database_, /*pinned=*/false);
}

void RocksEngine::GetInBackground(std::string key, std::function<void(StoredRow)> done) {
  SubmitRead([database = database_, key = std::move(key), done = std::move(done)] {
    const auto read = [&] { return GetRocksRow(*database, key, ReadMode::kBlocking); };
    done(database->shared().TimeRowRead(read));
  });
}

void RocksEngine::ReadInBackground(std::function<void(const RowView&)> job) {
  SubmitRead([view = std::shared_ptr<RowView>(View()), job = std::move(job)] { job(*view); });
}

void RocksEngine::SubmitRead(Task read) {
  database_->CountBackgroundRead();
  pools_.reads->Submit(database_->use(), [use = database_->use().get(), read = std::move(read)] {
    if (use->engine_alive()) read();
  });
}

void RocksEngine::Compact(Done done) {
  if (!database_->QueueCompaction() && !done) return;
  SubmitCompaction(&RocksDatabase::Compact, std::move(done));
}

void RocksEngine::Reclaim(Done done) { SubmitCompaction(&RocksDatabase::Reclaim, std::move(done)); }

void RocksEngine::MeasureFiles(Measured done) {
  MeasureInBackground(database_, pools_, std::move(done));
}

void RocksEngine::RunCompactionFilter(Done done) {
  pools_.compactions->Submit(nullptr, FilterJob{pools_.compactions.get(), database_,
                                                database_->use(), database_->NewFilterPass(),
                                                database_->filter().version(), std::move(done)});
}

// A queued compaction does not hold the database: closing it would wait for the compactions of
// other replicas.
void RocksEngine::SubmitCompaction(Status (RocksDatabase::*compact)(), Done done) {
  pools_.compactions->Submit(nullptr, [weak = std::weak_ptr(database_), use = database_->use(),
                                       compact, done = std::move(done)] {
    Status status = Error(Errc::kCancelled, "the database is closed");
    use->JobQueued();
    if (const auto database = weak.lock()) status = (*database.*compact)();
    if (done) done(status);
    use->JobDone();
  });
}

void RocksEngine::Flush(Done done) {
  if (database_->QueueBlobCollection()) SubmitCompaction(&RocksDatabase::CollectBlobs, nullptr);
  if (database_->QueueLift()) SubmitCompaction(&RocksDatabase::LiftIfIdle, nullptr);
  const auto shared_done = std::make_shared<Done>(std::move(done));
  const bool queued = pools_.jobs->Submit(database_->use(), [database = database_, shared_done] {
    if (!database->use()->engine_alive()) return (*shared_done)(database->ClosedError());
    (*shared_done)(database->Flush());
  });
  if (!queued) (*shared_done)(database_->ClosedError());
}

void RocksEngine::Checkpoint(SnapshotDone done) {
  static std::atomic<std::uint64_t> number{0};
  const std::string directory =
      staging_ + "/" + std::string(kCheckpointPrefix) + std::to_string(++number);
  const auto shared_done = std::make_shared<SnapshotDone>(std::move(done));
  const bool queued = pools_.jobs->Submit(
      database_->use(), [database = database_, shared_done, directory, removals = pools_.removals] {
        if (!database->use()->engine_alive()) return (*shared_done)(database->ClosedError());
        const Slot applied = StateOf(database).applied;
        if (const Status flushed = database->Flush(/*for_checkpoint=*/true); !flushed)
          return (*shared_done)(flushed.error());
        (*shared_done)(FreezeRocks(*database, applied, directory, removals));
      });
  if (!queued) (*shared_done)(database_->ClosedError());
}

void RocksEngine::Verify(Done done) {
  RunInBackground([database = database_, done = std::move(done)] { done(database->Verify()); });
}

void RocksEngine::RunInBackground(std::function<void()> job) {
  pools_.paced->Submit(database_->use(), std::move(job));
}

std::optional<double> RocksEngine::GarbageLimit() const {
  const RocksShared& shared = database_->shared();
  const std::uint64_t spare = shared.spare_bytes();
  const std::uint64_t all = shared.counts().total_bytes();
  if (spare >= all / 2) return std::nullopt;
  // A compaction must not itself fill the disk. Only blob files can be rewritten in parts.
  if (database_->table_bytes() > spare && !DiskFull()) return std::nullopt;
  return static_cast<double>(spare) / 2 / static_cast<double>(all);
}

std::uint64_t RocksEngine::ApproximateBytes() const { return database_->bytes(); }

std::uint64_t RocksEngine::UnflushedBytes() const { return database_->unflushed_bytes(); }

}  // namespace decree::store
