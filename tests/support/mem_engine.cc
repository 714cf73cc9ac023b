#include "tests/support/mem_engine.h"

#include <utility>

#include "kv/engine/layered_view.h"
#include "tests/support/failed_view.h"
#include "tests/support/mem_snapshot.h"

namespace decree::store {
namespace {

// Keeps the versions of one moment alive for a view and its cursors.
class Pinned {
 public:
  explicit Pinned(std::shared_ptr<MemTable> table)
      : table_(std::move(table)), sequence_(table_->Pin()) {}
  ~Pinned() { table_->Unpin(sequence_); }
  Pinned(const Pinned&) = delete;
  Pinned& operator=(const Pinned&) = delete;
  MemTable& table() const { return *table_; }
  std::uint64_t sequence() const { return sequence_; }

 private:
  const std::shared_ptr<MemTable> table_;
  const std::uint64_t sequence_;
};

class MemCursor : public RowCursor {
 public:
  MemCursor(std::shared_ptr<const Pinned> pinned, bool reverse, std::function<bool()> misses)
      : pinned_(std::move(pinned)), reverse_(reverse), misses_(std::move(misses)) {}
  void Seek(std::string_view key) override { Settle(Find(key, false)); }
  bool Valid() const override { return valid_; }
  void Next() override {
    const std::string from = key_;
    Settle(Find(from, true));
  }
  std::string_view key() const override { return key_; }
  std::string_view value() const override { return *value_; }
  Status status() const override { return status_; }

 private:
  bool Find(std::string_view key, bool after) {
    if (reverse_) return pinned_->table().FindBelow(key, pinned_->sequence(), &key_, &value_);
    return pinned_->table().Find(key, after, pinned_->sequence(), &key_, &value_);
  }
  void Settle(bool found) {
    status_ = {};
    if (found && pinned_->table().Damaged(key_)) status_ = pinned_->table().ReportDamage();
    if (misses_ && misses_()) status_ = Errc::kBusy;
    valid_ = found && status_.has_value();
  }

  const std::shared_ptr<const Pinned> pinned_;
  const bool reverse_;
  const std::function<bool()> misses_;
  Status status_;
  bool valid_ = false;
  std::string key_;
  MemValue value_;
};

std::optional<std::string> Copy(const MemValue& value) {
  if (!value) return std::nullopt;
  return *value;
}

class MemView : public RowView {
 public:
  MemView(std::shared_ptr<MemTable> table, std::function<bool()> misses)
      : pinned_(std::make_shared<Pinned>(std::move(table))), misses_(std::move(misses)) {}
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    if (pinned_->table().Damaged(key)) return pinned_->table().ReportDamage();
    return Copy(pinned_->table().Get(key, pinned_->sequence()));
  }
  StoredRow TryGet(std::string_view key) const override {
    return misses_ && misses_() ? Errc::kBusy : Get(key);
  }
  std::unique_ptr<RowCursor> NewCursor() const override { return NewPrefixCursor({}); }
  std::unique_ptr<RowCursor> NewPrefixCursor(const PrefixRange& range) const override {
    const bool blocking = range.mode == ReadMode::kBlocking;
    return std::make_unique<MemCursor>(pinned_, range.reverse, blocking ? nullptr : misses_);
  }

 private:
  const std::shared_ptr<const Pinned> pinned_;
  const std::function<bool()> misses_;
};

Error InjectedReadError() { return {Errc::kBusy, "injected: too many open files"}; }

bool Dead(MemCore& core) {
  const std::lock_guard lock(core.mutex);
  return core.dead;
}

// A snapshot is made of links: what is damaged on the disk is damaged in it.
void Damage(MemFiles& files) {
  std::string& bytes = files.begin()->second;
  if (!bytes.empty()) bytes[bytes.size() / 2] ^= 1;
}

Result<std::shared_ptr<SnapshotSource>> Freeze(MemCore& core, ReplicaKey key, MemTable& table) {
  if (Status flushed = table.Flush(core, key); !flushed) return flushed.error();
  MemRows rows;
  bool damaged = table.Damaged();
  {
    const std::lock_guard lock(core.mutex);
    rows = core.image.rows[key];
    damaged |= std::exchange(core.damage_next_snapshot, false);
  }
  MemFiles files = PackRows(rows);
  if (damaged) Damage(files);
  return MakeMemSnapshot(std::move(files));
}

}  // namespace

Error MemTable::ReportDamage() const {
  const Error error(Errc::kCorruption, "injected: a row is damaged");
  if (listener_ && !closed_) listener_(error);
  return error;
}

MemEngine::MemEngine(std::shared_ptr<MemCore> core, ReplicaKey key, std::shared_ptr<MemTable> table)
    : core_(std::move(core)), key_(key), table_(std::move(table)) {}

MemEngine::~MemEngine() { table_->Close(); }

Status MemEngine::Write(RowBatch&& batch) {
  {
    const std::lock_guard lock(core_->mutex);
    if (Status refused = core_->Refused(); !refused) return refused;
  }
  table_->Write(batch);
  return {};
}

