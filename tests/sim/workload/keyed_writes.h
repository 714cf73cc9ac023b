// Writes with an idempotency key, and their repeats: by whichever client, through whichever node,
// while the first is under way or long after it. All calls of one key are one operation of the
// history, from the first call to the first answer; every later answer must be the same. Another
// request under a key that was answered must be refused.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "kv/routing/operation.h"
#include "tests/sim/env/world.h"
#include "tests/sim/workload/history.h"

namespace decree::sim {

class KeyedWrites {
 public:
  KeyedWrites(World& world, History& history) : world_(world), history_(history) {}

  // Gives a write a key of its own.
  void Name(Operation& operation) { operation.idempotency_key = std::to_string(++names_); }
  // Some write to be sent again, as it was or, now and then, as another under the same key.
  std::optional<Operation> Again();

  // True: its first call, and not a repeat.
  bool Called(const Operation& operation, const std::string& who);
  void Answered(const Operation& operation, const OperationResult& result);
  std::uint64_t judged() const { return judged_; }  // repeats that were answered

 private:
  struct Write {
    Operation operation;
    std::uint64_t handle = 0;  // of the history
    Nanos called = 0;
    unsigned under_way = 0;
    bool unknown = false;               // a call may have been executed without an answer
    bool refused = false;               // every call was: there is nothing to repeat
    bool overlapped = false;            // another call was under way at the first answer
    std::optional<std::string> answer;  // encoded
  };

  Write* Find(const Operation& operation);
  void JudgeOther(const Operation& operation, const OperationResult& result);

  World& world_;
  History& history_;
  std::uint64_t names_ = 0;
  std::uint64_t judged_ = 0;
  std::map<std::uint64_t, Write> writes_;  // by name
};

}  // namespace decree::sim
