// Reads a checkpoint together with its file kUndoFile (row_cut.h). That file holds the earlier
// values of up to 400,000 rows, and can be larger than memory. So only its keys are kept.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "kv/engine/engine.h"

namespace decree::store {

// The most that one cut remembers, and so what bounds the keys of one file.
inline constexpr std::size_t kMaxWrittenKeyBytes = std::size_t{32} << 20;
inline constexpr std::size_t kBytesPerWrittenKey = 80;  // its node in the set

struct UndoSource {
  std::string name;  // for errors
  // Short only at the end of the file.
  std::function<Result<std::string>(std::uint64_t offset, std::size_t size)> read;
};

// The rows of a checkpoint as of its cut. Reads the whole file once. kCorruption: it is malformed,
// or holds more than a cut can write. The view outlives its cursors.
Result<std::unique_ptr<RowView>> OpenUndone(std::unique_ptr<RowView> checkpoint, UndoSource undo);

}  // namespace decree::store
