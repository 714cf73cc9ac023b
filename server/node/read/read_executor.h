// Runs clients' reads once they are allowed: on the worker if the data is in memory, and otherwise
// on the disk's read threads. Either way a read sees at least the state of its RowSource at the
// call, and gets exactly one response, on the worker.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "kv/api/read_many.h"
#include "kv/base/scope.h"
#include "kv/state/kv_reads.h"
#include "server/node/context/host_env.h"
#include "server/node/read/row_source.h"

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
  // Not null: it only confirms this read, which also belongs to `owner`.
  const StampedRead* confirm = nullptr;

  txn::ScanRange range() const {
    return {std::string(bounds.prefix), std::string(bounds.start), *end};
  }
};

// A read that looks at the replica itself, such as the pin of a view.
struct ReplicaRead {
  std::optional<std::string> prefix;  // of the keys whose locks it waits for
  std::function<void(RpcReply&&)> run;
};

class ReadExecutor {
 public:
  using Body = Result<std::string>;  // an encoded result
  using Respond = std::function<RpcResponse(Body)>;

  // All sources that it is given must be on that disk.
  ReadExecutor(HostEnv& env, DiskHealth& disk, Respond respond)
      : env_(env), disk_(disk), respond_(std::move(respond)) {}
  ReadExecutor(const ReadExecutor&) = delete;
  ReadExecutor& operator=(const ReadExecutor&) = delete;

  // Empty if the row is not in memory, or cannot be read. The caller then submits the request.
  std::optional<Result<ReadResult>> TryRead(const RowSource& rows, const ReadRequest& request);
  void Execute(const RowSource& rows, const ReadRequest& request, RpcReply&& reply);
  void Execute(const RowSource& rows, const ReadManyRequest& request, RpcReply&& reply);
  void Execute(const RowSource& rows, const txn::ReadBatch& request, RpcReply&& reply);
  void Execute(const RowSource& rows, const ScanRequest& request, RpcReply&& reply);
  // The response has no body.
  void Execute(const RowSource& rows, const ShardScan& scan, RpcReply&& reply);
  static void Execute(const RowSource& /*rows*/, const ReplicaRead& read, RpcReply&& reply) {
    read.run(std::move(reply));
  }

  // Answers the reads that are in the background. What they find is then dropped.
  void Refuse(const RpcResponse& answer);
  bool HasWaiting() const { return !pending_.empty(); }
  std::size_t pending() const { return pending_.size(); }

 private:
  struct Pending {
    RpcReply reply;
    ShardId shard;
    Instant started;
  };

  // `read` takes a view and a ReadMode. It is repeated on a read thread if it would block.
  template <class Read>
  void Scan(const RowSource& rows, std::string_view prefix, Read read, RpcReply&& reply);
  // Keeps the reply and returns what completes it from any thread. Empty if the read was refused.
  std::function<void(Body)> Defer(const RowSource& rows, RpcReply&& reply);
  void Finish(std::uint64_t id, Body body);

  HostEnv& env_;
  DiskHealth& disk_;
  const Respond respond_;

  std::map<std::uint64_t, Pending> pending_;
  std::uint64_t last_id_ = 0;
  std::string missed_key_;  // that TryRead last failed to find in memory; no key is empty
  Scope scope_;
};

}  // namespace decree::node
