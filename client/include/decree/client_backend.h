// What carries a Client's calls: connections to a cluster (client/src/remote_backend.h) or the
// workers of an embedded node (server/embedded/public_node.cc). Programs that use Decree have no
// business here; the header is public because the embedded node, in another library, implements it.
//
// Every callback runs exactly once, never inside the call that takes it, on a thread of the
// backend. All methods are thread-safe.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "decree/types.h"

namespace decree {

struct Operation;        // kv/routing/operation.h
struct OperationResult;  // kv/routing/operation.h
struct ReadResult;       // kv/api/command.h
struct ReadSnapshotId;   // kv/api/read_snapshot.h
struct AdminCall;        // decree/client.h
struct AdminReply;       // decree/client.h
struct KeyRange;         // kv/routing/key_scan.h
struct ScanRowView;      // kv/routing/key_scan.h
class CacheTable;        // kv/routing/cache/cache_table.h
class ShardRanges;       // kv/api/shard_ranges.h

class ClientBackend {
 public:
  virtual ~ClientBackend() = default;

  // A number for Start and Cancel; unique in this backend. Given out before the call starts, so
  // that a cancellation can be wired up first.
  std::uint64_t NewCall() { return next_call_.fetch_add(1, std::memory_order_relaxed); }

  virtual void Start(std::uint64_t call, Operation operation,
                     std::function<void(OperationResult&&)> done) = 0;
  // A linearizable read by the calling thread itself: kOk and a row, or kNotFound. Nothing: it
  // takes a Start.
  virtual std::optional<Errc> ReadHere(std::string_view /*key*/, ReadResult& /*row*/) {
    return std::nullopt;
  }
  // The call answers soon: kCancelled, or kOutcomeUnknown for a write that was sent. An unknown or
  // finished number is nothing.
  virtual void Cancel(std::uint64_t call) = 0;
  virtual void Admin(AdminCall call, std::function<void(Result<AdminReply>)> done) = 0;
  // How many shards the cluster has; from the shard map, fetched if there is none yet.
  virtual void CountShards(std::chrono::milliseconds timeout,
                           std::function<void(Result<std::uint32_t>)> done) = 0;
  virtual void Post(std::function<void()> task) = 0;
  // True on a thread that runs callbacks, of this or of another backend: waiting there for a
  // callback could wait for ever.
  virtual bool OnOwnThread() const = 0;
  // True once calls under way may never be answered: what carries them has broken down. A blocking
  // call gives up then; handlers are called at the latest when the backend's node is destroyed.
  virtual bool Failed() const { return false; }
  // True in a child made by fork, which does not have the backend's threads.
  virtual bool Inherited() const { return false; }
  // Cancels everything; every callback has run soon after. Never waits for the network, nor, on a
  // thread that runs callbacks, for anything else. Calls made later answer kShuttingDown or
  // kCancelled.
  virtual void Close() = 0;
  // A hint for grouping keys, at least as new as the last CountShards. Null: one shard or unknown.
  virtual std::shared_ptr<const ShardRanges> KnownRanges() const { return nullptr; }
  // Like ReadHere, for the other reads. An absent key has version 0, and `rows` stays empty or gets
  // an entry for each key. False or an empty entry: it takes a Start.
  virtual bool ReadStaleHere(std::string_view /*key*/, ReadResult& /*row*/) { return false; }
  virtual void ReadManyHere(const std::vector<std::string>& /*keys*/, Consistency /*consistency*/,
                            std::vector<std::optional<ReadResult>>& /*rows*/) {}
  // Visits a page and returns whether it is the last. Without a result, its rows are void.
  virtual std::optional<bool> ScanHere(const KeyRange& /*range*/,
                                       const std::function<void(const ScanRowView&)>& /*visit*/) {
    return std::nullopt;
  }
  virtual std::optional<std::uint64_t> CountHere(const KeyRange& /*range*/) { return std::nullopt; }
  // A backend whose reads on the calling thread are those of the snapshot. Null: there are none.
  virtual std::shared_ptr<ClientBackend> HereAsOf(
      const std::shared_ptr<const ReadSnapshotId>& /*snapshot*/) {
    return nullptr;
  }
  // How often the backend has followed its store to a restored cluster. Calls that this ends are
  // answered after the count has grown.
  virtual std::uint64_t RestoresFollowed() const { return 0; }
  // What a get tries first, and fills through Operation::cache. It lives as long as the backend.
  virtual CacheTable* Cache() const { return nullptr; }

 private:
  std::atomic<std::uint64_t> next_call_{1};
};

}  // namespace decree
