// Keeps a change of leader from wasting a snapshot. A new leader lacks the log that follows the
// snapshot, but the sender and the former leader have retained it. A replica that is catching up
// therefore asks all voters for the log before it fetches another snapshot.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "consensus/replica.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

class LogSearch {
 public:
  LogSearch(const ReplicaContext& context, const consensus::Replica& replica)
      : context_(context), replica_(replica) {}

  void OnTransferInstalled() { after_snapshot_ = true; }
  // Call this for every message that arrives, even if there is no memory to process it.
  void OnMessage(const consensus::Message& message);
  // Call this whenever consensus asks for a snapshot. It returns the requests to send instead,
  // which may be empty, or none if the snapshot should be fetched.
  std::optional<std::vector<consensus::Outgoing>> OnLogMissing(std::uint64_t shard_bytes);

 private:
  const ReplicaContext& context_;
  const consensus::Replica& replica_;

  bool after_snapshot_ = false;  // and it has not caught up since
  Slot wanted_;                  // 0: no search is running
  Instant deadline_;
  Instant next_request_;
};

}  // namespace decree::node
