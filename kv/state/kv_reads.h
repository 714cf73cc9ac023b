// Client reads as functions of stored rows and replicated time. They use no state of the machine,
// so the worker and the read threads run the same code.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "kv/api/command.h"
#include "kv/api/read_many.h"
#include "kv/api/scan_shards.h"
#include "kv/api/transaction.h"
#include "kv/base/shard_range.h"
#include "kv/engine/engine.h"
#include "kv/engine/row_writer.h"
#include "kv/state/range_heads.h"
#include "kv/txn/batch.h"

namespace decree::store {

// A short scan costs less than handing it to another thread. Expired rows count.
inline constexpr std::size_t kShortScanRows = 128;
// What one request of a scan reads in all its shards together, whatever it returns.
inline constexpr std::size_t kMaxScanReadBytes = 2 * kMaxScanBytes;

// The stored keys of a range. `from` is not below `until` if the range is empty.
struct StoredBounds {
  explicit StoredBounds(const txn::ScanRange& range);
  std::string prefix;
  std::string from;
  std::string until;
};

// Interprets the row under DataKey(key). kNotFound if it is absent or has expired.
Result<ReadResult> ToReadResult(const StoredRow& row, ShardTime time);

Result<txn::KeyState> ToKeyState(const StoredRow& row, const KeyAccess& access, WallMs now);

// Fails with kBusy as ReadPage does.
Result<RangeRows> ReadRange(const RowView& view, const RangeRead& read, ReadMode mode);
// Continues the read that returned `rows`. After about `max_bytes` it stops, and sets `next`.
Result<RangeRows> ReadRange(const RowView& view, const txn::RangeCheck& check, WallMs now,
                            ReadMode mode, RangeRows rows = {}, std::size_t max_bytes = SIZE_MAX);
// Blocks. For a check that was not read in advance.
Result<txn::RangeState> ValidateRange(const RowWriter& rows, const BatchOpView& op, WallMs now);

// One state of the rows.
struct ReadSource {
  std::function<StoredRow(std::string_view)> get;
  const RowView* view = nullptr;  // needed only for ranges
  ReadMode mode = ReadMode::kBlocking;
};
// Method::kReadBatch. The rows must be as of `time` and `last_version`.
Result<CommandResult> EvaluateReads(const ReadSource& rows, const txn::ReadBatch& request,
                                    ShardTime time, std::uint64_t last_version);

// Reads keys in order until the result is full. `get` must see one state of the rows.
Result<ReadManyResult> ReadKeys(const std::function<StoredRow(std::string_view)>& get,
                                const ReadManyRequest& request, ShardTime time);

struct PageBounds {
  std::string_view prefix;
  std::string_view start;  // inclusive
  std::string_view end;    // exclusive; empty: unbounded
  std::size_t max_rows = 1;
  std::size_t max_bytes = kMaxScanBytes;  // of the keys and values that it returns
  // Omitted values, expired rows and the rows of other shards count too.
  std::size_t max_read_bytes = kMaxScanReadBytes;
  // The row that exceeds a limit of bytes is the last. Otherwise it is the next, unless it exceeds
  // only max_read_bytes and has been read already.
  bool may_exceed = true;
  bool keys_only = false;
  bool reverse = false;   // from `end` down to `start`
  ShardRange range = {};  // X11: other keys are passed over
  bool with_sum = false;  // of a count
  bool is_merged =
      false;  // with other pages, which may leave some of its rows for the next request
  WallMs first_expiry = 0;  // at or before that of any row
};

// Reads one page. A non-blocking scan also fails with kBusy if the page is too long for a worker.
// A list of keys loads their values too, because a row's version is stored with its value.
Result<ShardPage> ReadPage(const RowView& view, const PageBounds& bounds, ShardTime time,
                           ReadMode mode);
// Counts the rows of one page. Expired rows count towards max_rows, and max_bytes is not used.
// It loads no large value, unless it sums them or a row may have expired.
Result<ShardPage> CountPage(const RowView& view, const PageBounds& bounds, WallMs now,
                            ReadMode mode);
// ReadPage for Method::kScan.
Result<ScanResult> ScanPage(const RowView& view, const ScanRequest& request, WallMs now,
                            ReadMode mode, const ShardRange& range = {});

// The keys from `from` on that lie outside the range, for the sweep. Blocks, and stops after
// `limit` of them or a bounded amount of reading.
struct ForeignKeys {
  std::vector<std::string> keys;
  std::optional<std::string> next;  // none: no row follows
};
Result<ForeignKeys> FindForeignKeys(const RowView& view, const ShardRange& range,
                                    std::string_view from, std::size_t limit);

}  // namespace decree::store
