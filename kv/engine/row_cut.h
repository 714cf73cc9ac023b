// The rows of one moment, taken without I/O. A checkpoint that is made later becomes a copy of that
// moment when it gets the file kUndoFile, which holds the earlier state of the rows written since.
//
// Until then the cut remembers the written keys. docs/internals/read-snapshots.md says how their
// memory is bounded under any rate of writes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/engine/engine.h"

namespace decree::store {

// A sequence of UndoRecords, in key order.
inline constexpr std::string_view kUndoFile = "UNDO";
struct UndoRecord {
  std::string key;
  std::optional<std::string> value;  // none: there was no row
  DECREE_FIELDS(key, value)
};

// The bytes of the keys that some cuts remember together.
using CutMemory = std::shared_ptr<std::atomic<std::size_t>>;

struct RowCutOptions {
  std::string prefix;                 // of the rows that are restored
  std::vector<std::string> metadata;  // rows that are restored with them
  CutMemory memory = std::make_shared<std::atomic<std::size_t>>(0);
  std::shared_ptr<const void> pin;  // held for as long as the cut exists
  std::string source_state;         // the caller's description of the cut's moment
  // Of `memory`. One more batch may follow, so it is half of what an undo file may hold.
  std::size_t memory_limit = std::size_t{16} << 20;
};

// Thread-safe. The calls that take the rows are for their writer.
class RowCut : public std::enable_shared_from_this<RowCut> {
 public:
  enum class Pressure : std::uint8_t {
    kNone,
    kHalfFull,  // the checkpoint should not wait for its reader
    kFull       // the cut must be sealed before the next batch
  };

  RowCut(std::shared_ptr<const RowView> view, RowCutOptions options);
  ~RowCut() { Abandon(); }

  const std::string& source_state() const { return options_.source_state; }
  void OnWrite(std::span<const RowChange> batch);  // before the batch reaches the engine
  Pressure pressure() const;                       // kNone once it remembers no more keys

  // Has the rows make the cut's checkpoint, unless that has begun.
  void StartCheckpoint(Engine& rows);
  // Call it once. `done` gets that checkpoint, with kUndoFile if one of the cut's rows was written.
  // It may run at once. kUnavailable: the cut was abandoned.
  void TakeCheckpoint(Engine& rows, Engine::SnapshotDone done);

  // Remembers no more keys. The caller must keep later writes out of the checkpoint, or Abandon.
  void Seal();
  // Call it once. False: the checkpoint is made or has failed, and `task` will not run.
  bool RunAfterCheckpoint(std::function<void()> task);
  void Abandon();  // releases the view

 private:
  using Files = Result<std::shared_ptr<SnapshotSource>>;

  void OnCheckpoint(Files files);
  Status AddUndoFile(SnapshotSource& checkpoint);
  std::set<std::string> TakeWritten();  // with the lock held

  const RowCutOptions options_;
  mutable std::mutex mutex_;
  std::shared_ptr<const RowView> view_;  // null once it has ended
  std::set<std::string> written_;
  std::size_t written_bytes_ = 0;
  bool sealed_ = false;
  enum class Stage : std::uint8_t { kPinned, kCheckpointing, kCheckpointed };
  Stage stage_ = Stage::kPinned;
  std::function<void()> after_checkpoint_;
  // Whichever of these two comes first waits for the other.
  std::optional<Files> files_;
  Engine::SnapshotDone reader_;
};

// The rows of a checkpoint as of its cut. kCorruption: `undo_file` is malformed.
Result<std::unique_ptr<RowView>> Undo(std::unique_ptr<RowView> checkpoint,
                                      std::string_view undo_file);

}  // namespace decree::store
