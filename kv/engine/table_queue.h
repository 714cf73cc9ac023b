// The tables of one replica on their way into its engine. The writer fills the active table. Frozen
// ones are written by a thread of the disk, in order and each as one batch, and then dropped.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/base/rcu_cell.h"
#include "kv/engine/layered_view.h"

namespace decree::store {

class TableQueue : public std::enable_shared_from_this<TableQueue> {
 public:
  // Gets the engine, or the reason why the tables before it were not written. It may run on any
  // thread, and must not wait.
  using Next = std::function<void(Result<Engine*>)>;

  explicit TableQueue(Engine& engine);

  // ---- the writer ----
  RowTable& active() const { return *active_; }
  bool has_frozen() const { return has_frozen_; }
  void DropGarbage();  // replaces the active table by a copy of its live rows
  // Freezes the active table. `next` may be null, and runs once the engine has all frozen tables.
  void Freeze(Next next);
  // The error of a write that no flush was waiting for. Its table stays, and is tried again.
  Status TakeFailure();
  void Close();  // before the engine goes

  // ---- a pause, during which no table goes to the engine ----
  void Pause();   // only from a `Next`, so that the engine has exactly the tables before that
  void Resume();  // any thread; once for each Pause

  // ---- any thread; these never wait ----
  // A table is listed until the engine has its rows. So ask for the layers first.
  RowLayers Layers() const;
  std::optional<StoredRow> Find(std::string_view key) const;
  std::uint64_t bytes() const;

 private:
  struct Frozen {
    std::shared_ptr<const RowTable> table;
    std::vector<Next> waiting;
  };
  using Tables = std::vector<std::shared_ptr<const RowTable>>;  // oldest first

  void PublishTables();
  void WriteOldest();
  void OnWritten(const Status& status);
  void FailWaiting(const Error& error);

  // Only the writer and the disk's thread take it. An engine may finish within the call.
  std::recursive_mutex mutex_;
  Engine* engine_;  // null after Close
  std::shared_ptr<RowTable> active_ = std::make_shared<RowTable>();
  std::vector<Frozen> frozen_;
  bool writing_ = false;
  unsigned pauses_ = 0;
  std::optional<Error> failure_;
  std::atomic<bool> has_frozen_{false};
  RcuCell<Tables> tables_;
};

}  // namespace decree::store
