// Puts records into the current segment, and begins the next one when a record does not fit. One
// write and one fdatasync for everything added since the last. Used by one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "kv/wal/log_segments.h"

namespace decree::store {

class LogAppender {
 public:
  // Called when a segment cannot be begun or written to, never after a failed sync. True: try
  // again.
  using Wait = std::function<bool(const Error&)>;
  LogAppender(LogSegments& segments, OpenSegment current, std::uint64_t end, Wait wait);

  // Buffers one record; `encode` appends its payload. If it begins a new segment (see the place),
  // then everything added before is synced. `first` is noted in the header of a segment begun here.
  // After an error the appender must not be used again (P8).
  Result<LogPlace> Add(LogRecordType type, ReplicaKey key, std::uint64_t first,
                       const std::function<void(std::string&)>& encode);
  Status Sync();
  // Drops what was added since the last sync. The same records must be added again, in the same
  // order, because a part of them may be in the file.
  void Discard() { buffer_.clear(); }
  // Ends this segment and begins one with room for at least `least_bytes`.
  Status Roll(std::uint64_t first, std::uint64_t least_bytes);
  std::uint64_t end() const { return end_; }  // in its segment, of what is synced
  std::uint64_t segment_bytes() const { return current_.header.bytes; }
  // Bytes of records that certainly fit before another segment begins.
  std::uint64_t room() const;

 private:
  bool Fits(std::uint64_t bytes) const;
  void Finish(std::size_t begin, LogRecordType type, ReplicaKey key);

  LogSegments& segments_;
  const Wait wait_;
  OpenSegment current_;
  std::uint64_t end_;   // of what is synced
  std::string buffer_;  // stands at end_
};

}  // namespace decree::store
