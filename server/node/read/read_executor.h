// Runs a replica's client reads once they are allowed: on the worker if the data is in memory, and
// otherwise on the disk's read threads. Either way a read sees at least the state at its call.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "kv/api/read_many.h"
#include "kv/engine/pending_rows.h"
#include "kv/state/kv_reads.h"
#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/context/tombstone_tracker.h"

namespace decree::node {

// One shard's part of a scan of several shards.
struct ShardScan {
  store::PageBounds bounds;           // without its end
  std::shared_ptr<const void> owner;  // of the strings in `bounds`
  // Locks are checked up to here and not only to the cut, since the page also tells where the next
  // key is.
  std::shared_ptr<const std::string> end;
  // Where the page stops: it replaces the end, or the start of a reverse scan. It may come closer
  // while the read waits for its barrier. Read on the replica's worker only.
  std::shared_ptr<const std::string> cut;
  bool count_only = false;
  Consistency consistency = Consistency::kLinearizable;
  // The result, if the response is kOk. Otherwise a read thread may still write to it.
  std::shared_ptr<ShardPage> page;
};

// Fills in the scan's page, and returns an empty body. `cut` is a copy of the scan's.
Result<std::string> ReadPart(const store::RowView& view, const ShardScan& scan,
                             std::string_view cut, ShardTime time, const ShardRange& range,
                             store::ReadMode mode);

// A read that looks at the replica itself, such as the pin of a view.
struct ReplicaRead {
  std::optional<std::string> prefix;  // of the keys whose locks it waits for
  std::function<void(RpcReply&&)> run;
};

class ReadExecutor {
 public:
  ReadExecutor(const ReplicaContext& context, store::PendingRows& engine,
               const store::KvMachine& kv, TombstoneTracker& tombstones)
      : context_(context), engine_(engine), tombstones_(tombstones), kv_(kv) {}
  ReadExecutor(const ReadExecutor&) = delete;
  ReadExecutor& operator=(const ReadExecutor&) = delete;

  // Empty if the row is not in memory, or cannot be read. The caller then submits the request.
  std::optional<Result<ReadResult>> TryRead(const ReadRequest& request);
  void Execute(const ReadRequest& request, RpcReply&& reply);
  void Execute(const ReadManyRequest& request, RpcReply&& reply);
  void Execute(const txn::ReadBatch& request, RpcReply&& reply);
  void Execute(const ScanRequest& request, RpcReply&& reply);
  void Execute(const ShardScan& scan, RpcReply&& reply);  // the response has no body
  static void Execute(const ReplicaRead& read, RpcReply&& reply) { read.run(std::move(reply)); }
  // Answers the reads that are still in the background.
  void Close(const RpcResponse& answer);
  std::uint32_t UsagePercent() const;  // of the limit on reads in the background

 private:
  using Body = Result<std::string>;  // an encoded result
  struct Pending {
    RpcReply reply;
    Instant started;
    Depth depth = 0;
  };

  // `read` takes a view and a ReadMode. It is repeated on a read thread if it would block.
  template <class Read>
  void Scan(std::string_view prefix, Read read, RpcReply&& reply);
  void Answer(Body body, const RpcReply& reply) const;
  // Keeps the reply and returns what completes it from any thread. Empty if the read was refused.
  std::function<void(Body)> Defer(RpcReply&& reply);
  void Finish(std::uint64_t id, Body body);

  const ReplicaContext& context_;
  store::PendingRows& engine_;
  TombstoneTracker& tombstones_;
  const store::KvMachine& kv_;

  std::map<std::uint64_t, Pending> pending_;
  std::uint64_t last_id_ = 0;
  std::string missed_key_;  // that TryRead last failed to find in memory; no key is empty
};

}  // namespace decree::node
