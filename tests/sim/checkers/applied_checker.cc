#include "tests/sim/checkers/applied_checker.h"

#include <algorithm>

#include "consensus/split.h"
#include "kv/api/limits.h"
#include "kv/api/payload.h"
#include "kv/base/frame.h"
#include "kv/engine/row_digest.h"
#include "kv/routing/idempotency.h"
#include "kv/routing/operation.h"
#include "kv/state/kv_rows.h"

namespace decree::sim {

std::uint64_t HashOfWrite(bool put, const std::string& key, const std::string& value) {
  return Hash64((put ? "p" : "d") + std::to_string(key.size()) + key + (put ? value : ""));
}

namespace {

struct ExecutedOp {
  BatchOp op;
  BatchOpResult result;
  std::string sum;  // of an add
};

std::uint64_t HashOfOp(const BatchOp& op) {
  return Hash64(Encode(op.kind) + Encode(op.key) + op.value);
}

std::vector<ExecutedOp> WritesOf(const Command& command, const CommandResult& result) {
  std::vector<ExecutedOp> writes;
  if (result.code != Errc::kOk) return writes;
  if (command.kind == CommandKind::kPut || command.kind == CommandKind::kDelete) {
    const bool put = command.kind == CommandKind::kPut;
    writes.push_back({{put ? BatchOpKind::kPut : BatchOpKind::kDelete, command.key, command.value},
                      {result.version, result.created}});
  }
  const std::size_t ops = command.kind == CommandKind::kBatch ? command.ops.size() : 0;
  for (std::size_t i = 0; i < ops && i < result.ops.size(); ++i) {
    const bool adds = command.ops[i].kind == BatchOpKind::kAdd;
    writes.push_back({command.ops[i], result.ops[i], adds ? result.values.at(i) : ""});
  }
  std::erase_if(writes, [](const ExecutedOp& write) {
    return write.op.kind == BatchOpKind::kDelete ? !write.result.created : !Writes(write.op.kind);
  });
  return writes;
}

Command ToCommand(const Operation& operation) {
  Command command;
  command.kind = KindOf(operation);
  command.key = operation.key;
  command.value = operation.value;
  command.ops = operation.ops;
  return command;
}

}  // namespace

void AppliedChecker::Fail(ReplicaKey key, Slot slot, const std::string& what) {
  world_.Fail("replica " + ToString(key) + " at slot " + ToString(slot) + ": " + what);
}

void AppliedChecker::Called(const Operation& operation) {
  if (operation.kind == OperationKind::kPut) {
    ++puts_[HashOfOp({BatchOpKind::kPut, operation.key, operation.value})].called;
  }
  for (const BatchOp& op : operation.ops) {
    if (op.kind == BatchOpKind::kPut || op.kind == BatchOpKind::kAdd) ++puts_[HashOfOp(op)].called;
  }
}

ShardId AppliedChecker::LogOf(ShardId shard, Slot slot) const {
  while (shard != kPlacementShard && shard.value >= ranges_.roots()) {
    const auto born = born_at_.find(shard);
    if (born != born_at_.end() && born->second <= slot) break;
    shard = ParentOf(shard);
  }
  return shard;
}

// The first replica to apply a Split finds the parent's history complete up to it.
void AppliedChecker::Fork(const ShardRange& divided, Slot slot) {
  const ShardId parent = divided.shard;
  const ShardRange child = divided.Upper();
  if (!born_at_.emplace(child.shard, slot).second) return;
  ranges_.Learn({child.shard, child.depth});
  times_[child.shard] = times_[parent];
  for (auto it = writes_.lower_bound({parent, 0}); it != writes_.end(); ++it) {
    if (it->first.first != parent) break;
    writes_.emplace(std::pair(child.shard, it->first.second), it->second);
  }
  for (const auto& [name, result] : session_results_) {
    const auto& [shard, client, opened, sequence] = name;
    if (shard != parent) continue;
    session_results_.emplace(SessionCommand(child.shard, client, opened, sequence), result);
  }
  intents_.OnSplit(parent, child.shard, slot);
}

void AppliedChecker::Applied(ReplicaKey key, const node::AppliedRun& run) {
  for (std::size_t i = 0; i < run.decrees.size(); ++i) {
    const consensus::ChosenDecree& chosen = run.decrees[i];
    if (const auto divided = consensus::DividedRange(chosen.decree)) Fork(*divided, chosen.slot);
    CompareSlot({LogOf(key.shard, chosen.slot), key.replica}, chosen, run.results[i]);
  }
  key.shard = LogOf(key.shard, run.decrees.back().slot);
  CompareMachine(key, run);
  intents_.OnRun(key.shard, run);
  const bool mark = run.results.back().has_mark;
  if (!mark && run.decrees.back().slot.value % kRowsEvery != 0) return;
  CompareRows(key, run);
  CheckSwept(key, run);
}

void AppliedChecker::CheckSwept(ReplicaKey key, const node::AppliedRun& run) {
  const store::MachineFacts& facts = run.machine.facts();
  const store::SplitFacts& split = facts.split;
  if (split.range.depth == 0) return;
  const bool may_have_foreign = dynamic_cast<const store::KvMachine&>(run.machine).HasForeignRows();
  const auto view = run.rows.View();
  const auto cursor = view->NewCursor();
  std::pair<std::uint64_t, std::uint64_t> keys_and_bytes;
  // Both kinds of rows end with the key.
  for (const std::string& first : {store::DataKey(""), store::ExpiryKey(0, "")}) {
    for (cursor->Seek(first); cursor->Valid() && cursor->key()[0] == first[0]; cursor->Next()) {
      const std::string found(cursor->key().substr(first.size()));
      const bool own = Owns(split.range, found);
      if (!own && !may_have_foreign) {
        return Fail(key, facts.applied, "the sweep has left a row of " + found);
      }
      if (!own || first != store::DataKey("")) continue;
      ++keys_and_bytes.first;
      keys_and_bytes.second += found.size() + store::ParseDataValue(cursor->value())->value.size();
    }
    if (!cursor->status()) return;
  }
  if (!split.sweep_from && keys_and_bytes != std::pair(facts.keys, facts.data_bytes)) {
    Fail(key, facts.applied, "the sweep has left wrong counters");
  }
}

void AppliedChecker::CompareSlot(ReplicaKey key, const consensus::ChosenDecree& decree,
                                 const store::AppliedSlot& applied) {
  const std::uint64_t decree_hash = Hash64(Encode(decree.decree));
  const std::uint64_t results_hash = Hash64(Encode(applied.results));
  world_.Trace("applied", 0, key.replica.value, decree_hash ^ (results_hash << 1));
  const auto [known, fresh] = slots_.try_emplace({key.shard, decree.slot});
  SlotFacts& facts = known->second;
  if (fresh) {
    facts.decree = decree_hash;
    facts.results = results_hash;
    return ReadCommands(key.shard, decree, applied);
  }
  ++slots_compared_;
  if (facts.decree != decree_hash) Fail(key, decree.slot, "applied another decree than a peer");
  if (facts.results != results_hash) Fail(key, decree.slot, "got other results than a peer");
}

void AppliedChecker::CompareMachine(ReplicaKey key, const node::AppliedRun& run) {
  const store::MachineFacts& facts = run.machine.facts();
  const std::uint64_t hash =
      1 | Hash64(Encode(facts) + Encode(facts.clock_offset_ms) + Encode(facts.apply_hash) +
                 Encode(facts.split) + Encode(facts.limits));
  std::uint64_t& known = slots_[{key.shard, run.decrees.back().slot}].machine;
  if (known == 0) known = hash;
  if (known != hash) Fail(key, run.decrees.back().slot, "its machine's facts are not a peer's");
}

void AppliedChecker::CompareRows(ReplicaKey key, const node::AppliedRun& run) {
  const Slot slot = run.decrees.back().slot;
  const Result<std::string> digest =
      store::DigestRows(*run.rows.View(), run.machine.facts().hidden().DigestSkip());
  if (!digest) return;  // a disk that cannot be read is another matter
  std::string& known = slots_[{key.shard, slot}].rows;
  if (known.empty()) {
    known = *digest;
    return;
  }
  ++rows_compared_;
  if (known != *digest) Fail(key, slot, "its rows are not a peer's");
}

void AppliedChecker::ReadCommands(ShardId shard, const consensus::ChosenDecree& decree,
                                  const store::AppliedSlot& applied) {
  if (decree.decree.kind != consensus::DecreeKind::kCommandBatch) return;
  const auto payload = DecodePayload(View(decree.decree.payload));
  if (!payload || !*payload) return;
  const std::optional<CommandBatch>& batch = *payload;
  // An election can choose a batch of an old ballot after one of a newer ballot.
  times_[shard] = std::max(times_[shard], batch->time_ms);
  if (batch->commands.size() != applied.results.size()) return;
  for (std::size_t i = 0; i < applied.results.size(); ++i) {
    const LoggedCommand logged{shard, decree.slot, times_[shard], batch->commands[i],
                               applied.results[i]};
    NoteSession(logged);
    NoteWrites(logged);
    if (const std::optional<ExecutedPart> part = intents_.OnCommand(logged)) {
      NoteWrites({shard, decree.slot, logged.time_ms, part->batch, part->result});
    }
  }
}

void AppliedChecker::NoteSession(const LoggedCommand& logged) {
  const SessionRef& session = logged.command.session;
  const Errc code = logged.result.code;
  if (session.client == 0 || session.opened == 0 || code == Errc::kSessionExpired) return;
  if (logged.command.kind == CommandKind::kOpenSession) return;
  const std::uint64_t hash = Hash64(Encode(logged.result));
  const SessionCommand name(logged.shard, session.client, session.opened, session.sequence);
  // A lock conflict or an aborted attempt is no answer, so it may precede one but not follow it.
  const bool step = logged.command.kind == CommandKind::kTransactionStep;
  const bool transient = code == Errc::kLocked || (step && code == Errc::kConflict);
  if (transient && !session_results_.contains(name)) return;
  const auto [known, fresh] = session_results_.emplace(name, hash);
  if (known->second == hash) return;
  world_.Fail("shard " + ToString(logged.shard) + " at slot " + ToString(logged.slot) +
              ": command " + std::to_string(session.sequence) + " of session " +
              std::to_string(session.client) + " has a second result");
}

void AppliedChecker::NoteWrites(const LoggedCommand& logged) {
  const Command& command = logged.command;
  for (const auto& [op, result, sum] : WritesOf(command, logged.result)) {
    const OnceToken once = command.once.value_or(OnceToken{});
    const Write write{logged.slot,
                      HashOfOp(op),
                      Hash64(sum),
                      {command.session.client, command.session.sequence},
                      {once.name_high, once.name_low},
                      logged.time_ms};
    const auto [known, fresh] = writes_.emplace(std::pair(logged.shard, result.version), write);
    const Write& first = known->second;
    const bool repeat =
        (first.session == write.session && write.session.first != 0) ||
        (first.once == write.once && command.once && first.command == write.command);
    if (fresh && ranges_.splits() > 0 && !Owns(ranges_.RangeOf(logged.shard), op.key)) {
      world_.Fail("shard " + ToString(logged.shard) + " at slot " + ToString(logged.slot) +
                  " writes " + op.key + ", which a split gave to another shard");
    }
    if (fresh) {
      intents_.OnWrite(logged, op.key);
      NoteValue(logged, op, result, sum);
      NotePut(logged.shard, write, op.key);
    }
    if (fresh || repeat) continue;
    world_.Fail("shard " + ToString(logged.shard) + " at slot " + ToString(logged.slot) +
                ": version " + std::to_string(result.version) + " was given out at slot " +
                ToString(first.slot) + " already");
  }
}

void AppliedChecker::NoteValue(const LoggedCommand& logged, const BatchOp& op,
                               const BatchOpResult& result, const std::string& sum) {
  written_keys_.push_back(op.key);
  Row& row = rows_[op.key];
  row.shard = logged.shard;
  if (op.kind == BatchOpKind::kAdd) {
    const std::int64_t before = result.created ? 0 : ParseCounter(row.value).value_or(0);
    if (sum != std::to_string(before + ParseCounter(op.value).value_or(0))) {
      world_.Fail("shard " + ToString(logged.shard) + " at slot " + ToString(logged.slot) +
                  ": wrong sum " + sum + " of " + row.value + " and " + op.value + " in " + op.key);
    }
  }
  if (op.kind != BatchOpKind::kTouch) row.value = op.kind == BatchOpKind::kAdd ? sum : op.value;
  if (!on_write) return;
  const bool put = op.kind != BatchOpKind::kDelete;
  on_write(logged.shard, {HashOfWrite(put, op.key, row.value), result.version, put, op.key,
                          put && result.created});
}

void AppliedChecker::NotePut(ShardId shard, const Write& write, const std::string& key) {
  const auto puts = puts_.find(write.command);
  if (puts == puts_.end() || ++puts->second.executed <= puts->second.called) return;
  world_.Fail("shard " + ToString(shard) + " at slot " + ToString(write.slot) + ": a put of " +
              key + " was executed more often than it was called");
}

void AppliedChecker::Answered(const Operation& operation, const OperationResult& result,
                              const std::function<bool(ShardId, Slot)>& chosen) {
  if (result.code != Errc::kOk) return;
  for (const auto& [op, done, sum] : WritesOf(ToCommand(operation), result.command)) {
    // The answer to a batch names only its home.
    const auto row = rows_.find(op.key);
    const bool elsewhere = operation.kind == OperationKind::kBatch && row != rows_.end();
    const ShardId named = elsewhere ? row->second.shard : *result.shard;
    const ShardId shard = ranges_.splits() > 0 ? ranges_.Locate(op.key) : named;
    const auto write = writes_.find({shard, done.version});
    const std::string what =
        "an acknowledged write of " + op.key + ", version " + std::to_string(done.version) + ", ";
    if (write == writes_.end()) {
      world_.Fail(what + "was applied nowhere");
    } else if (write->second.command != HashOfOp(op) || write->second.sum != Hash64(sum)) {
      world_.Fail(what + "is another one in the log");
    } else if (!chosen(shard, write->second.slot)) {
      world_.Fail(what + "is not chosen");
    }
  }
}

}  // namespace decree::sim
