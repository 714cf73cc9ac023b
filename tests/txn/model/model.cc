#include "tests/txn/model/model.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace decree::txn::model {
namespace {

void Expect(bool holds, const char* violation) {
  if (!holds) throw CheckFailure(violation);
}

template <class Ids>
std::size_t FreeIndex(const Ids& ids) {
  std::size_t index = 0;
  while (index < ids.size() && ids[index] != 0) ++index;
  Expect(index < ids.size(), "the scope is too large for a State");
  return index;
}

void Post(State& state, Id message) {
  if (std::ranges::find(state.network, message) != state.network.end()) return;
  state.network[FreeIndex(state.network)] = static_cast<std::uint16_t>(message);
}

}  // namespace

Model::Model(Scope scope) : scope_(std::move(scope)) {
  DECREE_CHECK(scope_.batches.size() <= kMaxBatchClients);
  for (const BatchClient& batch : scope_.batches) {
    DECREE_CHECK(batch.attempts <= kMaxAttempts);
    const std::uint64_t home_hash = HomeHashOf(batch.ops, batch.home_rule);
    const ShardRanges ranges = scope_.Ranges(false);
    const ShardId home = ranges.OwnerOf(home_hash);
    is_home_.at(home.value) = is_home_.at(scope_.Ranges(true).OwnerOf(home_hash).value) = true;
    Request request{histories_.AddRequest(batch.ops)};
    if (AreWithin(batch.ops, ranges.RangeOf(home))) {
      const Command whole = coordinators_.BatchOf(requests_.size(), CommandKind::kBatch);
      request.message = messages_.Add({Call::Kind::kStep, home, Encode(whole), Depth{0}});
    }
    requests_.push_back({request});
  }
  for (const std::vector<BatchOp>& ops : scope_.plain) {
    std::vector<Request>& requests = requests_.emplace_back();
    for (const BatchOp& op : ops) {
      requests.push_back(
          {histories_.AddRequest({op}), messages_.AddPlain(scope_.LastOwnerOf(op.key), op)});
    }
  }
  DECREE_CHECK(requests_.size() <= kMaxClients);
}

State Model::Initial() {
  State state{.history = histories_.Initial(scope_.initial), .faults = scope_.faults};
  for (std::size_t shard = 0; shard < kShards; ++shard) {
    state.shards[shard] = shards_.Initial(shard);
  }
  if (scope_.splits) state.shards[kChild] = shards_.Twin(state.shards[kParent]);
  return state;
}

void Model::SetShard(State& state, std::size_t number, Id shard) {
  state.shards[number] = shard;
  if (number == kParent && IsTwin(state, kChild)) state.shards[kChild] = shards_.Twin(shard);
}

bool Model::Apply(State& state, Action action) {
  using enum Action::Kind;
  if (action.kind == kSend) {
    Send(state, action.subject);
  } else if (action.kind == kPlainRequest) {
    if (!PlainRequest(state, action.subject)) return false;
  } else if (action.kind == kSnapshotStep) {
    const std::size_t shard = action.subject;
    if (!snapshots_.Step(state.snapshot, state.history, shard, state.shards[shard])) return false;
    Expect(state.history != 0, "no serial order explains the snapshot");
  } else if (action.kind < kDeliverLate) {
    if (!ApplyToCoordinator(state, action)) return false;
  } else if (action.kind < kQuery) {
    const Id message = state.network[action.subject];
    if (action.kind == kDeliverCopy) --state.faults;
    if (action.kind == kDeliverLate) state.network[action.subject] = 0;
    if (Deliver(state, message) == 0) return false;
  } else {
    ApplyToShard(state, action);
  }
  Normalize(state);
  return true;
}

void Model::Send(State& state, std::size_t client) {
  if (IsWaiting(state, client)) {
    --state.faults;
    state.clients[client].maybe_applied = true;
  }
  if (state.clients[client].started == 0) {
    state.history = histories_.Invoke(state.history, client, requests_[client][0].ops);
  }
  // Its answer is lost, because only a retry can meet the split.
  if (const Id whole = requests_[client][0].message; whole != 0 && !HasSplit(state)) {
    ++state.clients[client].started;
    state.clients[client].maybe_applied = true;
    return Post(state, whole);
  }
  const std::size_t index = FreeIndex(state.coordinators);
  state.coordinators[index] = coordinators_.Create(client, HasSplit(state));
  Begin(state, index);
}

