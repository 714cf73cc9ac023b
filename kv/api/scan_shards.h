// One request for the first rows of several shards: what a scan of all shards asks each node for.
// RpcRequest::shard is the first shard of the request. If the node cannot serve that one, the whole
// call fails as Method::kScan would. Any other shard fails alone, in its page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/command.h"
#include "kv/base/ids.h"

namespace decree {

inline constexpr std::uint32_t kMaxScanRows = 10'000;               // of one page of a scan
inline constexpr std::size_t kMaxScanBytes = std::size_t{4} << 20;  // its keys and values
inline constexpr std::size_t kMaxScanShards = 256;                  // of one request

struct ShardPosition {
  ShardId shard;
  std::string start;  // applies if it is above the request's
  DECREE_FIELDS(shard, start)
};

struct ScanShardsRequest {
  std::vector<ShardPosition> shards;
  std::string prefix;
  std::string start;  // inclusive
  std::string end;    // exclusive; empty: unbounded
  // The result holds the lowest keys within these limits. One more row than a page has may be
  // requested, which shows whether the page is the last.
  std::uint32_t max_rows = 1;
  std::uint32_t max_rows_per_shard = 1;
  std::uint64_t max_bytes = kMaxScanBytes;  // the row that exceeds it is the last
  bool keys_only = false;
  Consistency consistency = Consistency::kLinearizable;
  DECREE_FIELDS(shards, prefix, start, end, max_rows, max_rows_per_shard, max_bytes, keys_only,
                consistency)
};

// A shard's rows from its start up to `next`, all from one view.
struct ShardPage {
  std::vector<ScanRow> rows;
  std::optional<std::string> next;  // where to continue, inclusive; none: nothing follows
  Errc code = Errc::kOk;            // else the shard was not read
  NodeId leader;                    // as in RpcResponse
  Epoch epoch;
  DECREE_FIELDS(rows, next, code, leader, epoch)
};

struct ScanShardsResult {
  std::vector<ShardPage> pages;  // in the order of the request
  DECREE_FIELDS(pages)
};

// What a row counts towards the byte limits.
inline std::size_t ScanBytes(const ScanRow& row) { return row.key.size() + row.value.size(); }

}  // namespace decree
