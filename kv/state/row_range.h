// Bookkeeping rows that a slot is about to read. Loading them into the engine's cache beforehand
// keeps the worker from waiting for the disk.
#pragma once

#include <cstddef>
#include <string>

#include "kv/engine/engine.h"

namespace decree::store {

struct RowRange {
  std::string from;  // its first byte is the kind of all rows in the range
  std::string until;
  std::size_t max_rows = 0;
  bool with_next = true;  // the slot also reads the row after the range
};

// Reads the rows, but no more than 2 MiB. False if that failed, or in non-blocking mode would have
// to wait.
bool LoadRange(const RowView& view, const RowRange& range, ReadMode mode);

}  // namespace decree::store
