#include "tests/sim/checkers/applied_checker.h"

#include <algorithm>

#include "kv/api/payload.h"
#include "kv/base/frame.h"
#include "kv/engine/row_digest.h"
#include "kv/routing/caller_impl.h"

namespace decree::sim {

std::uint64_t HashOfWrite(bool put, const std::string& key, const std::string& value) {
  return Hash64((put ? "p" : "d") + std::to_string(key.size()) + key + (put ? value : ""));
}

namespace {

std::vector<DoneWrite> WritesOf(const Command& command, const CommandResult& result) {
  std::vector<DoneWrite> writes;
  const auto add = [&writes](bool put, const auto& write, const auto& done) {
    writes.push_back({HashOfWrite(put, write.key, write.value), done.version, put, write.key,
                      put && done.created});
  };
  if (result.code != Errc::kOk) return writes;
  const bool deleted = command.kind == CommandKind::kDelete && result.created;
  if (command.kind == CommandKind::kPut || deleted) add(!deleted, command, result);
  for (std::size_t i = 0; i < command.ops.size() && i < result.ops.size(); ++i) {
    const bool removed = command.ops[i].kind == BatchOpKind::kDelete && result.ops[i].created;
    const bool put = command.ops[i].kind == BatchOpKind::kPut;
    if (put || removed) add(put, command.ops[i], result.ops[i]);
  }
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
    ++puts_[HashOfWrite(true, operation.key, operation.value)].called;
  }
  for (const BatchOp& op : operation.ops) {
    if (op.kind == BatchOpKind::kPut) ++puts_[HashOfWrite(true, op.key, op.value)].called;
  }
}

void AppliedChecker::Applied(ReplicaKey key, const node::AppliedRun& run) {
  for (std::size_t i = 0; i < run.decrees.size(); ++i) {
    CompareSlot(key, run.decrees[i], run.results[i]);
  }
  CompareMachine(key, run);
  const bool mark = run.results.back().has_mark;
  if (mark || run.decrees.back().slot.value % kRowsEvery == 0) CompareRows(key, run);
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
  const std::uint64_t hash = Hash64(Encode(facts) + Encode(facts.clock_offset_ms)) | 1;
  std::uint64_t& known = slots_[{key.shard, run.decrees.back().slot}].machine;
  if (known == 0) known = hash;
  if (known != hash) Fail(key, run.decrees.back().slot, "its machine's facts are not a peer's");
}

void AppliedChecker::CompareRows(ReplicaKey key, const node::AppliedRun& run) {
  const Slot slot = run.decrees.back().slot;
  const Result<std::string> digest = store::DigestRows(*run.rows.View());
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
    NoteSession(shard, decree.slot, batch->commands[i], applied.results[i]);
    NoteWrites(shard, decree.slot, batch->commands[i], applied.results[i]);
  }
}

void AppliedChecker::NoteSession(ShardId shard, Slot slot, const Command& command,
                                 const CommandResult& result) {
  const SessionRef& session = command.session;
  if (session.client == 0 || session.opened == 0 || result.code == Errc::kSessionExpired) return;
  if (command.kind == CommandKind::kOpenSession) return;
  const std::uint64_t hash = Hash64(Encode(result));
  const SessionCommand name(shard, session.client, session.opened, session.sequence);
  const auto [known, fresh] = session_results_.emplace(name, hash);
  if (known->second == hash) return;
  world_.Fail("shard " + ToString(shard) + " at slot " + ToString(slot) + ": command " +
              std::to_string(session.sequence) + " of session " + std::to_string(session.client) +
              " has a second result");
}

void AppliedChecker::NoteWrites(ShardId shard, Slot slot, const Command& command,
                                const CommandResult& result) {
  for (const DoneWrite& done : WritesOf(command, result)) {
    const OnceToken once = command.once.value_or(OnceToken{});
    const Write write{slot,
                      done.hash,
                      {command.session.client, command.session.sequence},
                      {once.name_high, once.name_low},
                      times_[shard]};
    const auto [known, fresh] = writes_.emplace(std::pair(shard, done.version), write);
    const bool repeat =
        (known->second.session == write.session && write.session.first != 0) ||
        (known->second.once == write.once && command.once && known->second.command == done.hash);
    if (fresh && on_write) on_write(shard, done);
    if (fresh && done.put) NotePut(shard, write, done.key);
    if (fresh || repeat) continue;
    world_.Fail("shard " + ToString(shard) + " at slot " + ToString(slot) + ": version " +
                std::to_string(done.version) + " was given out at slot " +
                ToString(known->second.slot) + " already");
  }
}

void AppliedChecker::NotePut(ShardId shard, const Write& write, const std::string& key) {
  const auto puts = puts_.find(write.command);
  if (puts == puts_.end() || ++puts->second.executed <= puts->second.called) return;
  world_.Fail("shard " + ToString(shard) + " at slot " + ToString(write.slot) + ": a put of " +
              key + " was executed more often than it was called");
}

void AppliedChecker::Answered(const Operation& operation, const OperationResult& result,
                              const std::function<bool(Slot)>& chosen) {
  if (result.code != Errc::kOk) return;
  for (const DoneWrite& done : WritesOf(ToCommand(operation), result.command)) {
    const auto write = writes_.find({*result.shard, done.version});
    const std::string what =
        "an acknowledged write of " + done.key + ", version " + std::to_string(done.version) + ", ";
    if (write == writes_.end()) {
      world_.Fail(what + "was applied nowhere");
    } else if (write->second.command != done.hash) {
      world_.Fail(what + "is another one in the log");
    } else if (!chosen(write->second.slot)) {
      world_.Fail(what + "is not chosen");
    }
  }
}

}  // namespace decree::sim