// In one step, because a request that takes longer only admits more serial orders.
bool Model::PlainRequest(State& state, std::size_t client) {
  const Request& request = requests_[client][state.clients[client].started++];
  const Id answer = Deliver(state, request.message);
  if (answer == 0) return false;
  state.history = histories_.Invoke(state.history, client, request.ops);
  state.history = histories_.Return(state.history, client, answer);
  Expect(state.history != 0, "no serial order explains the answer of a plain request");
  return true;
}

void Model::Begin(State& state, std::size_t index) {
  Id& id = state.coordinators[index];
  if (HasSplit(state)) id = coordinators_.FollowSplit(id);
  if (id == 0) return;
  const Coordination& coordination = coordinators_[id];
  const WallMs now = shards_[state.shards[coordination.coordinator.home().value]].now;
  const unsigned attempt = state.clients[coordination.client].started++;
  CarryOut(state, index, coordinators_.Begin(id, attempt, now));
}

void Model::GiveUp(State& state, std::size_t index) {
  const std::size_t client = coordinators_[std::exchange(state.coordinators[index], 0)].client;
  if (!state.clients[client].maybe_applied) Respond(state, client, unavailable_);
}

bool Model::ApplyToCoordinator(State& state, Action action) {
  using enum Action::Kind;
  const std::size_t index = action.subject;
  const Id id = state.coordinators[index];
  const Coordination& coordination = coordinators_[id];
  if (action.kind == kRetry || action.kind == kGiveUp) {
    action.kind == kRetry ? Begin(state, index) : GiveUp(state, index);
    return true;
  }
  const auto leave_in_flight = [&](std::size_t call) {
    const Id message = coordination.calls[call];
    if (messages_[message].kind != Message::Kind::kRead) Post(state, message);
  };
  if (action.kind != kDeliver) --state.faults;
  if (action.kind == kCrash) {
    for (std::size_t call = 0; call < coordination.calls.size(); ++call) {
      if (coordination.answers[call] == 0) leave_in_flight(call);
    }
    state.coordinators[index] = 0;
    Respond(state, coordination.client, unknown_);
    return true;
  }
  const Id message = coordination.calls[action.item];
  Id answer = unavailable_;
  if (action.kind == kDeliver) {
    answer = Deliver(state, message);
    if (answer == 0) return false;
  } else if (action.kind != kRefuse || scope_.flaw == Flaw::kRefusedDecideIsApplied) {
    leave_in_flight(action.item);
  }
  if (action.kind == kTimeOut && messages_[message].kind == Message::Kind::kDecide) {
    answer = unknown_;
  }
  if (action.kind != kDuplicate) {
    CarryOut(state, index, coordinators_.OnAnswer(id, action.item, answer));
  }
  return true;
}

void Model::CarryOut(State& state, std::size_t index, const Coordinators::Transition& transition) {
  const std::size_t client = coordinators_[state.coordinators[index]].client;
  state.coordinators[index] = transition.next;
  for (const Id message : transition.detached) Post(state, message);
  if (transition.resolved) state.resolved[IndexOf(*transition.resolved)] = kAllResolved;
  if (transition.answer != 0) Respond(state, client, transition.answer);
  const bool failed = transition.next != 0 && coordinators_[transition.next].calls.empty();
  if (failed && !HasAttemptsLeft(state, client)) GiveUp(state, index);
}

void Model::Respond(State& state, std::size_t client, Id answer) {
  ClientState& sender = state.clients[client];
  if (sender.done) return;
  const Answer& result = messages_.answer(answer);
  outcomes_.emplace(client, result ? result->code : result.error().code());
  sender.maybe_applied = answer == unknown_;
  if (sender.maybe_applied) return;
  sender.done = true;
  state.history = histories_.Return(state.history, client, answer);
  Expect(state.history != 0, "no serial order explains the answer of a batch");
  if (result && result->code == Errc::kOk) CheckVersions(state, client, *result);
}

