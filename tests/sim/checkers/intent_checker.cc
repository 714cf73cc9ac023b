#include "tests/sim/checkers/intent_checker.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "kv/state/kv_rows.h"
#include "kv/state/transaction_rows.h"

namespace decree::sim {

void IntentChecker::Fail(ShardId shard, Slot slot, const char* rule, const std::string& what) {
  world_.Fail("shard " + ToString(shard) + " at slot " + ToString(slot) + " breaks rule " + rule +
              ": " + what);
}

std::optional<ExecutedPart> IntentChecker::OnCommand(const LoggedCommand& logged) {
  const bool ok = logged.result.code == Errc::kOk;
  if (logged.command.kind == CommandKind::kFence && ok) OnFence(logged);
  if (logged.command.kind != CommandKind::kTransactionStep) return std::nullopt;
  const Result<txn::Step> step = Decode<txn::Step>(logged.command.value);
  if (!step || logged.result.code == Errc::kInvalidArgument) {
    Fail(logged.shard, logged.slot, "T2", "a step is malformed");
    return std::nullopt;
  }
  ++judged_;
  if (ok && on_step) on_step(logged, *step);
  if (const auto* resolve = std::get_if<txn::Resolve>(&*step)) return OnResolve(logged, *resolve);
  if (!ok) return std::nullopt;
  if (const auto* decide = std::get_if<txn::Decide>(&*step)) return OnDecide(logged, *decide);
  if (const auto* prepare = std::get_if<txn::Prepare>(&*step)) OnPrepare(logged, *prepare);
  if (const auto* query = std::get_if<txn::Query>(&*step)) OnQuery(logged, *query);
  return std::nullopt;
}

void IntentChecker::OnFence(const LoggedCommand& logged) {
  const txn::Fence fence = *Decode<txn::Fence>(logged.command.value);
  Shard& shard = shards_[logged.shard];
  WallMs& until_ms = shard.fences[fence.id];
  const bool held = until_ms > logged.time_ms;
  until_ms = logged.time_ms + fence.duration_ms;
  const txn::FenceState state = *Decode<txn::FenceState>(logged.result.detail);
  if (!held && state.since && state.since != logged.slot) {
    Fail(logged.shard, logged.slot, "T11", "a fence that had expired is said to have held");
  }
  if (state.intents != shard.intents.size()) {
    Fail(logged.shard, logged.slot, "T11", "a fence reports a wrong number of intents");
  }
}

void IntentChecker::OnPrepare(const LoggedCommand& logged, const txn::Prepare& prepare) {
  Shard& shard = shards_[logged.shard];
  if (const auto own = shard.intents.find(prepare.attempt.id); own != shard.intents.end()) {
    if (Encode(own->second.answer) == Encode(logged.result)) return;
    return Fail(logged.shard, logged.slot, "T3", "a repeated prepare got a different answer");
  }
  const auto holds = [&](const auto& fence) { return fence.second > logged.time_ms; };
  if (std::ranges::any_of(shard.fences, holds)) {
    Fail(logged.shard, logged.slot, "T11", "a prepare passed a fence");
  }
  for (const BatchOp& op : logged.command.ops) CheckUnlocked(logged, op);
  shard.intents[prepare.attempt.id] = {*Decode<txn::LogPosition>(logged.result.detail),
                                       logged.command.ops, logged.result};
}

std::optional<ExecutedPart> IntentChecker::OnDecide(const LoggedCommand& logged,
                                                    const txn::Decide& decide) {
  if (logged.result.detail.empty()) return std::nullopt;  // it ran in one shard, before a split
  const txn::Decision decision = *Decode<txn::Decision>(logged.result.detail);
  if (commits_.contains(decision.id)) return std::nullopt;  // the answer of an earlier attempt
  commits_.emplace(decision.id, decision);
  if (decision.id != decide.attempt.id) {
    Fail(logged.shard, logged.slot, "T10", "the answer is that of an attempt that never committed");
  }
  if (aborts_.contains(decision.id) || logged.time_ms > decide.attempt.deadline_ms) {
    Fail(logged.shard, logged.slot, "T4", "an attempt committed after its abort or its deadline");
  }
  for (const txn::Prepared& prepared : decision.prepares) {
    const std::map<txn::AttemptId, Intent>& intents = shards_[prepared.shard].intents;
    const auto intent = intents.find(decision.id);
    if (intent != intents.end() && intent->second.position == prepared.position) continue;
    Fail(logged.shard, logged.slot, "T7",
         "an attempt committed without its intent in shard " + ToString(prepared.shard));
  }
  for (const BatchOp& op : logged.command.ops) CheckUnlocked(logged, op);
  ExecutedPart part{{.kind = CommandKind::kBatch, .ops = logged.command.ops}, {}};
  for (const std::uint32_t position : decide.positions) {
    part.result.ops.push_back(logged.result.ops.at(position));
    if (!logged.result.values.empty()) part.result.values.push_back(logged.result.values[position]);
  }
  return part;
}

std::optional<ExecutedPart> IntentChecker::OnResolve(const LoggedCommand& logged,
                                                     const txn::Resolve& resolve) {
  Shard& shard = shards_[logged.shard];
  auto held = shard.intents.extract(resolve.id);
  const auto commit = commits_.find(resolve.id);
  const bool named = !held.empty() && commit != commits_.end() &&
                     txn::ResolveFor(commit->second, logged.shard).commit == held.mapped().position;
  const bool has_results = resolve.commit && logged.result.code == Errc::kOk;
  if (!named) {
    if (has_results && shard.results[resolve.id] != Encode(logged.result)) {
      Fail(logged.shard, logged.slot, "T5", "an intent that no decision names was committed");
    }
    return std::nullopt;
  }
  if (!has_results) {
    Fail(logged.shard, logged.slot, "T7", "the intent of a committed attempt was dropped");
    return std::nullopt;
  }
  shard.results[resolve.id] = Encode(logged.result);
  ExecutedPart part{{.kind = CommandKind::kBatch, .ops = std::move(held.mapped().ops)},
                    logged.result};
  part.result.values = held.mapped().answer.values;
  return part;
}

void IntentChecker::OnQuery(const LoggedCommand& logged, const txn::Query& query) {
  if (!Decode<txn::Decision>(logged.result.detail)->committed()) {
    aborts_.insert(query.id);
  } else if (!commits_.contains(query.id)) {
    Fail(logged.shard, logged.slot, "T4", "a query found a commit that no Decide made");
  }
}

void IntentChecker::OnSplit(ShardId parent, ShardId child, Slot slot) {
  if (!shards_[parent].intents.empty()) Fail(parent, slot, "X5", "it splits with an intent");
  shards_[child] = shards_[parent];
}

void IntentChecker::OnWrite(const LoggedCommand& logged, const std::string& key) {
  CheckUnlocked(logged, {BatchOpKind::kPut, key});
}

void IntentChecker::CheckUnlocked(const LoggedCommand& logged, const BatchOp& used) {
  const auto changes = [](const BatchOp& write, const BatchOp& other) {
    if (!Writes(write.kind)) return false;
    return IsRange(other.kind) ? txn::RangeCheck::Of(other).range.Contains(write.key)
                               : other.key == write.key;
  };
  const auto conflicts = [&](const BatchOp& op) { return changes(op, used) || changes(used, op); };
  for (const auto& [id, intent] : shards_[logged.shard].intents) {
    if (std::ranges::none_of(intent.ops, conflicts)) continue;
    Fail(logged.shard, logged.slot, "T3", used.key + " was used while an intent locked it");
  }
}

void IntentChecker::OnRun(ShardId shard, const node::AppliedRun& run) {
  const auto* machine = dynamic_cast<const store::KvMachine*>(&run.machine);
  const Slot slot = run.decrees.back().slot;
  Shard& model = shards_[shard];
  if (machine == nullptr || slot <= model.compared) return;
  model.compared = slot;
  const txn::ShardState& state = machine->transactions();
  const bool had_decisions = std::exchange(model.decisions, state.home.decisions().size()) != 0;
  if (!std::ranges::equal(state.locks().intents(), model.intents,
                          [](const auto& a, const auto& b) { return a.first == b.first; })) {
    Fail(shard, slot, "T3", "its intents are not those of its log");
  }
  if (!state.empty() || had_decisions || run.results.back().has_mark) CheckRows(shard, state, run);
}

// A disk that cannot be read is another matter.
void IntentChecker::CheckRows(ShardId shard, const txn::ShardState& state,
                              const node::AppliedRun& run) {
  const Slot slot = run.decrees.back().slot;
  const auto view = run.rows.View();
  const Result<txn::ShardState> stored = store::LoadTransactions(*view);
  if (stored && (stored->locks().intents().size() != state.locks().intents().size() ||
                 stored->home.decisions().size() != state.home.decisions().size())) {
    Fail(shard, slot, "T3", "its stored intents and decisions are not those in memory");
  }
  for (const auto& [id, intent] : state.locks().intents()) {
    for (std::size_t i = 0; i < intent.ops.size(); ++i) {
      if (IsRange(intent.ops[i].kind)) continue;
      const Result<RowHead> head = store::HeadOf(view->Get(store::DataKey(intent.ops[i].key)));
      if (!head || *head == intent.found[i].head) continue;
      Fail(shard, slot, "T9", "the row of " + intent.ops[i].key + " changed while it was locked");
    }
  }
}

std::string IntentChecker::Leftovers() const {
  std::string found;
  for (const auto& [id, shard] : shards_) {
    if (shard.intents.empty() && shard.decisions == 0) continue;
    found += " shard " + ToString(id) + " has " + std::to_string(shard.intents.size()) +
             " intents and " + std::to_string(shard.decisions) + " decisions;";
  }
  return found;
}

}  // namespace decree::sim
