// The part of a shard's leader that ends transactions without their coordinator (T7). As a
// participant it asks the home about intents that are overdue or in an older request's way. As a
// home it resolves commits that the coordinator left unfinished, and removes decision records.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/write/write_pipeline.h"

namespace decree::node {

class TransactionRecovery {
 public:
  TransactionRecovery(const ReplicaContext& context, const consensus::Replica& replica,
                      const store::KvMachine& kv, WritePipeline& writes)
      : context_(context), replica_(replica), kv_(kv), writes_(writes) {}

  const ReplicaContext& context() const { return context_; }
  // Has the home abort the attempt unless it is decided, then resolves the intent accordingly.
  void Query(const txn::Attempt& attempt);
  // All participants have resolved this commit, so its record may go at its deadline.
  void OnResolved(txn::AttemptId id);
  void OnNotLeader() { resolved_.clear(); }
  // Why the last query to that home got no decision. Null if it got one, or there was none.
  const std::string* FailureOf(ShardId home) const;

  void RunIfDue();
  Instant deadline() const { return HasWork() ? next_run_ : kNever; }

 private:
  bool HasWork() const { return !kv_.transactions().empty() && replica_.ReadyLeader(); }
  bool Begin(ShardId home, txn::AttemptId id);  // false: it is in progress, or too many are
  void End(ShardId home, txn::AttemptId id);
  void QueryOverdueIntents(WallMs now);
  void CleanUpDecisions(WallMs now);
  void ResolveAll(const txn::Decision& decision);
  void Propose(const txn::Step& step, std::function<void()> done);

  const ReplicaContext& context_;
  const consensus::Replica& replica_;
  const store::KvMachine& kv_;
  WritePipeline& writes_;

  // By home, so that one without a quorum does not hold up the others.
  std::map<ShardId, std::set<txn::AttemptId>> in_progress_;
  std::map<ShardId, std::string> failures_;
  std::set<txn::AttemptId> resolved_;
  std::size_t resolves_ = 0;  // without an answer
  bool forgetting_ = false;
  Instant next_run_;
};

}  // namespace decree::node
