// What the HTTP handlers and the client library ask of a Router, and what they get back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/cache.h"
#include "kv/api/command.h"
#include "kv/api/read_many.h"
#include "kv/api/rpc.h"
#include "kv/api/scan_shards.h"
#include "kv/api/shard_map.h"
#include "kv/api/watch.h"
#include "kv/routing/watch/watch_page.h"

namespace decree {

class CacheTable;         // kv/routing/cache/cache_table.h
struct KeyRange;          // kv/routing/key_scan.h
struct ReadSnapshotId;    // kv/api/read_snapshot.h
struct TakeReadSnapshot;  // likewise

enum class OperationKind : std::uint8_t {
  kPut,
  kDelete,
  kGet,
  kScan,
  kMark,
  kBatch,
  kClaim,
  kWatch,    // takes the next page of a watch: see WatchHub
  kGetMany,  // of any shards
  kSkip,
  kScanRange,  // of all shards
  kShardCall,  // see ShardCall
  // These two take any number of requests, and the timeout applies to each of them.
  kCount,
  kDeleteRange,   // not atomic; kOutcomeUnknown if it fails after it may have deleted a key
  kTakeSnapshot,  // see kv/routing/read_snapshots.h
  kReleaseSnapshot
};

struct Operation {
  OperationKind kind = OperationKind::kGet;
  std::string key;  // put, delete, get
  std::string value;
  Condition condition;
  std::uint64_t ttl_ms = 0;
  Consistency consistency = Consistency::kLinearizable;
  ShardId shard;             // scan, mark, skip: the shard; others: computed from the keys
  ScanRequest scan;          // scan
  std::vector<BatchOp> ops;  // batch; may be empty, or repeat a key (kv/routing/merged_writes.h)
  std::shared_ptr<const WatchSpec> watch;
  std::vector<std::string> keys;          // get many
  std::shared_ptr<const KeyRange> range;  // scan range, count, delete range
  // put, delete, batch: whoever asks for the same under the same key within an hour gets the first
  // answer, and for something else kImpossible (kv/routing/idempotency.h). Empty: none.
  std::string idempotency_key;
  std::string tenant;  // whose idempotency key it is: the prefix of a token
  Duration timeout = 2s;
  RetryPolicy retry;
  Method method = Method::kWrite;  // shard call
  // Scan, skip and shard call: the depth of `shard` that the operation is meant for. After a
  // split it ends with kStaleMap. None: whatever depth the shard has.
  std::optional<Depth> depth = 0;
  bool bulk = false;  // set by the BulkQueue once the write may start
  // Take snapshot: the Router renews it while a copy of the result's `snapshot` pointer exists.
  bool renews = false;
  // Put, delete, batch: the sender's own session (kv/api/implicit_session.h), with which it can
  // repeat the write through any Router. Client 0: the Router uses one of its sessions.
  SessionRef session = {};
  // Get, get many, scan range, count: read as of this snapshot. Release snapshot: which one.
  std::shared_ptr<const ReadSnapshotId> snapshot = nullptr;
  std::shared_ptr<const TakeReadSnapshot> take = nullptr;  // take snapshot
  // Get many, scan range, count: reads each shard by itself, and returns the `parts` of the read.
  bool with_parts = false;
  // Get: the cache that has missed, and that may keep the answer. A Router fills only one cache.
  std::shared_ptr<CacheTable> cache = nullptr;
};

// A call to a shard's leader that is safe to repeat, and so needs no session. If a leader answers,
// the result's code is kOk and its `command` is the answer (kv/api/transaction.h).
inline Operation ShardCall(ShardId shard, Method method, std::string body, Duration timeout,
                           std::optional<Depth> depth = std::nullopt) {
  return {.kind = OperationKind::kShardCall,
          .value = std::move(body),
          .shard = shard,
          .timeout = timeout,
          .method = method,
          .depth = depth};
}

// One response's share of a read, which shows its shard at one instant.
struct ReadPart {
  ShardAtDepth shard;
  std::optional<ReadStamp> stamp;  // none below format level 8
};

struct OperationResult {
  Errc code = Errc::kOk;
  std::string detail;
  CommandResult command;         // put, delete, mark, batch
  ReadResult read;               // get
  ScanResult scan;               // scan, scan range
  ScanShardsResult scan_shards;  // one request of a scan range
  WatchResult poll;              // one request of a watch
  WatchPage watch;
  // Get many: a row for each key, unless `code` is an error. The row is void if the key has an
  // error of its own. `code` is the first of those if every key has one.
  ReadManyResult many;
  std::map<std::size_t, Error> key_errors;
  std::vector<ReadPart> parts;
  // Keys counted or deleted, also after a failure. Take snapshot: TakenReadSnapshot::paused_ms.
  std::uint64_t count = 0;
  std::optional<ShardId> shard;  // none: it ended before the shard was known
  ShardId last_shard;            // scan range, watch: the highest one; `shard` is the lowest
  Epoch epoch;                   // as the node knew it that answered or refused; 0: not known
  NodeId node;                   // who answered or refused last; 0: nobody did
  std::uint64_t attempts = 0;    // how often it was sent
  unsigned redirects = 0;        // of these, refused because another leads or the map was stale
  std::shared_ptr<const ShardRanges> ranges =
      nullptr;                 // with kStaleMap or `parts`: what the shards are now
  bool others_active = false;  // of a bulk write: its node has just served another client
  RefusalCause cause = RefusalCause::kNone;                  // of the last refusal
  RecordSum sum = {};                                        // count, if it was asked for
  std::shared_ptr<const ReadSnapshotId> snapshot = nullptr;  // take snapshot
  CacheTerms cache_terms = {};                               // a get that fills a cache
};
// By reference, as a result is large and passes through several hands.
using OperationCallback = std::function<void(OperationResult&&)>;

inline OperationResult FailedOperation(const Error& error) {
  return {.code = error.code(), .detail = error.detail()};
}

// For the detail of another error, which has its own code.
inline std::string CauseOf(const Error& error) {
  return error.detail().empty() ? error.ToString() : error.detail();
}

// Does not overflow, however long the timeout is.
inline Instant DeadlineAfter(Instant now, Duration timeout) {
  constexpr Duration kLongestTimeout = std::chrono::hours(24 * 365);
  return now + (timeout < kLongestTimeout ? timeout : kLongestTimeout);
}

}  // namespace decree
