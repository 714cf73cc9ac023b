// A request that one shard answers. It knows its shard and its encoding, and the Caller that
// delivers it knows neither. The Caller calls Locate before the first attempt and whenever the
// shards may have changed, and Encode for each attempt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "kv/api/transaction.h"
#include "kv/routing/operation.h"
#include "kv/routing/routing_table.h"

namespace decree {

enum class DeliveryMode : std::uint8_t {
  kRead,          // goes to the leader, and is safe to repeat
  kStaleRead,     // goes to any replica
  kPoll,          // a read that may wait for a change, so its latency says nothing about load
  kWrite,         // carries a session and a sequence number, so that it runs only once
  kRelayedWrite,  // likewise, but the request brings them along
  kOpenSession,   // the Caller's own
};

struct Delivery {
  DeliveryMode mode = DeliveryMode::kRead;
  Duration timeout{};
  RetryPolicy retry = {};
  std::size_t bytes = 0;  // that the request holds in memory
};

struct Destination {
  ShardId shard;
  bool crosses_shards = false;  // the shard coordinates a batch, which may wait for other shards
  bool has_split = false;       // the request is meant for a range that no shard has any more
  NodeId holder = {};           // only this node can answer, because it holds a read snapshot
};

class ShardRequest {
 public:
  explicit ShardRequest(const Delivery& delivery) : delivery_(delivery) {}
  virtual ~ShardRequest() = default;
  const Delivery& delivery() const { return delivery_; }

  // The table has a map.
  virtual Destination Locate(RoutingTable& table) = 0;
  // Sets the method and body of `attempt`. The session is empty unless the mode is kWrite.
  virtual void Encode(const SessionRef& session, RpcRequest& attempt) const = 0;
  // Fills this request's part of the result. Returns false if the body is malformed.
  virtual bool Decode(const std::string& body, OperationResult& result) const = 0;
  // How long the shard may hold that attempt on purpose.
  virtual milliseconds HoldTime(const RpcRequest& /*attempt*/) const { return {}; }
  // Whether it only reads rows of its shard, so that a follower may be able to answer it.
  virtual bool OnlyReadsRows() const { return false; }

 private:
  const Delivery delivery_;
};
using ShardRequestPtr = std::unique_ptr<ShardRequest>;

std::size_t SizeOf(const Operation& operation);

// The operations passed to these must be within the limits (kv/api/limits.h).
ShardRequestPtr MakeGetRequest(Operation&& get);
ShardRequestPtr MakeReadManyRequest(ShardAtDepth shard, const ReadManyRequest& read,
                                    Duration timeout, RetryPolicy retry);
ShardRequestPtr MakeScanRequest(Operation&& scan);
ShardRequestPtr MakeShardCallRequest(Operation&& call);
// A put, delete, claim, mark or skip.
ShardRequestPtr MakeWriteRequest(Operation&& write, std::optional<OnceToken> once);
// Only the claim of an idempotency key may ask for another rule (kv/routing/keyed_batch.h).
ShardRequestPtr MakeBatchRequest(Operation&& batch, std::optional<OnceToken> once,
                                 txn::HomeRule rule = txn::HomeRule::kCounter);
ShardRequestPtr MakeScanShardsRequest(const ScanShardsRequest& scan, Duration timeout,
                                      RetryPolicy retry);
ShardRequestPtr MakePollRequest(ShardAtDepth shard, WatchRequest poll, Duration timeout);
ShardRequestPtr MakeOpenSessionRequest(Destination destination, std::uint64_t client,
                                       Duration timeout);

}  // namespace decree
