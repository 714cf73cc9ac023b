// The writes that wait at a leader until no client may serve their keys from its cache.
#pragma once

#include <vector>

#include "server/node/context/cache_holders.h"
#include "server/node/context/replica_context.h"
#include "server/node/write/pending_write.h"

namespace decree::node {

class RevocationQueue {
 public:
  RevocationQueue(const ReplicaContext& context, CacheHolders& holders)
      : context_(context), holders_(holders) {}

  // Revokes all keys that the command may change. True: it may be proposed now.
  bool Revoke(const CommandView& command) { return holders_.empty() || RevokeKeys(command); }
  // For a write that may not. Its keys stay uncached until it is proposed, or it could wait for
  // ever.
  void Add(PendingWrite&& write);
  std::vector<PendingWrite> TakeUnblocked();  // in the order of their arrival
  void Refuse(const RpcResponse& answer);
  bool HasWaiting() const { return !waiting_.empty(); }

 private:
  bool RevokeKeys(const CommandView& command);

  const ReplicaContext& context_;
  CacheHolders& holders_;
  std::vector<PendingWrite> waiting_;
};

}  // namespace decree::node
