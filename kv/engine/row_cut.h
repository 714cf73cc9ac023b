// The rows of one moment, taken without I/O. A checkpoint that is made later becomes a copy of that
// moment when it gets the file kUndoFile, which holds the earlier state of the rows written since.
#pragma once

#include <atomic>
#include <cstddef>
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

// The bytes of the keys that some cuts remember. Above 32 MiB, the cut that adds one gives up.
using CutMemory = std::shared_ptr<std::atomic<std::size_t>>;

struct RowCutOptions {
  std::string prefix;                 // of the rows that are restored
  std::vector<std::string> metadata;  // rows that are restored with them
  CutMemory memory = std::make_shared<std::atomic<std::size_t>>(0);
  std::shared_ptr<const void> pin;  // held for as long as the cut exists
};

// Thread-safe.
class RowCut {
 public:
  RowCut(std::shared_ptr<const RowView> view, RowCutOptions options);
  ~RowCut() { Abandon(); }

  // Before the batch reaches the engine. False: the cut has ended, and needs no more calls.
  bool OnWrite(std::span<const RowChange> batch);
  void Abandon();  // releases the view
  // Ends the cut, and adds the file unless none of its rows was written. It reads rows.
  // kUnavailable: the cut was abandoned, or too many rows were written.
  Status AddUndoFile(SnapshotSource& checkpoint);

 private:
  std::set<std::string> TakeWritten();  // with the lock held

  const RowCutOptions options_;
  std::mutex mutex_;
  std::shared_ptr<const RowView> view_;  // null once it has ended
  std::set<std::string> written_;
  std::size_t written_bytes_ = 0;
};

// The rows of a checkpoint as of its cut. kCorruption: `undo_file` is malformed.
Result<std::unique_ptr<RowView>> Undo(std::unique_ptr<RowView> checkpoint,
                                      std::string_view undo_file);

}  // namespace decree::store
