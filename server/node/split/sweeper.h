// X12: the part of a shard's leader that removes the keys which a split gave to the other half. It
// finds them on a read thread and deletes them through the log, so that replicas stay equal.
// Format level 3 only: SplitCompactor and Recounter replace it.
#pragma once

#include <cstdint>

#include "consensus/replica.h"
#include "kv/engine/engine.h"
#include "kv/state/kv_reads.h"
#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/write/write_pipeline.h"

namespace decree::node {

class Sweeper {
 public:
  Sweeper(const ReplicaContext& context, HostLoop& loop, const consensus::Replica& replica,
          store::Engine& engine, const store::StateMachine& machine, WritePipeline& writes)
      : context_(context),
        loop_(loop),
        replica_(replica),
        engine_(engine),
        machine_(machine),
        writes_(writes) {}

  void RunIfDue();
  Instant deadline() const;  // for RunIfDue

 private:
  void Propose(Depth depth, Result<store::ForeignKeys> found);
  void EndStep(bool succeeded);

  const ReplicaContext& context_;
  HostLoop& loop_;
  const consensus::Replica& replica_;
  store::Engine& engine_;
  const store::StateMachine& machine_;
  WritePipeline& writes_;
  bool stepping_ = false;
  Instant next_step_;
  std::uint64_t writes_counted_ = 0;
};

}  // namespace decree::node
