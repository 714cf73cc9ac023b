// The states of a real txn::Coordinator, with the round of calls that it waits for.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "tests/txn/model/messages.h"

namespace decree::txn::model {

struct Coordination {
  std::size_t client = 0;
  Coordinator coordinator;
  std::vector<Id> calls;    // empty: an attempt has failed, and another may begin
  std::vector<Id> answers;  // for each call; 0: none yet
  bool answered = false;    // it has answered the client, and only releases locks
  bool knows_split = false;
};

class Coordinators {
 public:
  Coordinators(const Scope& scope, Messages& messages) : scope_(scope), messages_(messages) {}

  struct Transition {
    Id next = 0;  // 0: the coordinator has ended
    std::vector<Id> detached;
    Id answer = 0;  // for the client, unless another attempt may follow
    std::optional<AttemptId> resolved;
  };
  Command BatchOf(std::size_t client, CommandKind kind) const;
  Id Create(std::size_t client, bool has_split);
  Id FollowSplit(Id coordination);  // 0: the home has split, so the client must send again
  // `now` is the time of the home shard.
  const Transition& Begin(Id coordination, unsigned attempt, WallMs now);
  const Transition& OnAnswer(Id coordination, std::size_t call, Id answer);

  const Coordination& operator[](Id id) const { return states_[id]; }

 private:
  Transition CarryOut(Coordination state, const Output& output);
  Id Intern(Coordination state);

  const Scope& scope_;
  Messages& messages_;
  Interner<Coordination> states_;
  Memo<Id> created_;
  Memo<Id> followed_;
  Memo<Transition> begun_;
  Memo<Transition> answered_;
};

}  // namespace decree::txn::model
