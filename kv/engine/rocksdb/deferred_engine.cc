#include "kv/engine/rocksdb/deferred_engine.h"

#include <atomic>
#include <mutex>
#include <optional>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/engine/sorted_rows.h"

namespace decree::store {
namespace {

// About what an empty database takes in memory.
constexpr std::uint64_t kCreateAtBytes = std::uint64_t{128} << 10;
constexpr std::uint64_t kStallAtBytes = std::uint64_t{16} << 20;

Error NeverCreatedClosed() { return Error(Errc::kCancelled, "the database is closed"); }

// What the engine shares with its background jobs. Thread-safe.
class DeferredState {
 public:
  DeferredState(CreateEngine create, std::shared_ptr<RowsUse> use)
      : create_(std::move(create)), use_(std::move(use)) {}
  ~DeferredState() {
    if (!has_database_) use_->DatabaseClosed();  // a database reports that itself
  }
  DeferredState(const DeferredState&) = delete;
  DeferredState& operator=(const DeferredState&) = delete;

  // Null once the rows are in engine().
  std::shared_ptr<const SortedRows> rows() const {
    if (engine() != nullptr) return nullptr;
    const std::lock_guard lock(mutex_);
    return rows_;
  }
  Engine* engine() const { return published_.load(std::memory_order_acquire); }

  Status Write(RowBatch&& batch) {
    if (engine() != nullptr) return engine()->Write(std::move(batch));
    const std::lock_guard lock(mutex_);
    if (!rows_) return engine_->Write(std::move(batch));
    if (failure_) return *failure_;
    rows_ = std::make_shared<const SortedRows>(rows_->With(std::move(batch)));
    return {};
  }

  // Waits for the disk. Calls `then` with the engine, unless it fails.
  Status Create(const std::function<void(Engine&)>& then) {
    const std::lock_guard creating(create_mutex_);
    std::unique_lock lock(mutex_);
    if (!closed_ && !failure_ && rows_) {
      lock.unlock();
      Result<std::unique_ptr<Engine>> created = create_();
      lock.lock();
      if (!created && created.error() == Errc::kBusy) return created.error();  // it may pass
      const Status filled = created ? Fill(*std::move(created)) : created.error();
      if (!filled) failure_ = filled.error();
    }
    if (closed_) return NeverCreatedClosed();
    if (failure_) return *failure_;
    then(*engine_);
    return {};
  }

  void Close() {
    std::unique_ptr<Engine> engine;  // destroyed without the mutex, because that submits a job
    const std::lock_guard lock(mutex_);
    closed_ = true;
    use_->EngineGone();
    engine = std::move(engine_);
  }

  std::atomic<bool> creation_queued{false};

 private:
  Status Fill(std::unique_ptr<Engine> created) {
    DECREE_CHECK(!has_database_);
    has_database_ = true;
    if (closed_) return {};
    engine_ = std::move(created);
    if (Status written = engine_->Write(rows_->ToBatch()); !written) return written;
    rows_.reset();
    published_.store(engine_.get(), std::memory_order_release);
    return {};
  }

  const CreateEngine create_;
  const std::shared_ptr<RowsUse> use_;
  std::mutex create_mutex_;
  mutable std::mutex mutex_;  // of everything below; never held while waiting for the disk
  std::shared_ptr<const SortedRows> rows_ = std::make_shared<const SortedRows>();
  std::unique_ptr<Engine> engine_;
  std::atomic<Engine*> published_{nullptr};
  std::optional<Error> failure_;
  bool has_database_ = false;
  bool closed_ = false;
};

class DeferredEngine : public Engine {
 public:
  DeferredEngine(CreateEngine create, EnginePools pools, std::shared_ptr<RowsUse> use)
      : state_(std::make_shared<DeferredState>(std::move(create), use)),
        pools_(std::move(pools)),
        use_(std::move(use)) {}
  ~DeferredEngine() override { state_->Close(); }

