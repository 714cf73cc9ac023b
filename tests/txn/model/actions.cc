// Which actions a state of the Model allows, and their description for a trace.
#include <algorithm>

#include "tests/txn/model/model.h"

namespace decree::txn::model {
namespace {

Action ActionOf(Action::Kind kind, std::size_t subject, std::size_t item = 0,
                std::size_t participant = 0) {
  return {kind, static_cast<std::uint8_t>(subject), static_cast<std::uint8_t>(item),
          static_cast<std::uint8_t>(participant)};
}

}  // namespace

bool Model::HasAttemptsLeft(const State& state, std::size_t client) const {
  return state.clients[client].started < scope_.batches[client].attempts;
}

bool Model::IsWaiting(const State& state, std::size_t client) const {
  return std::ranges::any_of(state.coordinators, [&](Id id) {
    return id != 0 && coordinators_[id].client == client && !coordinators_[id].answered;
  });
}

void Model::ListActions(const State& state, std::vector<Action>& actions) const {
  using enum Action::Kind;
  actions.clear();
  ListClientActions(state, actions);
  ListCoordinatorActions(state, actions);
  for (std::size_t i = 0; i < state.network.size() && state.network[i] != 0; ++i) {
    actions.push_back(ActionOf(kDeliverLate, i));
    const bool at_most_once = messages_[state.network[i]].kind == Message::Kind::kDecide;
    if (state.faults > 0 && !at_most_once) actions.push_back(ActionOf(kDeliverCopy, i));
  }
  ListShardActions(state, actions);
}

void Model::ListClientActions(const State& state, std::vector<Action>& actions) const {
  for (std::size_t client = 0; client < requests_.size(); ++client) {
    if (client >= scope_.batches.size()) {
      if (state.clients[client].started == requests_[client].size()) continue;
      actions.push_back(ActionOf(Action::Kind::kPlainRequest, client));
    } else if (!state.clients[client].done && HasAttemptsLeft(state, client) &&
               (state.faults > 0 || !IsWaiting(state, client))) {
      actions.push_back(ActionOf(Action::Kind::kSend, client));
    }
  }
}

void Model::ListCoordinatorActions(const State& state, std::vector<Action>& actions) const {
  using enum Action::Kind;
  for (std::size_t i = 0; i < state.coordinators.size() && state.coordinators[i] != 0; ++i) {
    const Coordination& coordination = coordinators_[state.coordinators[i]];
    if (coordination.calls.empty()) {
      if (HasAttemptsLeft(state, coordination.client)) actions.push_back(ActionOf(kRetry, i));
      actions.push_back(ActionOf(kGiveUp, i));
    }
    if (state.faults > 0) actions.push_back(ActionOf(kCrash, i));
    for (std::size_t call = 0; call < coordination.calls.size(); ++call) {
      if (coordination.answers[call] != 0) continue;
      actions.push_back(ActionOf(kDeliver, i, call));
      if (state.faults == 0) continue;
      actions.push_back(ActionOf(kTimeOut, i, call));
      const Message::Kind kind = messages_[coordination.calls[call]].kind;
      if (kind == Message::Kind::kRead) continue;
      actions.push_back(ActionOf(kind == Message::Kind::kDecide ? kRefuse : kDuplicate, i, call));
    }
  }
}

// A participant may query at any time, because an older request may wait for its locks (T8). The
// home's leader goes by its own clock, so its Forget may be applied before the deadline.
void Model::ListShardActions(const State& state, std::vector<Action>& actions) const {
  using enum Action::Kind;
  for (std::size_t number = 0; number < kShards; ++number) {
    const Shard& shard = shards_[state.shards[number]];
    if (IsTwin(state, number)) {
      const bool allowed = shard.intents.empty() || scope_.flaw == Flaw::kSplitsWithIntents;  // X5
      if (allowed) actions.push_back(ActionOf(kSplit, kParent));
      continue;
    }
    if (snapshots_.MayStep(state.snapshot, number)) {
      actions.push_back(ActionOf(kSnapshotStep, number));
    }
    if ((is_home_[number] || shard.expires) && shard.now < Shards::kStartMs + scope_.ticks) {
      actions.push_back(ActionOf(kTick, number));
    }
    for (std::size_t i = 0; i < shard.intents.size(); ++i) {
      actions.push_back(ActionOf(kQuery, number, i));
      if (state.faults > 0) actions.push_back(ActionOf(kDelayQuery, number, i));
    }
    for (std::size_t i = 0; i < shard.decisions.size(); ++i) {
      const Decision& decision = shard.decisions[i];
      if (!decision.committed() || state.resolved[IndexOf(decision.id)] == kAllResolved ||
          scope_.flaw == Flaw::kForgetsUnresolvedCommit) {
        actions.push_back(ActionOf(kForget, number, i));
      } else if (shard.now > decision.deadline_ms) {
        for (std::size_t participant = 0; participant < decision.prepares.size(); ++participant) {
          actions.push_back(ActionOf(kResolveAtHome, number, i, participant));
        }
      }
    }
  }
}

std::string Model::Describe(const State& state, Action action) const {
  using enum Action::Kind;
  const std::string subject = std::to_string(action.subject);
  if (action.kind == kSend) return "client " + subject + " sends its batch";
  if (action.kind == kPlainRequest) {
    const std::vector<BatchOp>& ops = scope_.plain[action.subject - scope_.batches.size()];
    return "client " + subject + ": " + model::Describe(ops[state.clients[action.subject].started]);
  }
  if (action.kind < kDeliverLate) {
    const Coordination& coordination = coordinators_[state.coordinators[action.subject]];
    const std::string who = "coordinator of client " + std::to_string(coordination.client);
    if (action.kind == kRetry) return who + " begins another attempt";
    if (action.kind == kGiveUp) return who + " answers that nothing was applied";
    if (action.kind == kCrash) return who + " crashes";
    std::string call = who + ": " + messages_[coordination.calls[action.item]].text;
    if (action.kind == kDeliver) return call;
    if (action.kind == kTimeOut) return call + " times out, and may still arrive";
    return call + (action.kind == kRefuse ? " is refused" : " is duplicated");
  }
  if (action.kind < kQuery) {
    return (action.kind == kDeliverCopy ? "a copy arrives: " : "arrives: ") +
           messages_[state.network[action.subject]].text;
  }
  const Shard& shard = shards_[state.shards[action.subject]];
  const std::string who = "shard " + subject;
  if (action.kind == kTick) return who + ": time passes";
  if (action.kind == kSnapshotStep) {
    return who + (state.snapshot.pinned[action.subject] == 0 ? " pins its view" : " confirms");
  }
  if (action.kind == kSplit) return who + " splits";
  if (action.kind == kQuery || action.kind == kDelayQuery) {
    return who + " queries " + model::Describe(shard.intents[action.item].id) +
           (action.kind == kDelayQuery ? ", with a delay" : "");
  }
  const Decision& decision = shard.decisions[action.item];
  if (action.kind == kForget) return who + " forgets " + model::Describe(decision.id);
  return who + " resolves " + model::Describe(decision.id) + " at shard " +
         ToString(decision.prepares[action.participant].shard);
}

std::string Model::Describe(const State& state) const {
  std::string text;
  for (const Id id : state.shards) {
    text += (text.empty() ? "" : ", ") + model::Describe(shards_[id]);
  }
  return text;
}

std::set<std::string> Model::Outcomes() const {
  std::set<std::string> outcomes;
  for (const auto& [client, code] : outcomes_) {
    outcomes.insert("batch " + std::to_string(client) + ": " + std::string(ErrcName(code)));
  }
  return outcomes;
}

}  // namespace decree::txn::model
