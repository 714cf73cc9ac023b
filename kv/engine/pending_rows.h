// A replica's rows: its engine, and in front of it the recent writes in memory. Rows that are
// written again and again (facts, sessions) reach the engine once, and rows that go soon (results
// of commands) never.
//
// One thread writes, through a RowWriter. No reader holds a lock of this layer, and a view copies
// no row. Each batch is whole or absent after a crash, because the engine gets whole batches in
// order. What the engine refuses is reported by a later commit or flush.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "kv/engine/engine.h"
#include "kv/engine/held_view.h"
#include "kv/engine/layered_view.h"
#include "kv/engine/row_cache.h"
#include "kv/engine/row_cut.h"

namespace decree::store {

class TableQueue;

class PendingRows : public Engine {
 public:
  // A table is frozen when it has `limit` bytes.
  PendingRows(std::unique_ptr<Engine> engine, std::uint64_t limit);
  // Keeps nothing: each commit writes to the engine, which outlives this object.
  explicit PendingRows(Engine& engine);
  ~PendingRows() override;

  // ---- the writer ----
  void SetLimit(std::uint64_t limit) { limit_ = limit; }
  // Call it after a commit. A table of bulk work is not frozen at the limit (RowTable::SetBulk).
  void SetBulk(bool bulk);
  // `source` adds rows that belong to the last commit, before a view is taken or a table is frozen.
  // Until then, Get returns their earlier values.
  void DeferRows(std::function<void(RowBatch&)> source) { deferred_ = std::move(source); }
  using Observer = std::function<void(std::span<const RowChange>)>;
  void Observe(Observer observer) { observer_ = std::move(observer); }  // of each commit
  // It runs at each call of Flush, Checkpoint or Compact, which all make the rows durable.
  void ObserveFlushes(std::function<void()> observer) { flush_observer_ = std::move(observer); }
  // A View for a long time. It freezes the active table, and keeps no table once the engine has
  // them.
  std::shared_ptr<const HeldView> NewHeldView();
  using HeldViews = std::vector<std::weak_ptr<const HeldView>>;
  HeldViews held_views() const;  // those that have not ended, oldest first
  // The writer is going away, and only views remain. This ends DeferRows and both observers.
  void Retire();
  std::shared_ptr<RowCut> TakeCut(RowCutOptions options);
  bool HasCut(const RowCut& cut) const;
  // Call this before other threads read. With `verify`, which needs a single thread, every hit is
  // asserted to equal the stored row.
  void UseCache(std::shared_ptr<RowCache> cache, RowCache::Owner owner, bool verify);
  void GetCachedInBackground(std::string key, std::function<void(StoredRow)> done);

  Status Write(RowBatch&& batch) override;
  void WriteInBackground(std::shared_ptr<const RowTable> table, Done done) override;
  bool Stalled() const override;
  bool DiskFull() const override { return engine_.DiskFull(); }
  std::optional<double> GarbageLimit() const override { return engine_.GarbageLimit(); }
  std::unique_ptr<RowView> View() const override;
  void GetInBackground(std::string key, std::function<void(StoredRow)> done) override;
  void ReadInBackground(std::function<void(const RowView&)> job) override;
  void Flush(Done done) override;
  void Checkpoint(SnapshotDone done) override;
  void Compact(Done done) override;
  void Reclaim(Done done) override;
  void MeasureFiles(Measured done) override { engine_.MeasureFiles(std::move(done)); }
  void RunInBackground(std::function<void()> job) override {
    engine_.RunInBackground(std::move(job));
  }
  void SetCompactionFilter(std::shared_ptr<const CompactionFilter> filter) override {
    engine_.SetCompactionFilter(std::move(filter));
  }
  void RunCompactionFilter(Done done) override { engine_.RunCompactionFilter(std::move(done)); }
  void SetDamageListener(DamageListener listener) override {
    engine_.SetDamageListener(std::move(listener));
  }
  void Verify(Done done) override { engine_.Verify(std::move(done)); }
  void VerifyManifest(const Done& done) override { engine_.VerifyManifest(done); }
  std::uint64_t ApproximateBytes() const override;
  std::uint64_t UnflushedBytes() const override;

  // ---- any thread ----
  // It changes before a commit shows anything, and again when the commit is complete.
  std::uint64_t version() const { return version_; }
  std::uint64_t RetiredBytes() const;  // the memory that it takes after Retire; until then 0
  StoredRow Get(std::string_view key) const override;
  StoredRow TryGet(std::string_view key) const override;
  void TryGetMany(std::span<const std::string_view> keys, const KeyVisitor& visit) const override;
  // A cursor shows one moment if version() was the same before this call and after its creation.
  std::unique_ptr<RowView> UnpinnedView() const override;
  // The gets of clients. Only these use the cache, and they must not ask for deferred rows.
  StoredRow GetCached(std::string_view key, ReadMode mode) const;
  RowCache::Lookup FindCached(std::string_view key) const;

 private:
  friend class RowWriter;

  std::uint64_t Limit() const;
  void MakeRoom();
  void RelieveCuts();
  void Freeze(std::function<void(Result<Engine*>)> next);
  Status Commit(std::span<const RowChange> changes);
  void Invalidate(std::span<const RowChange> changes) const;
  void AddDeferredRows() const;
  template <class Callback>
  void AfterPending(void (Engine::*operation)(Callback), Callback done);

  const std::unique_ptr<Engine> owned_;  // null if nothing is kept
  Engine& engine_;
  const std::shared_ptr<TableQueue> tables_;
  std::uint64_t limit_ = 0;
  bool engine_has_memory_ = true;  // for a table of bulk work
  std::function<void(RowBatch&)> deferred_;
  Observer observer_;
  std::function<void()> flush_observer_;
  std::vector<std::weak_ptr<RowCut>> cuts_;
  HeldViews held_views_;
  std::atomic<bool> retired_{false};
  std::shared_ptr<RowCache> cache_;  // may be null
  RowCache::Owner owner_ = 0;
  bool verify_cache_ = false;
  mutable std::atomic<bool> cache_used_{false};  // until then, writes have nothing to invalidate
  std::atomic<std::uint64_t> version_{0};        // odd during a commit
};

}  // namespace decree::store
