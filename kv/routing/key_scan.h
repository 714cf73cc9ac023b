// Rows of all shards in key order. A shard holds the keys of a range of hashes, so that each holds
// keys from everywhere in the order of keys: the first rows of the whole are found by asking every
// shard for its first rows, and for more of them where they may still be among the first of all.
//
// The state is small: the rows below a cut, which falls whenever there are more of them than were
// asked for. A shard is finished when its next key has passed the cut. Requests go out in rounds,
// one for all shards of a node, and those of a round share `max_bytes`. So the caller holds at most
// twice `max_bytes` and one row per pending request, however many shards there are.
//
// A reverse scan is the mirror image (ScanOrder). A count keeps no rows, so its cut never moves.
//
// Each page of a shard is consistent in itself, pages are not with each other: a key written while
// the scan runs may or may not be seen; one that was there before and stays is seen. ConsistentRead
// makes one instant of them.
//
// Pure, single-threaded: whoever uses it asks for Next() and carries the requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "decree/result.h"
#include "kv/api/cursor.h"
#include "kv/api/range_check.h"
#include "kv/api/scan_shards.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/flat_map.h"
#include "kv/base/ids.h"
#include "kv/routing/operation.h"

namespace decree {

inline constexpr std::size_t kScanPagesAtOnce = 16;  // pending requests of one scan

// After which part of its timeout a page stops growing. A list of keys needs that, because it reads
// their values, however large they are.
enum class PageTime : std::uint8_t {
  kHalf,
  kEighth,
  kUnlimited,  // each of its requests has the whole timeout
};

struct ConfirmedShard {
  ShardAtDepth shard;
  StampedRead read;
};

struct KeyRange {
  std::string prefix;                     // only keys that start with it
  std::string start;                      // inclusive; empty: from the first
  std::string end;                        // exclusive; empty: to the last
  std::string after;                      // exclusive: where an earlier page ended; empty: nowhere
  std::uint32_t limit = 1000;             // rows, 1..kMaxScanRows
  std::size_t max_bytes = kMaxScanBytes;  // ends a page early, but never before its first row
  bool keys_only = false;
  Consistency consistency = Consistency::kLinearizable;
  bool reverse = false;               // descending; `after` is then an upper bound
  std::optional<ShardId> shard = {};  // only the keys of this root, however it has split
  std::vector<ShardId> except = {};   // but not of these parts of it
  bool with_sum = false;              // of a count: also the RecordSum
  PageTime page_time = PageTime::kHalf;
  // Of a count: it asks only these shards, and counts those that may have changed (StampQuery).
  std::shared_ptr<const std::vector<ConfirmedShard>> confirm = nullptr;
};
// kInvalidArgument or kTooLarge, naming the field.
Status CheckLimits(const KeyRange& range);

// A row that a scan has not copied. Its views are valid only during the call that receives it.
struct ScanRowView {
  std::string_view key;
  std::string_view value;
  std::uint64_t version = 0;
  WallMs expires_at_ms = 0;
};
using RowVisitor = std::function<void(const ScanRowView&)>;

class KeyScan {
 public:
  // A range that CheckLimits has passed; `shards` is the number of roots.
  KeyScan(KeyRange range, std::uint32_t shards, bool count_only = false);

  // X16: replaces each shard that waits for a request by those it has split into, which all start
  // at its position.
  void Follow(const ShardRanges& ranges);

  // Shards with equal routes share a request; one without a route gets its own.
  using Route = std::function<std::optional<std::uint64_t>(ShardId)>;
  // What to ask for next. Nothing: pending requests come first, or it is finished.
  std::optional<ScanShardsRequest> Next(const Route& route);
  // The answer to one of them. Shards that were not read are requested again.
  // kCorruption: no node answers like that.
  Status Take(const ScanShardsRequest& request, ScanShardsResult result);
  // Instead of Take: none of its shards was read.
  void Retry(const ScanShardsRequest& request);
  // Shortens the page when the round ends, but never to no row.
  enum class Haste : std::uint8_t {
    kNone,
    kNoMoreRows,  // to as many rows as it has then; earlier ones may still replace them
    kEndNow,      // to the rows that all shards have passed
  };
  void Hurry(Haste haste) { haste_ = haste; }
  bool finished() const { return waiting_.empty() && under_way_ == 0; }

  std::uint64_t count() const { return count_; }  // so far, if it only counts
  const RecordSum& sum() const { return sum_; }
  // Once finished: rows in the order of the scan; complete: nothing follows in the range.
  ScanResult TakeResult();

 private:
  struct Shard {
    ShardId id;
    std::string start;         // where it continues; empty: at `start_`
    double expected_rows = 0;  // of its next page
    unsigned failures = 0;     // requests in a row that did not read it
    Depth depth = 0;
    const StampedRead* confirm = nullptr;  // in `range_`
  };
  bool BeforeCut(const std::string& position) const { return order_.Precedes(position, cut_); }
  Shard& Find(ShardId id) { return shards_.at(std::uint64_t{id.value}); }
  const std::string& StartOf(const Shard& shard) const {
    return shard.start.empty() ? start_ : shard.start;
  }
  std::vector<ShardId> TakeGroup(const Route& route);
  void TakePage(Shard& shard, ShardPage page);
  void StartRoundIfIdle();
  void Shorten();
  void Keep(ScanRow row);
  void DropLast();

  const KeyRange range_;
  const ScanOrder order_;
  const bool count_only_;
  const std::string start_;  // the position where it begins
  std::uint32_t limit_;      // of the range, until it is shortened
  Haste haste_ = Haste::kNone;
  FlatMap<std::uint64_t, Shard> shards_;  // by id
  std::deque<ShardId> waiting_;      // to be requested in this round
  std::vector<ShardId> unfinished_;  // for the next round, unless the cut falls below them
  std::size_t round_shards_ = 0;
  std::size_t under_way_ = 0;
  std::string cut_;            // keys beyond this position are of no interest; empty: none
  bool cut_short_ = false;     // rows of the range were left out
  std::vector<ScanRow> rows_;  // all before the cut: a heap with the last of them on top
  std::size_t bytes_ = 0;
  std::uint64_t count_ = 0;
  RecordSum sum_;
};

// The operation that runs the scan in a Router; or, with `kind`, counts or deletes the range.
Operation ToOperation(KeyRange range, Duration timeout,
                      OperationKind kind = OperationKind::kScanRange);

// With a whole {tag} in the prefix, every key that starts so is in one shard.
bool NamesOneShard(const std::string& prefix);

// Extends the prefix by what `start` and `end` have in common, if only that names one shard.
void NarrowToTag(KeyRange& range);

// The keys from where the scan begins to its end.
txn::ScanRange RemainingKeys(const KeyRange& range);
// A check without digests, from where the scan begins through the key `last`. Empty: to its end.
txn::RangeCheck CoveredPart(KeyRange range, const std::string& last);
// The check that the part of `range` which the page covers is unchanged. A full page covers nothing
// after its last row, so it becomes incomplete.
txn::RangeCheck CoverPage(const KeyRange& range, ScanResult& page);

}  // namespace decree
