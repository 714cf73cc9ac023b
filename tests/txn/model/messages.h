// The calls and answers that the model has seen, by number.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "kv/txn/coordinator.h"
#include "tests/txn/model/interner.h"
#include "tests/txn/model/scope.h"

namespace decree::txn::model {

inline constexpr std::size_t kAttemptIds = kMaxBatchClients * kMaxAttempts;

// Clients and their attempts count from 0.
inline AttemptId AttemptIdOf(std::size_t client, unsigned attempt) { return {client, attempt}; }
inline std::size_t IndexOf(AttemptId id) { return id.high * kMaxAttempts + id.low; }

struct Message {
  enum class Kind : std::uint8_t { kPrepare, kDecide, kResolve, kQuery, kForget, kRead, kWrite };
  Kind kind = Kind::kWrite;
  std::size_t shard = 0;
  std::string body;                  // as in Call
  std::optional<Depth> depth;        // as in Call
  AttemptId attempt;                 // of a step
  std::optional<std::size_t> asker;  // the participant that acts on the answer of this Query
  std::string text;
};

class Messages {
 public:
  Id Add(const Call& call, std::optional<std::size_t> asker = {});
  Id AddStep(ShardId shard, const Step& step, std::optional<std::size_t> asker = {});
  Id AddPlain(ShardId shard, const BatchOp& op);
  Id AddAnswer(const Answer& answer);

  const Message& operator[](Id id) const { return messages_[id]; }
  const Answer& answer(Id id) const { return answers_[id]; }

 private:
  Interner<Message> messages_;
  Interner<Answer> answers_;
};

std::string Describe(AttemptId id);
std::string Describe(const BatchOp& op);
std::string Describe(const Answer& answer);

}  // namespace decree::txn::model
