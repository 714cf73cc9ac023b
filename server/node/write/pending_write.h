// A client's write on its way through a leader. Everything that must happen when it ends is data
// here, so that no layer has to wrap its reply.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "kv/api/encoded_command.h"
#include "kv/api/rpc.h"
#include "kv/base/ids.h"
#include "kv/base/time.h"
#include "server/node/common/backup_state.h"

namespace decree::store {
class TrackedRange;
}  // namespace decree::store

namespace decree::node {

// How long a request may wait for others, so that its sender still learns why it was refused.
inline Duration MaxWaitWithin(Duration timeout) {
  return timeout - std::max(timeout / 4, std::min<Duration>(timeout / 2, 100ms));
}

struct WriteReply;

class WriteObserver {
 public:
  virtual void OnWriteEnded(const WriteReply& reply, Errc code) = 0;
  // The write has to wait for a lock, or for its ranges. False: too much is waiting.
  virtual bool OnLockWait(WriteReply& reply) = 0;

 protected:
  ~WriteObserver() = default;
};

struct WriteReply {
  RpcReply callback;
  Instant arrived;
  bool timed = false;                 // sampled for the latency histogram
  WriteObserver* observer = nullptr;  // of an admitted write
  // What the write holds of the WriteBudget, and of the WriteGate since when. After a wait for a
  // lock it holds neither, and `gate_bytes` count as lock waiters' instead.
  ShardId shard = {};
  std::size_t budget_bytes = 0;
  std::size_t gate_bytes = 0;
  Instant gate_entered = {};
  Duration timeout = kDefaultTimeout;  // how long its sender waits
  bool waited_for_lock = false;
  std::optional<Depth> depth;                    // of the shard that it is meant for; none: any
  const std::atomic<bool>* read_only = nullptr;  // the node's flag, if a client has sent the write

  // Call exactly once. A write that ends after the store has become read-only may have missed the
  // last backup, so it is not acknowledged.
  void Send(RpcResponse response) const {
    if (observer != nullptr) observer->OnWriteEnded(*this, response.code);
    if (response.code == Errc::kOk && read_only != nullptr && *read_only) {
      return callback({.code = Errc::kOutcomeUnknown, .detail = kReadOnlyStore});
    }
    callback(std::move(response));
  }
};

struct PendingWrite {
  EncodedCommand command;
  WriteReply reply;
  std::size_t touched_bytes = 0;  // of the values that it writes again or checks, roughly
  std::vector<std::shared_ptr<store::TrackedRange>> ranges;  // if it has waited for them
  std::shared_ptr<const void> uncached;  // after a wait for revocations: nobody caches its keys
};

// As a client asks for it. The other commands only complete or support such writes.
inline bool ChangesKeys(const CommandView& command) {
  return command.kind == CommandKind::kPut || command.kind == CommandKind::kDelete ||
         command.kind == CommandKind::kBatch || command.kind == CommandKind::kCrossShardBatch;
}

// Marks, fences and steps without operations release what others wait for.
inline bool IsExemptFromAdmission(const CommandView& command) {
  return command.kind == CommandKind::kMark || command.kind == CommandKind::kFence ||
         (command.kind == CommandKind::kTransactionStep && command.ops.empty());
}

}  // namespace decree::node
