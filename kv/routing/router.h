// The entry to the routing layer, for the client library and for a node's own HTTP and embedded
// clients. It checks an operation and hands it to the class that carries it out:
//
//   ConsistentRead: makes one instant of a RangeScan or a KeysRead
//   RangeScan   KeysRead   RangeDelete   KeyedBatch   BulkQueue   WatchHub   read snapshots
//   Caller: one request to one shard, exactly once
//   RoutingTable: the shard map and the leaders
//
// All calls and callbacks run on one executor. A callback may start or cancel operations, and may
// destroy the Router.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "kv/base/executor.h"
#include "kv/routing/caller_options.h"
#include "kv/routing/courier.h"
#include "kv/routing/operation.h"

namespace decree {

class Router {
 public:
  // The executor and the courier must outlive the Router.
  Router(Executor& executor, Courier& courier, CallerOptions options = {});
  ~Router();  // cancels all operations
  Router(const Router&) = delete;
  Router& operator=(const Router&) = delete;

  // Returns an id for Cancel, which is never 0. `done` runs exactly once. It runs inside this call
  // only while the Router is being destroyed.
  std::uint64_t Start(Operation operation, OperationCallback done);
  // Ends the operation inside this call with kCancelled, or with kOutcomeUnknown if a write was
  // sent. Does nothing if it has ended already.
  void Cancel(std::uint64_t id);
  // Zero if nothing but watches is in progress.
  std::size_t under_way() const;
  // Ends the use of Operation::cache for good, and tells the leaders, so that no write waits for
  // it.
  void ReleaseCache();

  // A newer map, from whoever heard of it. Older ones are ignored.
  void OfferMap(std::shared_ptr<const ShardMap> map);
  std::shared_ptr<const ShardMap> map() const;  // null before the first
  // Those of the map, and the splits that shards have reported since. Null before the first map.
  const std::shared_ptr<const ShardRanges>& ranges() const;
  // The shard has reached that depth, by that epoch at the latest.
  void OfferSplit(ShardAtDepth shard, Epoch epoch);
  // Fetches the map unless a fetch is on its way already; the callback gets kOk or the reason.
  void RefreshMap(Duration timeout, std::function<void(Errc)> done);

 private:
  class Runner;
  const std::shared_ptr<Runner> runner_;
};

}  // namespace decree
