#include "kv/engine/rocksdb/database/lazy_engine.h"

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/engine/rocksdb/read/rocks_view.h"

namespace decree::store {
namespace {

constexpr std::uint64_t kStallAtBytes = std::uint64_t{16} << 20;
constexpr std::chrono::seconds kIdlePassInterval{2};

using Layers = LazyDatabase::Layers;

StoredRow GetFrom(const Layers& layers, std::string_view key, ReadMode mode) {
  if (layers.writable) return GetRocksRow(*layers.writable->database(), key, mode);
  if (const auto change = layers.changes->Find(key, layers.changes->published()))
    return RowAfter(*change);
  if (!layers.read_only) return std::optional<std::string>();
  return GetRocksRow(*layers.read_only, key, mode);
}

// Counts a frozen table of bulk work until its job has ended, or was dropped.
class FrozenTableCount {
 public:
  FrozenTableCount(std::shared_ptr<RocksShared> shared, std::uint64_t bytes)
      : shared_(std::move(shared)), bytes_(bytes) {
    shared_->CountFrozenTable(0, bytes_);
  }
  ~FrozenTableCount() { shared_->CountFrozenTable(bytes_, 0); }
  FrozenTableCount(const FrozenTableCount&) = delete;
  FrozenTableCount& operator=(const FrozenTableCount&) = delete;

 private:
  const std::shared_ptr<RocksShared> shared_;
  const std::uint64_t bytes_;
};

// Write reports why the database did not open, or keeps the rows until it does.
Status Ingest(LazyDatabase& database, const RowTable& table) {
  const auto engine = database.OpenForWriting();
  if (!engine) return database.Write(table.Changes());
  return (*engine)->database()->Ingest(table, database.options().staging);
}

class LazyEngine : public Engine {
 public:
  LazyEngine(std::shared_ptr<LazyDatabase> database, std::shared_ptr<LazyDatabases> all)
      : database_(std::move(database)), all_(std::move(all)) {
    all_->Add(*database_);
  }
  ~LazyEngine() override {
    options().shared->CountGrowingTable(expected_bytes_, 0);
    all_->Remove(*database_);
    database_->Shutdown();
  }

  Status Write(RowBatch&& batch) override { return database_->Write(ChangesOf(batch)); }
  void WriteInBackground(std::shared_ptr<const RowTable> table, Done done) override {
    if (table->bulk() && table->live_bytes() >= options().shared->min_ingested_bytes()) {
      // On the pool of flushes, because it waits for the disk as they do.
      auto count = std::make_shared<FrozenTableCount>(options().shared, table->bytes());
      options().pools.jobs->Submit(options().use, [database = database_, table, count, done] {
        done(Ingest(*database, *table));
      });
      return;
    }
    options().pools.writes->Submit(
        options().use, [database = database_, table = std::move(table), done = std::move(done)] {
          done(database->Write(table->Changes()));
        });
  }
  bool ExpectTable(std::uint64_t bytes) override {
    options().shared->CountGrowingTable(std::exchange(expected_bytes_, bytes), bytes);
    // In the first two cases it goes to the memtable, and would be in memory three times.
    return !options().filter->Get() && !DiskFull() && !options().shared->IsOverWriteBufferLimit();
  }
  bool Stalled() const override {
    const Layers layers = database_->layers();
    if (layers.writable) return layers.writable->Stalled();
    return layers.changes->bytes() >= kStallAtBytes && !DiskFull();  // then only deletes arrive
  }
  bool DiskFull() const override { return options().shared->disk_full(); }
  std::optional<double> GarbageLimit() const override {
    const Layers layers = database_->layers();
    return layers.writable ? layers.writable->GarbageLimit() : std::nullopt;
  }
  StoredRow Get(std::string_view key) const override {
    return GetFrom(database_->layers(), key, ReadMode::kBlocking);
  }
  StoredRow TryGet(std::string_view key) const override {
    return GetFrom(database_->layers(), key, ReadMode::kNonBlocking);
  }
  void TryGetMany(std::span<const std::string_view> keys, const KeyVisitor& visit) const override {
    const Layers layers = database_->layers();
    layers.writable ? layers.writable->TryGetMany(keys, visit) : Engine::TryGetMany(keys, visit);
  }
  std::unique_ptr<RowView> View() const override {
    const Layers layers = database_->layers();
    return layers.writable ? layers.writable->View() : layers.ViewOf({layers.changes});
  }
  std::unique_ptr<RowView> UnpinnedView() const override {
    const Layers layers = database_->layers();
    if (layers.writable) return layers.writable->UnpinnedView();
    return layers.ViewOf({layers.changes});
  }
  void HoldView(const std::shared_ptr<ViewHolder>& holder) override { database_->HoldView(holder); }

  void GetInBackground(std::string key, std::function<void(StoredRow)> done) override {
    const Layers layers = database_->layers();
    if (layers.writable) return layers.writable->GetInBackground(std::move(key), std::move(done));
    SubmitRead(layers, [layers, key = std::move(key), done = std::move(done)] {
      const auto read = [&] { return GetFrom(layers, key, ReadMode::kBlocking); };
      done(layers.read_only ? layers.read_only->shared().TimeRowRead(read) : read());
    });
  }
  void ReadInBackground(std::function<void(const RowView&)> job) override {
    const Layers layers = database_->layers();
    if (layers.writable) return layers.writable->ReadInBackground(std::move(job));
    SubmitRead(layers, [layers, changes = RowLayer{layers.changes}, job = std::move(job)] {
      job(*layers.ViewOf(changes));
    });
  }

