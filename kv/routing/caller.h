// One client operation from its first attempt to its last: finds the shard and its leader, opens
// the shard's session when a write needs one, follows NotLeader hints, refreshes the map, retries
// with full-jitter backoff until the deadline. The client library and the node's own door (HTTP,
// embedded client) use this same class, so that there is one retry policy.
//
// Every write carries one session sequence through all its attempts: a retry never executes twice
// and reports the first execution's result. An answer is kOutcomeUnknown only if an attempt was
// sent and neither it nor a later attempt of the same sequence was answered.
//
// Single-threaded: one executor, all calls and callbacks on it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/read_many.h"
#include "kv/api/rpc.h"
#include "kv/api/scan_shards.h"
#include "kv/api/shard_map.h"
#include "kv/api/watch.h"
#include "kv/base/executor.h"
#include "kv/base/format_level.h"

namespace decree {

struct KeyRange;  // kv/routing/key_scan.h

class Courier {
 public:
  virtual ~Courier() = default;
  // Sends a call to a node; node 0 means any node that can be reached. Answers exactly once, never
  // inside this call. Without an answer the response's code is kUnavailable (certainly never sent)
  // or kOutcomeUnknown (sent, then the link broke or the time ran out). The call is carried out at
  // most once: whoever sends it again on the way answers kOutcomeUnknown, unless the log gave a
  // result.
  virtual void Call(NodeId node, RpcRequest request, RpcReply reply) = 0;
};

enum class OperationKind : std::uint8_t {
  kPut,
  kDelete,
  kGet,
  kScan,
  kMark,
  kBatch,
  kClaim,
  kWatch,
  kGetMany,
  kSkip,
  kScanRange,   // of all shards
  kScanShards,  // one request of such a scan
  kShardCall,   // see ShardCall
  // These two take any number of requests, and the timeout applies to each of them.
  kCount,
  kDeleteRange  // not atomic; kOutcomeUnknown if it fails after it may have deleted a key
};

struct Operation {
  OperationKind kind = OperationKind::kGet;
  std::string key;  // put, delete, get
  std::string value;
  Condition condition;
  std::uint64_t ttl_ms = 0;
  Consistency consistency = Consistency::kLinearizable;
  ShardId shard;     // scan, mark, skip, watch, get many: the shard; others: computed from the keys
  ScanRequest scan;  // scan
  std::vector<BatchOp> ops;               // batch
  WatchRequest watch;                     // watch; it waits no longer than half of the time-out
  std::vector<std::string> keys;          // get many; all of the shard
  std::shared_ptr<const KeyRange> range;  // scan range, count, delete range
  std::shared_ptr<const ScanShardsRequest> scan_shards;  // scan shards; `shard` is its first
  // put, delete, batch: whoever asks for the same under the same key within an hour gets the first
  // answer, and for something else kImpossible (kv/routing/idempotency.h). Empty: none.
  std::string idempotency_key;
  std::string tenant;  // whose idempotency key it is: the prefix of a token
  Duration timeout = 2s;
  RetryPolicy retry;
  Method method = Method::kWrite;  // shard call
  // Scan, watch, skip and shard call: the depth of `shard` that the operation is meant for. After a
  // split it ends with kStaleMap, as does a get of many keys that are no longer together. None:
  // whatever depth the shard has.
  std::optional<Depth> depth = 0;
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

struct OperationResult {
  Errc code = Errc::kOk;
  std::string detail;
  CommandResult command;         // put, delete, mark, batch
  ReadResult read;               // get
  ScanResult scan;               // scan, scan range
  ScanShardsResult scan_shards;  // scan shards
  WatchResult watch;             // watch
  ReadManyResult many;           // get many; perhaps not of all keys
  std::uint64_t count = 0;       // keys counted or deleted, also after a failure
  std::optional<ShardId> shard;  // none: it ended before the shard was known
  ShardId last_shard;            // scan range: the highest one read; `shard` is the lowest
  Epoch epoch;                   // as the node knew it that answered or refused; 0: not known
  NodeId node;                   // who answered or refused last; 0: nobody did
  std::uint64_t attempts = 0;    // how often it was sent
  unsigned redirects = 0;        // of these, refused because another leads or the map was stale
  std::shared_ptr<const ShardRanges> ranges = {};  // with kStaleMap: what has become of the shard
};
// By reference, as a result is large and passes through several hands.
using OperationCallback = std::function<void(OperationResult&&)>;

struct CallerOptions {
  std::uint64_t client_id = 0;   // 0: drawn from the executor's random stream
  Duration backoff_first = 5ms;  // of fetching the map; operations bring their own
  Duration backoff_max = 200ms;
  // An attempt is repeated elsewhere when neither it nor its like in the shard was answered so
  // long.
  Duration attempt_timeout = 600ms;
  // The largest SendWindow of reads and of writes to one node. 0: no operation waits, as on a node,
  // whose listeners limit what comes in.
  std::size_t max_window = 0;
  // Unconditional puts and batches yield to other clients (kv/routing/bulk_pacer.h), as deletes of
  // a range always do. The time that they wait for that does not count towards their timeout.
  bool bulk = false;
  // A node that has never answered gets only a tenth of the timeout before another is asked too.
  bool hedge_first_contact = false;
};

class Caller {
 public:
  Caller(Executor& executor, Courier& courier, CallerOptions options = {});
  ~Caller();  // answers what is pending with kCancelled (or kOutcomeUnknown if it was sent)
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;

  std::uint64_t Start(Operation operation, OperationCallback done);
  void Cancel(std::uint64_t id);
  std::size_t under_way() const;  // operations that are not answered yet; a watch never ends
  // A newer map, from whoever heard of it. Older ones are ignored.
  void OfferMap(std::shared_ptr<const ShardMap> map);
  void OfferFormatLevel(FormatLevel level);     // likewise
  std::shared_ptr<const ShardMap> map() const;  // null before the first
  // Those of the map, and the splits that shards have reported since. Null before the first map.
  const std::shared_ptr<const ShardRanges>& ranges() const;
  // The shard has reached that depth, by that epoch at the latest.
  void OfferSplit(ShardAtDepth shard, Epoch epoch);
  // Fetches the map unless a fetch is on its way already; the callback gets kOk or the reason.
  void RefreshMap(Duration timeout, std::function<void(Errc)> done);

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace decree
