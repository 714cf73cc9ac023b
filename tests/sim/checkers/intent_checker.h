// A reference model of the transaction protocol (docs/internals/transactions.md), built from the
// commands and results in the logs of all shards. It finds a broken rule when the step is applied,
// whether or not a client ever sees the effect.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/api/transaction.h"
#include "server/node/common/host_watch.h"
#include "tests/sim/env/world.h"

namespace decree::sim {

struct LoggedCommand {
  ShardId shard;
  Slot slot;
  WallMs time_ms = 0;  // replicated
  const Command& command;
  const CommandResult& result;
};

// A shard's part of a transaction, in the form of a batch within that shard.
struct ExecutedPart {
  Command batch;
  CommandResult result;
};

class IntentChecker {
 public:
  explicit IntentChecker(World& world) : world_(world) {}

  // Takes every command once, in the order of its log. Returns what a Decide or Resolve executed.
  std::optional<ExecutedPart> OnCommand(const LoggedCommand& logged);
  void OnWrite(const LoggedCommand& logged, const std::string& key);
  void OnSplit(ShardId parent, ShardId child, Slot slot);
  // Compares the replica that is furthest ahead with the model.
  void OnRun(ShardId shard, const node::AppliedRun& run);

  // The intents and decision records that shards hold, in words. Empty: there are none.
  std::string Leftovers() const;
  std::uint64_t judged() const { return judged_; }  // steps

  // Is told of every step that succeeded. It must act in an event of its own.
  std::function<void(const LoggedCommand&, const txn::Step&)> on_step;

 private:
  struct Intent {
    txn::LogPosition position;
    std::vector<BatchOp> ops;
    CommandResult answer;
  };
  struct Shard {
    std::map<txn::AttemptId, Intent> intents;
    std::map<txn::AttemptId, std::string> results;  // of committed intents, encoded
    std::map<std::uint64_t, WallMs> fences;         // when each expires
    Slot compared;
    std::size_t decisions = 0;
  };

  void OnFence(const LoggedCommand& logged);
  void OnPrepare(const LoggedCommand& logged, const txn::Prepare& prepare);
  std::optional<ExecutedPart> OnDecide(const LoggedCommand& logged, const txn::Decide& decide);
  std::optional<ExecutedPart> OnResolve(const LoggedCommand& logged, const txn::Resolve& resolve);
  void OnQuery(const LoggedCommand& logged, const txn::Query& query);
  void CheckUnlocked(const LoggedCommand& logged, const BatchOp& used);
  void CheckRows(ShardId shard, const txn::ShardState& state, const node::AppliedRun& run);
  void Fail(ShardId shard, Slot slot, const char* rule, const std::string& what);

  World& world_;
  std::map<ShardId, Shard> shards_;
  std::map<txn::AttemptId, txn::Decision> commits_;
  std::set<txn::AttemptId> aborts_;
  std::uint64_t judged_ = 0;
};

}  // namespace decree::sim
