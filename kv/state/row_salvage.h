// Reads what is left of a shard whose files are damaged. A row that can be read is exact: the
// engine fails a read that needs a damaged block, and never answers it from an older file.
#pragma once

#include <cstdint>
#include <string_view>

#include "kv/engine/offline_disk.h"
#include "kv/state/state_machine.h"

namespace decree::store {

// Passes every row to `sink`, and stops at the first error.
Status CopyAllRows(const RowView& view, const RowSink& sink);

// Passes each readable row with this prefix to `sink` once, in any order. It searches between
// damaged places with bounded effort, so it can miss rows there. Only kCorruption is skipped.
//
// A damaged block stops a cursor for its whole range of keys, even where a get still finds a row in
// another table or in memory. So it also gets each key of `parts` that no cursor has reached.
Status CopyReadableRows(const RowView& view, std::string_view prefix, const RowSink& sink,
                        const PartialViews& parts = {});

// Writes the rows of a shard with these facts, and returns the number of its keys. It takes the
// unfinished transactions of `view`, and its readable keys in the facts' range. Sessions, answers
// and the history are dropped, because their counters would not match. `view` may be null.
Result<std::uint64_t> SalvageShard(const RowView* view, MachineFacts facts, const RowSink& sink,
                                   const PartialViews& parts = {});

}  // namespace decree::store
