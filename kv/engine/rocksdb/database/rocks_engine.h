// The Engine of a RocksDatabase that is open for writing. It runs the database's blocking calls on
// the threads of its disk.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "kv/engine/engine.h"
#include "kv/engine/rocksdb/database/rocks_database.h"
#include "kv/fs/background_pool.h"

namespace decree::store {

// The threads of a disk. Reads and compactions have their own, so that neither waits for the other
// or delays a flush.
struct EnginePools {
  std::shared_ptr<BackgroundPool> jobs;
  std::shared_ptr<BackgroundPool> reads = jobs;
  std::shared_ptr<BackgroundPool> compactions = jobs;
  // For long work, which the disk's IoScheduler paces with IoPriority::kNormal and kHigh.
  std::shared_ptr<BackgroundPool> paced = jobs;
  std::shared_ptr<BackgroundPool> repairs = jobs;
  // Paced too. Removing a large replica takes longer than a snapshot's reader waits for a chunk.
  std::shared_ptr<BackgroundPool> removals = jobs;
  std::shared_ptr<BackgroundPool> writes = jobs;  // of frozen tables, which wait for no flush
};

class RocksEngine : public Engine {
 public:
  // `staging` is a directory for checkpoints on the same file system.
  RocksEngine(std::shared_ptr<RocksDatabase> database, EnginePools pools, std::string staging);

  Status Write(RowBatch&& batch) override { return database_->Write(ChangesOf(batch)); }
  void WriteInBackground(std::shared_ptr<const RowTable> table, Done done) override;
  bool Stalled() const override;
  bool DiskFull() const override { return database_->disk_full(); }
  std::optional<double> GarbageLimit() const override;
  Result<std::optional<std::string>> Get(std::string_view key) const override;
  StoredRow TryGet(std::string_view key) const override;
  void GetInBackground(std::string key, std::function<void(StoredRow)> done) override;
  void TryGetMany(std::span<const std::string_view> keys, const KeyVisitor& visit) const override;
  std::unique_ptr<RowView> View() const override;
  std::unique_ptr<RowView> UnpinnedView() const override;
  void ReadInBackground(std::function<void(const RowView&)> job) override;
  void Compact(Done done) override;
  void Reclaim(Done done) override;
  void MeasureFiles(Measured done) override;
  void SetCompactionFilter(std::shared_ptr<const CompactionFilter> filter) override {
    database_->filter().Set(std::move(filter));
  }
  void RunCompactionFilter(Done done) override;
  void SetDamageListener(DamageListener listener) override {
    database_->use()->SetDamageListener(std::move(listener));
  }
  void Verify(Done done) override;
  void Flush(Done done) override;
  void Checkpoint(SnapshotDone done) override;
  void RunInBackground(std::function<void()> job) override;
  std::uint64_t ApproximateBytes() const override;
  std::uint64_t UnflushedBytes() const override;

  const std::shared_ptr<RocksDatabase>& database() const { return database_; }

 private:
  void SubmitRead(Task read);
  void SubmitCompaction(Status (RocksDatabase::*compact)(), Done done);

  const std::shared_ptr<RocksDatabase> database_;
  const EnginePools pools_;
  const std::string staging_;
  mutable bool stalled_ = false;                        // as it was last seen
  mutable std::uint64_t looked_at_stage_ = UINT64_MAX;  // of the database
};

// As Engine::MeasureFiles, also for a read-only database.
void MeasureInBackground(const std::shared_ptr<RocksDatabase>& database, const EnginePools& pools,
                         Engine::Measured done);

}  // namespace decree::store
