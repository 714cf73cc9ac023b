// The directory of a log: segment files named by their sequence, of which the oldest may be spare.
//
//   <sequence, 16 hex digits>.log   a segment; below the tail: spare, to be recycled
//   prepare.tmp                     a new segment on its way; removed at start
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "kv/base/random.h"
#include "kv/fs/files.h"
#include "kv/wal/log_book.h"
#include "kv/wal/log_format.h"

namespace decree::store {

// Each segment is filled with zeros once, and read at every start. A short one keeps both cheap.
inline constexpr std::uint64_t kShortSegmentBytes = std::uint64_t{1} << 20;

// The log's control file holds a segment's sequence and the offset up to which it was synced. It
// lies beside the directory, so that an older copy of that does not include it.
inline std::string ControlPathOfLog(const std::string& directory) { return directory + ".control"; }

struct OpenSegment {
  SegmentHeader header;
  std::unique_ptr<File> file;
};

struct SegmentBytes {
  SegmentHeader header;
  std::string bytes;
};

// Reading is thread-safe beside one writing thread, as long as that does not recycle what is read.
class LogSegments {
 public:
  LogSegments(std::string directory, std::uint64_t segment_bytes, std::shared_ptr<Files> files);

  // Makes the names of the segments durable that are there.
  Status SyncNames() const { return files_->SyncDirectory(directory_); }
  // Sequences found, ascending. Removes an unfinished new segment.
  Result<std::vector<std::uint64_t>> List();
  Result<std::vector<std::uint64_t>> Sequences() const;  // the same, but it removes nothing
  // kCorruption, naming the file, unless it is the segment of this sequence in its full length;
  // kImpossible if another version of Decree wrote it.
  Result<SegmentBytes> Read(std::uint64_t sequence) const;
  Result<OpenSegment> Open(const SegmentHeader& header) const;  // as Read returned it
  // A segment that holds at least `least_bytes` of records: a spare one, or a new one of zeros. Its
  // header and its name are durable when this returns. After kBusy or kNoSpace it may be tried
  // again: whatever stands under the name by then is replaced.
  Result<OpenSegment> Begin(std::uint64_t sequence, std::uint64_t first, std::uint64_t least_bytes);

  // Fills up to `goal` bytes of the next new segment, if one will be needed, so that Begin need not
  // wait for all of it. What goes wrong is left to Begin.
  void PrepareUpTo(std::uint64_t goal);
  bool PrepareWhole();  // true if Begin will need no more space
  // Of the segments begun from now on. Spares and a prepared segment of another size are removed.
  void SetSegmentBytes(std::uint64_t bytes);
  // While set, Begin limits segments to kShortSegmentBytes. Longer spares are kept for later.
  void SetShort(bool is_short) { short_ = is_short; }
  std::uint64_t segment_bytes() const { return segment_bytes_; }
  std::uint64_t step() const { return segment_bytes_ / 64; }  // less is not worth it

  void AddSpare(std::uint64_t sequence) { spares_.push_back(sequence); }
  void Remove(std::uint64_t sequence) { Unneeded(Path(sequence)); }  // instead of AddSpare
  // Removes spares until at most `keep` are left.
  void LimitSpares(std::size_t keep);
  std::string Path(std::uint64_t sequence) const;
  Error DamagedHeader(std::uint64_t sequence) const;
  // Errors as for Read, but the length is not checked.
  Result<SegmentHeader> ReadHeader(const File& file, std::uint64_t sequence) const;
  Files& files() const { return *files_; }

 private:
  Result<OpenSegment> Recycle(const SegmentHeader& header);
  Result<OpenSegment> Create(const SegmentHeader& header);
  Result<OpenSegment> Name(const std::string& prepared, const SegmentHeader& header);
  void Unneeded(const std::string& path) const;  // removed if the disk lets us
  std::string PreparedPath() const { return directory_ + "/prepare.tmp"; }

  struct Prepared {
    std::unique_ptr<File> file;  // null: none, or it failed
    std::uint64_t filled = 0;
  };
  bool Reopen(Prepared& prepared) const;

  const std::string directory_;
  std::uint64_t segment_bytes_;
  const std::shared_ptr<Files> files_;
  Random salts_;
  std::vector<std::uint64_t> spares_;
  Prepared prepared_;
  bool short_ = false;
};

// Reads single records, one segment after the other: it keeps the last one open.
class RecordReader {
 public:
  explicit RecordReader(const LogSegments& segments) : segments_(segments) {}
  // The bytes at the place, and the header of their segment. kCorruption as LogSegments::Read.
  Result<std::string> Read(const LogPlace& place);
  const SegmentHeader& header() const { return header_; }

 private:
  Status Use(std::uint64_t sequence);

  const LogSegments& segments_;
  SegmentHeader header_;  // sequence 0: none is open
  std::unique_ptr<File> file_;
};

}  // namespace decree::store