// The sequential store has no versions, because each shard assigns its own at a different moment.
void Model::CheckVersions(const State& state, std::size_t client,
                          const CommandResult& result) const {
  const std::vector<BatchOp>& ops = scope_.batches[client].ops;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    if (ops[i].kind != BatchOpKind::kPut && ops[i].kind != BatchOpKind::kAdd) continue;
    const Shard& shard = shards_[state.shards[scope_.LastOwnerOf(ops[i].key).value]];
    const std::string& value = ops[i].kind == BatchOpKind::kPut ? ops[i].value : result.values[i];
    const std::uint64_t version = result.ops[i].version;
    const bool replaced = !shard.value || shard.version > version;
    Expect(replaced || (shard.version == version && shard.value == value),
           "a batch has answered a version that it did not write");
  }
}

Id Model::Deliver(State& state, Id message) {
  const Message& sent = messages_[message];
  const std::size_t number = IsTwin(state, sent.shard) ? kParent : sent.shard;
  const Id shard = state.shards[number];
  const bool prepares = sent.kind == Message::Kind::kPrepare;
  std::uint8_t& prepared = state.prepared[IndexOf(sent.attempt)][sent.shard];
  const bool new_slot = prepares && scope_.flaw != Flaw::kReusesLogPosition;
  const Shards::Applied& applied = shards_.Apply(shard, message, new_slot ? prepared + 1U : 1U);
  Expect(applied.answer != 0 || applied.shard == shard, "a lock conflict has changed a shard");
  if (shards_[applied.shard].intents.size() > shards_[shard].intents.size()) ++prepared;
  SetShard(state, number, applied.shard);
  if (!sent.asker) return applied.answer;
  const ShardId asker{static_cast<std::uint32_t>(*sent.asker)};
  Post(state, resolves_.Get(Pack(applied.answer, asker.value), [&] {
    const auto decision = Decode<Decision>(messages_.answer(applied.answer)->detail).value();
    return messages_.AddStep(asker, ResolveFor(decision, asker));
  }));
  return applied.answer;
}

Id Model::QueryOf(const Attempt& attempt, std::size_t asker) {
  const std::uint64_t key =
      Pack(static_cast<Id>(attempt.deadline_ms), static_cast<Id>(IndexOf(attempt.id)),
           static_cast<Id>(attempt.home.value * kShards + asker));
  return queries_.Get(key, [&] {
    if (scope_.flaw == Flaw::kReleasesWithoutAsking) {
      return messages_.AddStep(ShardId{static_cast<std::uint32_t>(asker)}, Resolve{attempt.id});
    }
    return messages_.AddStep(attempt.home, Query{attempt.id, attempt.deadline_ms}, asker);
  });
}

// As node::TransactionRecovery.
void Model::ApplyToShard(State& state, Action action) {
  using enum Action::Kind;
  const Id id = state.shards[action.subject];
  if (action.kind == kTick) {
    SetShard(state, action.subject, shards_.Tick(id));
  } else if (action.kind == kSplit) {
    for (const std::size_t half : {kParent, kChild}) {
      state.shards[half] = shards_.AfterSplit(state.shards[half]);
    }
  } else if (action.kind == kQuery) {
    Deliver(state, QueryOf(shards_[id].intents[action.item], action.subject));
  } else if (action.kind == kDelayQuery) {
    --state.faults;
    Post(state, QueryOf(shards_[id].intents[action.item], action.subject));
  } else {
    const Decision& decision = shards_[id].decisions[action.item];
    const Id which = action.kind == kForget ? 0U : action.participant + 1U;
    Deliver(state, home_steps_.Get(Pack(id, action.item, which), [&] {
      if (which == 0) return messages_.AddStep(ShardId{action.subject}, Forget{{decision.id}});
      const Prepared& prepared = decision.prepares[action.participant];
      return messages_.AddStep(prepared.shard, Resolve{decision.id, prepared.position});
    }));
    if (which == 0) return;
    std::uint8_t& resolved = state.resolved[IndexOf(decision.id)];
    resolved |= static_cast<std::uint8_t>(1U << action.participant);
    if (resolved + 1U == 1U << decision.prepares.size()) resolved = kAllResolved;
  }
}

