// Opening a log: which segments count, where the last one ends, and what is still needed of them.
#pragma once

#include <cstdint>
#include <deque>

#include "kv/fs/control_file.h"
#include "kv/wal/log_book.h"
#include "kv/wal/log_segments.h"

namespace decree::store {

struct RecoveredLog {
  LogBook book;
  std::deque<std::uint64_t> live;  // sequences, ascending; the last one is `current`
  std::deque<std::uint64_t> sizes;  // of those segments, in bytes
  std::uint64_t first = 1;         // the tail: segments below are spare
  OpenSegment current;
  std::uint64_t end = 0;  // append here
};

// A torn tail is cut (only records whose write never finished), and the bytes behind it become
// zeros. Everything else that is wrong is kCorruption, naming the file and the offset: see
// docs/internals/storage-formats.md, "Torn or corrupt". What is handed out is durable, whoever
// wrote it last. An empty directory becomes a log only if `create` is set. Any other must reach
// `synced`, the record of its control file.
Result<RecoveredLog> RecoverLog(LogSegments& segments, bool create, ControlRecord synced = {});

// Whether the valid records of a segment end before a place that is known to be synced.
inline bool EndsTooEarly(std::uint64_t sequence, std::uint64_t end, ControlRecord synced) {
  return sequence == synced.sequence && end < synced.value;
}

}  // namespace decree::store
