#include "tests/txn/model/coordinators.h"

#include <algorithm>
#include <string>
#include <utility>

namespace decree::txn::model {

Command Coordinators::BatchOf(std::size_t client, CommandKind kind) const {
  Command batch{.kind = kind, .ops = scope_.batches[client].ops};
  if (scope_.batches[client].keyed) {
    batch.once = OnceToken{UINT64_MAX, client, 1};
  } else if (scope_.flaw != Flaw::kRetriesWithoutSession) {
    batch.session = {.client = client + 1, .sequence = 1};
  }
  return batch;
}

Id Coordinators::Create(std::size_t client, bool has_split) {
  return created_.Get(Pack(static_cast<Id>(client + 1), has_split ? 1 : 0), [&] {
    constexpr std::uint64_t kKeepMs = 1000;
    const BatchClient& sender = scope_.batches[client];
    const ShardRanges ranges = scope_.Ranges(has_split);
    const CoordinatorOptions options{ranges.OwnerOf(HomeHashOf(sender.ops, sender.home_rule)),
                                     kKeepMs, sender.first_value_limit};
    return Intern({.client = client,
                   .coordinator = {BatchOf(client, CommandKind::kCrossShardBatch), ranges, options},
                   .knows_split = has_split});
  });
}

Id Coordinators::FollowSplit(Id coordination) {
  return followed_.Get(coordination, [&] {
    Coordination state = states_[coordination];
    state.knows_split = true;
    return state.coordinator.Follow(scope_.Ranges(true)) ? Intern(std::move(state)) : Id{0};
  });
}

const Coordinators::Transition& Coordinators::Begin(Id coordination, unsigned attempt, WallMs now) {
  return begun_.Get(Pack(coordination, attempt, static_cast<Id>(now)), [&] {
    Coordination state = states_[coordination];
    const std::uint64_t lifetime_ms = scope_.batches[state.client].lifetime_ms;
    const Output output =
        state.coordinator.Begin({AttemptIdOf(state.client, attempt), state.coordinator.home(),
                                 now + lifetime_ms, lifetime_ms});
    return CarryOut(std::move(state), output);
  });
}

const Coordinators::Transition& Coordinators::OnAnswer(Id coordination, std::size_t call,
                                                       Id answer) {
  return answered_.Get(Pack(coordination, static_cast<Id>(call), answer), [&] {
    Coordination state = states_[coordination];
    state.answers.at(call) = answer;
    if (std::ranges::count(state.answers, Id{0}) != 0) return Transition{Intern(std::move(state))};
    std::vector<Answer> answers;
    answers.reserve(state.answers.size());
    for (const Id id : state.answers) answers.push_back(messages_.answer(id));
    const Output output = state.coordinator.OnRound(std::move(answers));
    return CarryOut(std::move(state), output);
  });
}

// As node::CoordinatorService::CarryOut.
Coordinators::Transition Coordinators::CarryOut(Coordination state, const Output& output) {
  Transition transition{.resolved = output.resolved};
  for (const Call& call : output.detached) transition.detached.push_back(messages_.Add(call));
  state.calls.clear();
  for (const Call& call : output.round) state.calls.push_back(messages_.Add(call));
  state.answers.assign(state.calls.size(), 0);
  const std::optional<Answer>& answer = output.answer;
  const bool may_retry = answer && !*answer && answer->error() != Errc::kOutcomeUnknown;
  DECREE_CHECK(!may_retry || output.round.empty());
  if (answer && !may_retry) {
    transition.answer = messages_.AddAnswer(*answer);
    state.answered = true;
  }
  if (may_retry || !state.calls.empty()) transition.next = Intern(std::move(state));
  return transition;
}

Id Coordinators::Intern(Coordination state) {
  std::string key = Encode(state.client) + Encode(state.calls) + Encode(state.answers) +
                    Encode(state.answered) + Encode(state.knows_split) + Encode(state.coordinator);
  return states_.Intern(std::move(key), [&] { return std::move(state); });
}

}  // namespace decree::txn::model