// Removes what can have no effect any more, so that equivalent states are equal.
void Model::Normalize(State& state) {
  std::array<std::array<bool, kShards>, kAttemptIds> may_prepare{};
  const auto note = [&](Id id) {
    const Message& message = messages_[id];
    if (message.kind != Message::Kind::kPrepare) return;
    may_prepare[IndexOf(message.attempt)][message.shard] = true;
  };
  for (const Id id : state.network) {
    if (id != 0) note(id);
  }
  for (const Id id : state.coordinators) {
    if (id == 0) continue;
    const Coordination& coordination = coordinators_[id];
    for (std::size_t call = 0; call < coordination.calls.size(); ++call) {
      if (coordination.answers[call] == 0) note(coordination.calls[call]);
    }
  }
  for (std::uint16_t& id : state.network) {
    if (id == 0 || messages_[id].kind != Message::Kind::kResolve) continue;
    const Message& resolve = messages_[id];
    const Id shard = state.shards[resolve.shard];
    if (may_prepare[IndexOf(resolve.attempt)][resolve.shard]) continue;
    if (shards_.Apply(shard, id).shard == shard) id = 0;
  }
  const auto resolved = std::exchange(state.resolved, {});
  for (std::size_t shard = 0; shard < kShards; ++shard) {
    for (const Decision& decision : shards_[state.shards[shard]].decisions) {
      state.resolved[IndexOf(decision.id)] = resolved[IndexOf(decision.id)];
    }
    for (std::size_t attempt = 0; attempt < kAttemptIds; ++attempt) {
      if (!may_prepare[attempt][shard]) state.prepared[attempt][shard] = 0;
    }
  }
  std::ranges::sort(state.network, std::greater());
  std::ranges::sort(state.coordinators, std::greater());
}

// All coordinators are dead, and all messages in flight are lost.
bool Model::Recovers(ShardIds shards) {
  using enum Action::Kind;
  State state{.shards = shards};
  for (std::uint8_t shard = 0; shard < kShards && scope_.flaw != Flaw::kNeverQueries; ++shard) {
    if (IsTwin(state, shard)) continue;
    for (const Attempt& intent : shards_[shards[shard]].intents) {
      Deliver(state, QueryOf(intent, shard));
      if (state.network[0] != 0) Deliver(state, std::exchange(state.network[0], 0));
    }
  }
  for (std::uint8_t home = 0; home < kShards; ++home) {
    for (const Decision& decision : shards_[state.shards[home]].decisions) {
      while (shards_[state.shards[home]].now <= decision.deadline_ms) {
        ApplyToShard(state, {kTick, home});
      }
      for (std::size_t i = 0; i < decision.prepares.size(); ++i) {
        ApplyToShard(state, {kResolveAtHome, home, 0, static_cast<std::uint8_t>(i)});
      }
      ApplyToShard(state, {kForget, home, 0});
    }
  }
  const auto is_record = [](const auto& row) { return row.first[0] == 't' || row.first[0] == 'u'; };
  return std::ranges::all_of(state.shards, [&](Id id) {
    return shards_[id].readable && std::ranges::none_of(shards_[id].rows, is_record);
  });
}

void Model::Check(const State& state) {
  const ShardIds& ids = state.shards;
  const Id combination = combinations_.Get(Pack(ids[0], ids[1], ids[2]), [&] {
    for (const Id id : ids) Expect(shards_[id].violation.empty(), shards_[id].violation.c_str());
    Expect(Recovers(ids), "recovery leaves a lock or a decision");
    return ++last_combination_;
  });
  const bool explained = explained_.Get(Pack(combination, state.history), [&] {
    return histories_.Explains(state.history,
                               {&shards_[ids[0]], &shards_[ids[1]], &shards_[ids[2]]});
  });
  Expect(explained, "no serial order explains the stored values");
}

}  // namespace decree::txn::model
