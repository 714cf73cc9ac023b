// What a TransferController asks its caller to do. Each comment names the event that answers it.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/base/format_level.h"
#include "kv/base/time.h"
#include "server/node/transfer/staging_job.h"

namespace decree::node {
namespace transfer {

// Ask a member for the list of its files: OnOpened.
struct Open {
  NodeId to;
  RpcRequest request;
};
// Ask for a chunk: OnChunk.
struct Read {
  NodeId to;
  RpcRequest request;
  std::uint64_t chunk = 0;
};
// Send a call and ignore its answer.
struct Notify {
  NodeId to;
  RpcRequest request;
};
// OnChunkTimer.
struct ChunkTimer {
  Instant at;
  std::uint64_t chunk = 0;
};
// OnKeepAliveTimer.
struct KeepAliveTimer {
  Instant at;
};
// Set the reservation of disk space, and create the staging area if there is none: OnReserved.
// It is the last action of its list, and must be answered before any other event.
struct Reserve {
  std::uint64_t bytes = 0;
};
// These bytes of the reservation are now on the disk.
struct Consume {
  std::uint64_t bytes = 0;
};
// Delete the staging area, because no later transfer can use it. No job is running.
struct Discard {};
// Report the result. No job is running. After a success, the staging area is ready to commit.
struct Finish {
  Status status;
};

}  // namespace transfer

// A StagingJob is answered by OnJobDone.
using TransferAction =
    std::variant<transfer::Open, transfer::Read, transfer::Notify, transfer::ChunkTimer,
                 transfer::KeepAliveTimer, transfer::Reserve, transfer::Consume, StagingJob,
                 transfer::Discard, transfer::Finish>;
using TransferActions = std::vector<TransferAction>;

}  // namespace decree::node
