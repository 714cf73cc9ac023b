// Builders of operations and transaction steps, and a shard to apply them to.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "kv/api/limits.h"
#include "kv/api/transaction.h"
#include "tests/store/machine_fixture.h"

namespace decree::txn {

using store::InSession;
using store::OpenCommand;
using store::PutCommand;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

inline constexpr WallMs kStart = 1'000'000;  // the time of a new MachineOnDisk
inline constexpr WallMs kDeadline = kStart + 1000;
inline constexpr std::uint64_t kKeepMs = 5000;

inline BatchOp PutOp(std::string key, std::string value = "v", std::uint64_t ttl_ms = 0) {
  return {BatchOpKind::kPut, std::move(key), std::move(value), {}, ttl_ms};
}
inline BatchOp DeleteOp(std::string key) { return {BatchOpKind::kDelete, std::move(key)}; }
inline BatchOp GetOp(std::string key) { return {BatchOpKind::kGet, std::move(key)}; }
inline BatchOp AddOp(std::string key, std::string delta = "1", std::uint64_t ttl_ms = 0) {
  return {BatchOpKind::kAdd, std::move(key), std::move(delta), {}, ttl_ms};
}
inline BatchOp TouchOp(std::string key, std::uint64_t ttl_ms) {
  return {BatchOpKind::kTouch, std::move(key), {}, {}, ttl_ms};
}
inline BatchOp PresentOp(std::string key) {
  return {BatchOpKind::kCheck, std::move(key), {}, {ConditionKind::kPresent}};
}

inline AttemptId IdOf(std::uint64_t number) { return {7, number}; }
// A lower number is an older attempt.
inline Attempt AttemptOf(std::uint64_t number) {
  return {IdOf(number), ShardId{2}, kDeadline, 1000, {number, 0}};
}

inline Positions PositionsFrom(std::uint32_t first, std::size_t count) {
  Positions positions(count);
  std::iota(positions.begin(), positions.end(), first);
  return positions;
}

inline Command BatchOf(std::vector<BatchOp> ops) {
  return {.kind = CommandKind::kBatch, .ops = std::move(ops)};
}
inline Command PrepareOf(std::uint64_t attempt, const std::vector<BatchOp>& ops) {
  return StepCommand(Prepare{AttemptOf(attempt), PositionsFrom(0, ops.size()), kKeepMs}, ops);
}
inline Command CommitOf(std::uint64_t attempt, const CommandResult& prepared) {
  return StepCommand(Resolve{IdOf(attempt), Decode<LogPosition>(prepared.detail).value()});
}
inline Command AbortOf(std::uint64_t attempt) { return StepCommand(Resolve{IdOf(attempt)}); }
inline Command QueryOf(std::uint64_t attempt) {
  return StepCommand(Query{IdOf(attempt), kDeadline});
}
// Of a batch whose operation 0 is prepared in shard 0; `ops` follow it.
inline Decide DecideStep(std::uint64_t attempt, std::size_t ops) {
  return {AttemptOf(attempt),
          {{ShardId{0}, {Epoch{1}, Slot{9}}}},
          PositionsFrom(1, ops),
          {.ops = std::vector<BatchOpResult>(ops + 1)}};
}
inline Command DecideOf(std::uint64_t attempt, const std::vector<BatchOp>& ops) {
  return StepCommand(DecideStep(attempt, ops.size()), ops);
}

inline Intent IntentOf(std::uint64_t attempt, const std::vector<BatchOp>& ops) {
  return {.attempt = AttemptOf(attempt),
          .prepared_at_ms = kStart,
          .ops = ops,
          .found = std::vector<KeyState>(ops.size())};
}
inline AccessSet Reading(std::string key) { return {.keys = {{std::move(key), false}}}; }
inline AccessSet Writing(std::string key) { return {.keys = {{std::move(key), true}}}; }

class TestShard : public store::MachineOnDisk {
 public:
  // Ignores locks.
  std::string ValueOf(std::string key) const {
    const Result<ReadResult> row = Read(std::move(key));
    return row ? row->value : "(absent)";
  }
  const ShardState& state() { return machine().transactions(); }
};

class ShardTest : public testing::Test, protected TestShard {};

}  // namespace decree::txn