void MemEngine::WriteInBackground(std::shared_ptr<const RowTable> rows, Done done) {
  core_->background([core = core_, table = table_, rows = std::move(rows), done = std::move(done)] {
    if (Dead(*core) || table->closed()) return;
    std::unique_lock lock(core->mutex);
    const Status accepted = core->Refused();
    lock.unlock();
    RowBatch batch;
    for (const RowChange& row : rows->Changes()) {
      batch.push_back({std::string(row.key), *RowAfter(row), row.fresh});
    }
    if (accepted) table->Write(batch);
    done(accepted);
  });
}

bool MemEngine::DiskFull() const {
  const std::lock_guard lock(core_->mutex);
  return core_->pressure >= SpacePressure::kFull;
}

bool MemEngine::Stalled() const {
  const std::lock_guard lock(core_->mutex);
  return core_->stalled;
}

Result<std::optional<std::string>> MemEngine::Get(std::string_view key) const {
  {
    const std::lock_guard lock(core_->mutex);
    if (core_->busy) return core_->Refused().error();
  }
  if (table_->Damaged(key)) return table_->ReportDamage();
  return Copy(table_->Get(key, UINT64_MAX));
}

StoredRow MemEngine::TryGet(std::string_view key) const {
  if (core_->reads.misses()) return Errc::kBusy;
  return Get(key);
}

std::unique_ptr<RowView> MemEngine::View() const {
  return std::make_unique<MemView>(table_, core_->reads.misses);
}

// The completion is a step of its own, so that the row can change between the read and its result.
void MemEngine::GetInBackground(std::string key, std::function<void(StoredRow)> done) {
  core_->reads.run([core = core_, table = table_, key = std::move(key), done = std::move(done)] {
    if (Dead(*core) || table->closed()) return;
    StoredRow row = MemView(table, nullptr).Get(key);
    if (core->reads.fails()) row = InjectedReadError();
    core->reads.run([core, done, row = std::move(row)] {
      if (!Dead(*core)) done(row);
    });
  });
}

void MemEngine::ReadInBackground(std::function<void(const RowView&)> job) {
  const std::shared_ptr<const RowView> view =
      core_->reads.fails() ? NewFailedView(InjectedReadError()) : View();
  core_->reads.run([core = core_, table = table_, view, job = std::move(job)] {
    if (!Dead(*core) && !table->closed()) job(*view);
  });
}

void MemEngine::SetCompactionFilter(std::shared_ptr<const CompactionFilter> filter) {
  table_->ApplyFilter(filter.get(), 3, *core_, key_);
  table_->SetFilter(std::move(filter));
}

// It takes several slow reads, so that crashes, moves and further splits meet it. A filter that is
// set meanwhile comes too late for it.
void MemEngine::RunCompactionFilter(Done done) {
  Task step = [core = core_, key = key_, table = table_, filter = table_->filter(), done] {
    if (Dead(*core)) return;
    if (core->reads.fails()) return done(InjectedReadError());
    table->ApplyFilter(filter.get(), 1, *core, key);
    done({});
  };
  for (int i = 0; i < 4; ++i) {
    step = [core = core_, key = key_, table = table_, step] {
      table->ApplyFilter(table->filter().get(), 8, *core, key);
      if (!Dead(*core)) core->reads.run(step);
    };
  }
  step();
}

void MemEngine::Compact(Done done) {
  if (done) {
    Flush([table = table_, done = std::move(done)](const Status& status) {
      if (status) table->DropGarbage();
      done(status);
    });
  }
  const std::lock_guard lock(core_->mutex);
  ++core_->compactions;
}

void MemEngine::MeasureFiles(Measured done) {
  RunInBackground([table = table_, done = std::move(done)] { done(table->Contents()); });
}

void MemEngine::Flush(Done done) {
  core_->background([core = core_, key = key_, table = table_, done = std::move(done)] {
    if (Dead(*core)) return;
    const Status status = table->Flush(*core, key);
    core->flush_end([core, status, done] {
      if (done && !Dead(*core)) done(status);
    });
  });
}

void MemEngine::Checkpoint(SnapshotDone done) {
  core_->background([core = core_, key = key_, table = table_, done = std::move(done)] {
    if (Dead(*core)) return;
    done(Freeze(*core, key, *table));
  });
}

void MemEngine::Verify(Done done) {
  RunInBackground([table = table_, done = std::move(done)] {
    done(table->Damaged() ? table->ReportDamage() : Status());
  });
}

void MemEngine::RunInBackground(std::function<void()> job) {
  core_->background([core = core_, job = std::move(job)] {
    if (!Dead(*core)) job();
  });
}

std::uint64_t MemEngine::ApproximateBytes() const { return table_->bytes(); }
std::uint64_t MemEngine::UnflushedBytes() const { return table_->dirty_bytes(); }

}  // namespace decree::store
