// How many bytes of a replica's files a compaction would drop, before compression. The three
// figures differ only if there are blob files, which do not tell the uncompressed size of their
// values.
#pragma once

#include <algorithm>
#include <cstdint>

#include "decree/types.h"
#include "kv/engine/file_contents.h"
#include "kv/state/state_machine.h"

namespace decree::node {

// What a row takes in a table besides its key and value.
inline constexpr std::uint64_t kRowOverheadBytes = 24;

inline std::uint64_t Excess(std::uint64_t amount, std::uint64_t over) {
  return amount - std::min(amount, over);
}

struct GarbageEstimate {
  std::uint64_t at_least = 0;
  // If each surplus row is as large as the largest. Unflushed writes can hide surplus rows.
  std::uint64_t suspected = 0;
  std::uint64_t at_most = 0;
};

inline GarbageEstimate EstimateGarbage(const store::FileContents& files,
                                       const store::MachineFacts& live) {
  const std::uint64_t surplus = Excess(files.rows, live.keys);
  const std::uint64_t known = files.known_garbage_bytes + surplus * kRowOverheadBytes;
  const std::uint64_t most_stored =
      std::max(files.bytes, files.bytes - files.blob_bytes + files.blob_rows * kMaxValueBytes);
  const std::uint64_t at_least = known + Excess(files.bytes, live.data_bytes);
  const std::uint64_t at_most = known + Excess(most_stored, live.data_bytes);
  // Compressed blobs can also hide the garbage among the other rows.
  const std::uint64_t other_rows = Excess(files.rows, files.blob_rows);
  const std::uint64_t other_bytes = Excess(files.bytes, files.blob_bytes);
  const std::uint64_t suspected =
      known + std::min(surplus * files.largest_row_bytes, files.blob_bytes) +
      other_bytes / std::max<std::uint64_t>(other_rows, 1) * std::min(surplus, other_rows);
  return {at_least, std::clamp(suspected, at_least, at_most), at_most};
}

}  // namespace decree::node
