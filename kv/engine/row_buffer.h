// Rows on their way into an engine: what was written last is kept here and handed on in one batch
// of many. Rows that are written again and again (facts, sessions) reach the engine once, rows that
// go soon (results of commands) never.
//
// Nothing changes for who uses the engine: each batch is whole or not there after a crash, because
// the engine gets whole batches, in order; and rows were never durable before a flush. What the
// engine refuses is told by the call that hands it on, which may be a later one.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "kv/base/flat_map.h"
#include "kv/engine/engine.h"
#include "kv/engine/row_cache.h"
#include "kv/engine/row_cut.h"
#include "kv/engine/sorted_rows.h"

namespace decree::store {

class RowBuffer : public Engine {
 public:
  // Keeps no more than `limit` bytes.
  RowBuffer(std::unique_ptr<Engine> engine, std::uint64_t limit);
  void SetLimit(std::uint64_t limit) { limit_ = limit; }  // from the writer's thread
  ~RowBuffer() override;
  // `source` adds rows that belong to the last Write, whenever the buffer hands on. Until then, Get
  // returns their earlier values.
  void DeferRows(std::function<void(RowBatch&)> source) { deferred_ = std::move(source); }

  // `observer` sees each batch that Write accepts, on the writer's thread.
  void Observe(std::function<void(const RowBatch&)> observer) { observer_ = std::move(observer); }

  // Of the rows as they are now. From the writer's thread.
  std::shared_ptr<RowCut> TakeCut(RowCutOptions options);
  bool HasCut(const RowCut& cut) const;

  // Call this before other threads read. With `verify`, which needs a single thread, every hit is
  // asserted to equal the stored row.
  void UseCache(std::shared_ptr<RowCache> cache, RowCache::Owner owner, bool verify);
  // The gets of clients. Only these use the cache, and they must not ask for deferred rows.
  StoredRow GetCached(std::string_view key, ReadMode mode) const;
  void GetCachedInBackground(std::string key, std::function<void(StoredRow)> done);
  RowCache::Lookup FindCached(std::string_view key) const;

  Status Write(RowBatch&& batch) override;
  bool Stalled() const override { return engine_->Stalled(); }
  bool DiskFull() const override { return engine_->DiskFull(); }
  std::optional<double> GarbageLimit() const override { return engine_->GarbageLimit(); }
  Result<std::optional<std::string>> Get(std::string_view key) const override;
  StoredRow TryGet(std::string_view key) const override;
  void GetInBackground(std::string key, std::function<void(StoredRow)> done) override;
  void SetCompactionFilter(std::shared_ptr<const CompactionFilter> filter) override {
    engine_->SetCompactionFilter(std::move(filter));
  }
  void SetDamageListener(DamageListener listener) override {
    engine_->SetDamageListener(std::move(listener));
  }
  void Verify(Done done) override { engine_->Verify(std::move(done)); }
  void RunCompactionFilter(Done done) override { engine_->RunCompactionFilter(std::move(done)); }
  // A view that is right only for keys with the prefix. It copies a few buffered rows instead of
  // handing on all, because each version of a hot key in the engine slows later scans. From the
  // writer's thread.
  std::unique_ptr<RowView> PrefixView(std::string_view prefix);
  // The same from any thread. It is valid only if version() was the same before and after the call.
  std::unique_ptr<RowView> ConcurrentView(std::string_view prefix) const;
  std::uint64_t version() const { return version_; }  // grows before a Write changes anything
  // These hand on first what is here.
  std::unique_ptr<RowView> View() const override;
  void ReadInBackground(std::function<void(const RowView&)> job) override;
  void Compact(Done done) override;
  void Flush(Done done) override;
  void Checkpoint(SnapshotDone done) override;
  void RunInBackground(std::function<void()> job) override;
  std::uint64_t ApproximateBytes() const override;
  std::uint64_t UnflushedBytes() const override;

 private:
  using Value = std::optional<std::string>;  // none: deleted
  struct Row {
    Value value;
    bool fresh = false;  // the engine has no row under this key
  };

  void Keep(RowWrite&& write) const;
  Status HandOn() const;
  void ForgetSortedRows() const;
  void Invalidate(const RowBatch& batch) const;
  std::optional<Value> FindBuffered(std::string_view key) const;

  const std::unique_ptr<Engine> engine_;
  std::uint64_t limit_;
  std::function<void(RowBatch&)> deferred_;
  std::function<void(const RowBatch&)> observer_;
  std::vector<std::weak_ptr<RowCut>> cuts_;
  std::shared_ptr<RowCache> cache_;  // may be null
  RowCache::Owner owner_ = 0;
  unsigned views_since_write_ = 0;
  bool verify_cache_ = false;
  mutable std::atomic<bool> cache_used_{false};  // until then, writes have nothing to invalidate
  // Of rows_, which other threads look into. Held until what was handed on can be read there.
  mutable std::mutex mutex_;
  mutable FlatMap<std::string, Row> rows_;
  mutable std::uint64_t bytes_ = 0;  // that rows_ takes in memory, roughly
  std::atomic<std::uint64_t> version_{0};
  // For ConcurrentView. The first three need the mutex.
  mutable std::shared_ptr<const SortedRows> sorted_;  // all of rows_, or null
  mutable std::uint64_t generation_ = 0;              // counts the changes of rows_
  mutable unsigned concurrent_views_ = 0;             // since the last of them
  mutable std::atomic<bool> slows_scans_{false};  // the next Write hands on
};

}  // namespace decree::store