  Status Write(RowBatch&& batch) override {
    Status written = state_->Write(std::move(batch));
    const auto rows = state_->rows();
    if (rows && rows->bytes() >= kCreateAtBytes && !state_->creation_queued.exchange(true)) {
      pools_.jobs->Submit(use_, [state = state_] {
        [[maybe_unused]] const Status reported_by_write = state->Create([](Engine&) {});
        state->creation_queued = false;
      });
    }
    return written;
  }
  bool Stalled() const override {
    const auto rows = state_->rows();
    return rows ? rows->bytes() >= kStallAtBytes : engine().Stalled();
  }
  bool DiskFull() const override { return state_->engine() != nullptr && engine().DiskFull(); }
  StoredRow Get(std::string_view key) const override {
    const auto rows = state_->rows();
    return rows ? StoredRow(rows->Get(key)) : engine().Get(key);
  }
  StoredRow TryGet(std::string_view key) const override {
    const auto rows = state_->rows();
    return rows ? StoredRow(rows->Get(key)) : engine().TryGet(key);
  }
  std::unique_ptr<RowView> View() const override {
    auto rows = state_->rows();
    return rows ? ViewOf(std::move(rows)) : engine().View();
  }
  void GetInBackground(std::string key, std::function<void(StoredRow)> done) override {
    const auto rows = state_->rows();
    if (!rows) return engine().GetInBackground(std::move(key), std::move(done));
    SubmitRead([row = rows->Get(key), done = std::move(done)] { done(row); });
  }
  void ReadInBackground(std::function<void(const RowView&)> job) override {
    const auto rows = state_->rows();
    if (!rows) return engine().ReadInBackground(std::move(job));
    SubmitRead([rows, job = std::move(job)] { job(*ViewOf(rows)); });
  }
  void Flush(Done done) override { OnDatabase(&Engine::Flush, std::move(done)); }
  void Checkpoint(SnapshotDone done) override { OnDatabase(&Engine::Checkpoint, std::move(done)); }
  void RunInBackground(std::function<void()> job) override {
    pools_.jobs->Submit(use_, std::move(job));
  }
  void Compact(Done done) override {
    if (!state_->rows()) return engine().Compact(std::move(done));
    if (done) RunInBackground([done = std::move(done)] { done({}); });  // nothing is left over here
  }
  std::uint64_t ApproximateBytes() const override {
    const auto rows = state_->rows();
    return rows ? rows->bytes() : engine().ApproximateBytes();
  }
  std::uint64_t UnflushedBytes() const override {
    const auto rows = state_->rows();
    return rows ? rows->bytes() : engine().UnflushedBytes();
  }

 private:
  Engine& engine() const { return *state_->engine(); }

  // The job holds the state, so that the rows count as open until it has ended.
  void SubmitRead(Task read) {
    pools_.reads->Submit(use_, [state = state_, use = use_.get(), read = std::move(read)] {
      if (use->engine_alive()) read();
    });
  }

  template <class Callback>
  void OnDatabase(void (Engine::*operation)(Callback), Callback done) {
    if (state_->engine() != nullptr) return (engine().*operation)(std::move(done));
    SOMETIMES(database_created_for_a_flush);
    const bool queued = pools_.jobs->Submit(use_, [state = state_, operation, done] {
      const Status created = state->Create([&](Engine& engine) { (engine.*operation)(done); });
      if (!created) done(created.error());
    });
    if (!queued) done(NeverCreatedClosed());
  }

  const std::shared_ptr<DeferredState> state_;
  const EnginePools pools_;
  const std::shared_ptr<RowsUse> use_;
};

}  // namespace

std::unique_ptr<Engine> NewDeferredEngine(CreateEngine create, EnginePools pools,
                                          std::shared_ptr<RowsUse> use) {
  return std::make_unique<DeferredEngine>(std::move(create), std::move(pools), std::move(use));
}

}  // namespace decree::store
