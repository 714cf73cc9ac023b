// One request for the first rows of several shards: what a scan of all shards asks each node for.
// RpcRequest::shard is the first shard of the request. If the node cannot serve that one, the whole
// call fails as Method::kScan would. Any other shard fails alone, in its page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/read_stamp.h"
#include "kv/api/record_sum.h"
#include "kv/base/ids.h"
#include "kv/base/shard_range.h"

namespace decree {

inline constexpr std::uint32_t kMaxScanRows = 10'000;               // of one page of a scan
inline constexpr std::size_t kMaxScanBytes = std::size_t{4} << 20;  // its keys and values
inline constexpr std::size_t kMaxScanShards = 256;                  // of one request

// The direction of a scan. A position lies between two keys, and is written as the lowest key above
// it. So it is an inclusive lower bound and an exclusive upper bound in either direction.
struct ScanOrder {
  bool reverse = false;

  // Of two keys, or of two positions.
  bool Less(std::string_view a, std::string_view b) const { return reverse ? b < a : a < b; }
  // The position from which `key` is the next one.
  std::string PositionOf(std::string key) const {
    if (reverse) key.push_back('\0');
    return key;
  }
  // Whether the scan meets `key` before it stops at `cut`. Empty: it does not stop.
  bool KeyPrecedes(std::string_view key, std::string_view cut) const {
    return cut.empty() || (reverse ? key >= cut : key < cut);
  }
  // The same for a position to start from. Empty: the beginning.
  bool Precedes(std::string_view from, std::string_view cut) const {
    return from.empty() || cut.empty() || Less(from, cut);
  }
  // Of two positions to start from. Like std::max, it returns a reference to an argument.
  const std::string& Later(const std::string& a, const std::string& b) const {
    return a.empty() || (!b.empty() && Less(a, b)) ? b : a;  // NOLINT(*-const-ref-from-parameter)
  }
};

struct ShardPosition {
  ShardId shard;
  std::string start;  // where the shard continues, if that is later than the request's bound
  DECREE_FIELDS(shard, start)
};

struct ScanExtras {
  bool with_sum = false;  // a count also sums the records
  Trailing<StampQuery> stamps = {};
  bool operator==(const ScanExtras&) const = default;
  DECREE_FIELDS(with_sum, stamps)
};

struct ScanShardsRequest {
  std::vector<ShardPosition> shards;
  std::string prefix;
  std::string start;  // inclusive
  std::string end;    // exclusive; empty: unbounded
  // The result holds the first keys within these limits. One more row than a page has may be
  // requested, which shows whether the page is the last.
  std::uint32_t max_rows = 1;
  std::uint32_t max_rows_per_shard = 1;
  std::uint64_t max_bytes = kMaxScanBytes;  // the row that exceeds it is the last
  bool keys_only = false;
  Consistency consistency = Consistency::kLinearizable;
  bool reverse = false;               // from `end` down to `start`
  bool count_only = false;            // the pages have no rows, and the node chooses their length
  TrailingVector<Depth> depths = {};  // of each shard; empty: none has split
  Trailing<ScanExtras> extras = {};   // they need `depths`

  Depth DepthAt(std::size_t index) const { return depths.empty() ? 0 : depths[index]; }
  DECREE_FIELDS(shards, prefix, start, end, max_rows, max_rows_per_shard, max_bytes, keys_only,
                consistency, reverse, count_only, depths, extras)
};

// A shard's rows from its start up to `next`, all from one view.
struct ShardPage {
  std::vector<ScanRow> rows;
  std::optional<std::string> next;  // the position to continue from; none: nothing follows
  Errc code = Errc::kOk;            // else the shard was not read
  NodeId leader;                    // as in RpcResponse
  Epoch epoch;
  std::uint64_t count = 0;       // instead of the rows, if only that was requested
  RecordSum sum = {};            // of the counted records; it travels in the ScanShardsResult
  ReadStamp stamp = {};          // so does this, if it is wanted
  std::uint64_t read_bytes = 0;  // up to `next`, with all that was left out; it is not sent
  DECREE_FIELDS(rows, next, code, leader, epoch, count)
};

struct ScanTotals {
  RecordSum sum;                          // of all pages
  TrailingVector<ReadStamp> stamps = {};  // one for each page
  bool operator==(const ScanTotals&) const = default;
  DECREE_FIELDS(sum, stamps)
};

struct ScanShardsResult {
  std::vector<ShardPage> pages;  // in the order of the request
  // ScanRow::expires_at_ms of all rows, page by page; zeros at the end are left out.
  std::vector<WallMs> expiries;
  Trailing<ScanTotals> totals = {};
  DECREE_FIELDS(pages, expiries, totals)

  void PackExpiries() {  // before it is encoded
    for (const ShardPage& page : pages) {
      for (const ScanRow& row : page.rows) expiries.push_back(row.expires_at_ms);
    }
    while (!expiries.empty() && expiries.back() == 0) expiries.pop_back();
  }
  void UnpackExpiries() {  // after it is decoded
    std::size_t next = 0;
    for (ShardPage& page : pages) {
      for (ScanRow& row : page.rows) {
        if (next < expiries.size()) row.expires_at_ms = expiries[next++];
      }
    }
  }
};

// What a row counts towards the byte limits.
inline std::size_t ScanBytes(const ScanRow& row) { return row.key.size() + row.value.size(); }

}  // namespace decree