  void Flush(Done done) override {
    const Layers layers = database_->LayersToChange();
    if (layers.read_only && layers.changes->bytes() == 0) return SucceedLater(std::move(done));
    OnWritable(layers, &Engine::Flush, std::move(done));
  }
  void Checkpoint(SnapshotDone done) override {
    OnWritable(database_->LayersToChange(), &Engine::Checkpoint, std::move(done));
  }
  void Compact(Done done) override { OnStored(&Engine::Compact, std::move(done)); }
  void Reclaim(Done done) override { OnStored(&Engine::Reclaim, std::move(done)); }
  void MeasureFiles(Measured done) override {
    const std::shared_ptr<RocksDatabase> stored = database_->layers().stored();
    if (stored) return MeasureInBackground(stored, options().pools, std::move(done));
    SucceedLater([done = std::move(done)](const Status&) { done(FileContents()); });
  }
  void SetCompactionFilter(std::shared_ptr<const CompactionFilter> filter) override {
    options().filter->Set(std::move(filter));
  }
  void RunCompactionFilter(Done done) override {
    OnWritable(database_->LayersToChange(), &Engine::RunCompactionFilter, std::move(done));
  }
  void SetDamageListener(DamageListener listener) override {
    options().use->SetDamageListener(
        [suspect = suspect_, listener = std::move(listener)](const Error& error) {
          *suspect = true;
          if (listener) listener(error);
        });
  }
  void Verify(Done done) override {
    RunInBackground([database = database_, done = std::move(done)] { done(database->Verify()); });
  }
  // Damage that a reader has met may lie in bytes that only an opening needs, such as the index of
  // a table's metadata. So after a read error, all files are read until they prove whole.
  void VerifyManifest(const Done& done) override {
    RunInBackground([database = database_, suspect = suspect_, done] {
      if (!suspect->exchange(false)) return done(database->VerifyManifest());
      const Status whole = database->Verify();
      if (!whole) *suspect = true;
      done(whole);
    });
  }
  void RunInBackground(std::function<void()> job) override {
    options().pools.paced->Submit(options().use, std::move(job));
  }

  std::uint64_t ApproximateBytes() const override {
    const Layers layers = database_->layers();
    if (layers.writable) return layers.writable->ApproximateBytes();
    return layers.changes->bytes() + (layers.read_only ? layers.read_only->bytes() : 0);
  }
  std::uint64_t UnflushedBytes() const override { return database_->UnflushedBytes(); }

 private:
  const LazyDatabase::Options& options() const { return database_->options(); }

  void SucceedLater(Done done) {
    if (done) options().pools.jobs->Submit(options().use, [done = std::move(done)] { done({}); });
  }

  // The job holds database_, so that the rows count as open until it has ended.
  void SubmitRead(const Layers& layers, Task read) {
    if (layers.read_only) layers.read_only->CountBackgroundRead();
    options().pools.reads->Submit(options().use, [database = database_, read = std::move(read)] {
      if (database->options().use->engine_alive()) read();
    });
  }

  void OnStored(void (Engine::*compact)(Done), Done done) {
    const Layers layers = database_->LayersToChange();
    if (!layers.writable && !layers.read_only) return SucceedLater(std::move(done));
    OnWritable(layers, compact, std::move(done));
  }

  template <class Callback>
  void OnWritable(const Layers& layers, void (Engine::*operation)(Callback), Callback done) {
    if (layers.writable) return (*layers.writable.*operation)(std::move(done));
    if (!layers.read_only) SOMETIMES(database_created_for_a_flush);
    const bool queued =
        options().pools.jobs->Submit(options().use, [database = database_, operation, done] {
          const auto engine = database->OpenForWriting();
          if (engine) return (**engine.*operation)(done);
          if (done) done(engine.error());
        });
    if (!queued && done) done(Error(Errc::kCancelled, options().path + ": the database is closed"));
  }

  const std::shared_ptr<LazyDatabase> database_;
  const std::shared_ptr<LazyDatabases> all_;
  const std::shared_ptr<std::atomic<bool>> suspect_ = std::make_shared<std::atomic<bool>>(false);
  std::uint64_t expected_bytes_ = 0;
};

}  // namespace

void LazyDatabases::Add(LazyDatabase& database) {
  const std::lock_guard lock(mutex_);
  const bool added = by_path_.emplace(database.options().path, &database).second;
  DECREE_CHECK(added);
}

void LazyDatabases::Remove(const LazyDatabase& database) {
  const std::lock_guard lock(mutex_);
  by_path_.erase(database.options().path);
}

void LazyDatabases::CloseIdle(std::chrono::nanoseconds now) {
  const std::lock_guard lock(mutex_);
  if (now < next_pass_) return;
  next_pass_ = now + kIdlePassInterval;
  for (const auto& [path, database] : by_path_) database->CloseIfIdle(now);
}

std::unique_ptr<Engine> NewLazyEngine(std::shared_ptr<LazyDatabase> database,
                                      std::shared_ptr<LazyDatabases> all) {
  return std::make_unique<LazyEngine>(std::move(database), std::move(all));
}

}  // namespace decree::store
