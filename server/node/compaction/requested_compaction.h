// Runs the compaction of one replica that an operator asked for, and keeps its result.
#pragma once

#include <cstdint>
#include <optional>

#include "kv/engine/engine.h"
#include "server/node/common/node_rpc.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

class RequestedCompaction {
 public:
  RequestedCompaction(const ReplicaContext& context, store::Engine& engine)
      : context_(context), engine_(engine) {}

  // Starts a compaction unless `id` is that of the previous call.
  const CompactProgress& Poll(std::uint64_t id);

 private:
  const ReplicaContext& context_;
  store::Engine& engine_;
  std::optional<std::uint64_t> id_;
  CompactProgress progress_;
};

}  // namespace decree::node
