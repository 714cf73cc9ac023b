// Corrects a shard's numbers of keys and bytes after a split. The leader counts its own keys in one
// view, and proposes the difference from the counters of that moment.
#pragma once

#include <memory>

#include "consensus/replica.h"
#include "kv/api/split.h"
#include "kv/engine/engine.h"
#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/split/split_compactor.h"
#include "server/node/write/write_pipeline.h"

namespace decree::node {

class Recounter {
 public:
  Recounter(const ReplicaContext& context, HostLoop& loop, const consensus::Replica& replica,
            store::Engine& engine, const store::StateMachine& machine, WritePipeline& writes,
            const SplitCompactor& compactor)
      : context_(context),
        loop_(loop),
        replica_(replica),
        engine_(engine),
        machine_(machine),
        writes_(writes),
        compactor_(compactor) {}

  void RunIfDue();
  Instant deadline() const;  // for RunIfDue
  void Close() { ReleaseView(); }

 private:
  void CountMore(store::OwnCount count);
  void OnCounted(const Result<store::OwnCount>& count);
  void ProposeRecount();
  bool IsOutdated() const;
  void ReleaseView();
  void Pause();

  const ReplicaContext& context_;
  HostLoop& loop_;
  const consensus::Replica& replica_;
  store::Engine& engine_;
  const store::StateMachine& machine_;
  WritePipeline& writes_;
  const SplitCompactor& compactor_;

  bool running_ = false;
  Instant next_attempt_;
  std::shared_ptr<const store::RowView> view_;
  // Begins as the counters of the view. The own keys are taken off once all are counted.
  Recount recount_;
  bool counted_ = false;
};

}  // namespace decree::node
