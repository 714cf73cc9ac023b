// What clients ask of a shard. Commands go through the shard's log and change it; reads do not.
//
// A command has two forms with one encoding. `Command` owns its keys and values. `CommandView`
// points into other storage, and is what a node uses from admission to apply.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "decree/result.h"
#include "decree/types.h"
#include "kv/api/batch_ops.h"
#include "kv/base/codec.h"

namespace decree {

enum class CommandKind : std::uint8_t {
  kPut = 0,
  kDelete = 1,
  kOpenSession = 2,  // creates session.client in this shard; opening an open one is fine. Answers
                     // SessionRef::opened as its version
  kMark = 3,         // changes nothing; replicas digest their rows as of its slot
  kPlacement = 4,    // placement group only: `value` is an encoded placement command
  kBatch = 5,        // `ops`, all of them or none
  kClaim = 6,        // does nothing but remember its `once`: kv/routing/idempotency.h
  kWatch = 7,        // the shard is watched: its rows keep a history (kv/api/watch.h)
  kSkip = 8,         // later versions are above `condition.version`; also kv/api/restore.h
  // Format level 2; see kv/api/transaction.h.
  kCrossShardBatch = 9,   // as kBatch; the leader coordinates it, and it never reaches a log
  kTransactionStep = 10,  // `value` is a txn::Step, and `ops` are this shard's part of the batch
  kFence = 11,            // `value` is a txn::Fence
  kSweep = 12,            // format level 3; see kv/api/split.h
  kRecount = 13,          // format level 4; see kv/api/split.h
  kMax = kRecount
};

// The `value` of a kMark that asks for the apply hash, so that no row is read.
inline constexpr std::string_view kHashMark = "hash";

// A restore and an unsafe recovery skip to the version of their wall time. No shard takes a million
// writes a second, so that is above all versions that clients have seen.
inline constexpr std::uint64_t kVersionsPerMs = 1000;

// The `ttl_ms` of a put that keeps the key's expiry.
inline constexpr auto kKeepTtlMs = static_cast<std::uint64_t>(kKeepTtl.count());

// Format level 8. With this bit in the `ttl_ms` of an add, only a key that was absent gets the TTL.
inline constexpr std::uint64_t kTtlIfNewBit = std::uint64_t{1} << 62;

enum class ConditionKind : std::uint8_t {
  kNone = 0,
  kAbsent = 1,     // If-None-Match: *
  kPresent = 2,    // If-Match: *
  kVersionIs = 3,  // If-Match: "v"
  kValueIs = 4,    // cas KEY OLD NEW
  kMax = kValueIs
};

template <class Bytes>
struct BasicCondition {
  ConditionKind kind = ConditionKind::kNone;
  std::uint64_t version = 0;
  Bytes value;
  DECREE_FIELDS(kind, version, value)
};
using Condition = BasicCondition<std::string>;
using ConditionView = BasicCondition<std::string_view>;

// Names one command of one client for exactly-once execution. Client 0: no session, may run twice.
struct SessionRef {
  std::uint64_t client = 0;
  std::uint64_t sequence = 0;     // 1, 2, 3... in each shard
  std::uint64_t acked_below = 0;  // the client has the answers of all sequences below
  // The version that kOpenSession answered; 0: do not compare. A late duplicate of kOpenSession may
  // bring a forgotten client id back, but then this differs, and late commands stay refused.
  // A session that needs no kOpenSession has its issue time here: kv/api/implicit_session.h.
  std::uint64_t opened = 0;
  DECREE_FIELDS(client, sequence, acked_below, opened)
};

// An Idempotency-Key: of all commands with the same name the first one runs, and the others get its
// answer, or are refused if they ask for something else. How it is made: kv/routing/idempotency.h.
struct OnceToken {
  std::uint64_t name_high = 0;
  std::uint64_t name_low = 0;
  std::uint64_t asked = 0;  // fingerprint of what the command is to do
  DECREE_FIELDS(name_high, name_low, asked)
};

// One operation of a kBatch.
template <class Bytes>
struct BasicBatchOp {
  BatchOpKind kind = BatchOpKind::kPut;
  Bytes key;
  Bytes value;  // put, add
  BasicCondition<Bytes> condition;
  std::uint64_t ttl_ms = 0;  // 0: a put or touch never expires, and an add keeps the key's expiry
  DECREE_FIELDS(kind, key, value, condition, ttl_ms)
};
using BatchOp = BasicBatchOp<std::string>;
using BatchOpView = BasicBatchOp<std::string_view>;

template <class Bytes>
struct BasicCommand {
  CommandKind kind = CommandKind::kPut;
  SessionRef session;
  Bytes key;
  Bytes value;
  BasicCondition<Bytes> condition;
  std::uint64_t ttl_ms = 0;  // 0: never expires
  // Of a batch, which has nothing else. No key is written twice.
  std::vector<BasicBatchOp<Bytes>> ops;
  std::optional<OnceToken> once;
  DECREE_FIELDS(kind, session, key, value, condition, ttl_ms, ops, once)
};
using Command = BasicCommand<std::string>;
using CommandView = BasicCommand<std::string_view>;

// What a CommandBatch decree carries. The replicated clock: never falls, see
// docs/internals/consensus.md.
template <class Bytes>
struct BasicCommandBatch {
  WallMs time_ms = 0;
  std::vector<BasicCommand<Bytes>> commands;
  DECREE_FIELDS(time_ms, commands)
};
using CommandBatch = BasicCommandBatch<std::string>;
using CommandBatchView = BasicCommandBatch<std::string_view>;

inline ConditionView ViewOf(const Condition& condition) {
  return {condition.kind, condition.version, condition.value};
}
inline std::vector<BatchOpView> ViewOf(const std::vector<BatchOp>& ops) {
  std::vector<BatchOpView> views;
  views.reserve(ops.size());
  for (const BatchOp& op : ops) {
    views.push_back({op.kind, op.key, op.value, ViewOf(op.condition), op.ttl_ms});
  }
  return views;
}
inline CommandView ViewOf(const Command& command) {
  return {command.kind, command.session, command.key, command.value,
          ViewOf(command.condition), command.ttl_ms, ViewOf(command.ops), command.once};
}

// What one operation of a batch did. A check or get gives the version that it found, a delete of
// nothing 0.
struct BatchOpResult {
  std::uint64_t version = 0;
  bool created = false;  // as in CommandResult
  WallMs expires_at_ms = 0;
  DECREE_FIELDS(version, created, expires_at_ms)
};

struct CommandResult {
  Errc code = Errc::kOk;  // kOk, kPreconditionFailed, kSessionExpired, kImpossible, kConflict...
  std::uint64_t version =
      0;                 // after the command; when a condition failed, the current one (0: absent)
  bool created = false;  // a put made a new key; a delete removed one
  WallMs expires_at_ms = 0;  // 0: never
  std::string detail;        // placement: the answer; errors: the reason
  // kBatch: of each operation, in their order; it has no version of its own. If a condition failed,
  // what those before it found: so their number is the index of the one that failed, `version` is
  // the current one of its key, and nothing was done.
  std::vector<BatchOpResult> ops;
  // Of a batch with a get or an add: for each operation, the value that it read or the new sum.
  TrailingVector<std::string> values = {};
  DECREE_FIELDS(code, version, created, expires_at_ms, detail, ops, values)
};

// Whether a batch within the limits failed at the operation with the index `ops.size()`.
// kImpossible also refuses a whole batch, as for a reused idempotency key, but an add fails only on
// a live key.
inline bool FailedAtOneOperation(const CommandResult& batch) {
  return batch.code == Errc::kPreconditionFailed || batch.code == Errc::kTooLarge ||
         (batch.code == Errc::kImpossible && batch.version != 0);
}

inline CommandResult FailedResult(Errc code, std::string detail, std::uint64_t version = 0) {
  return {.code = code, .version = version, .detail = std::move(detail)};
}

struct ReadRequest {
  std::string key;
  Consistency consistency = Consistency::kLinearizable;
  DECREE_FIELDS(key, consistency)
};
template <>
inline constexpr Consistency kEnumMax<Consistency> = Consistency::kStale;

struct ReadResult {  // absent keys answer kNotFound instead
  std::string value;
  std::uint64_t version = 0;
  WallMs expires_at_ms = 0;
  DECREE_FIELDS(value, version, expires_at_ms)
};

// One page of a shard's rows in key order.
struct ScanRequest {
  std::string prefix;
  std::string after;           // exclusive; empty: from the start
  std::uint32_t limit = 1000;  // rows
  Consistency consistency = Consistency::kLinearizable;
  DECREE_FIELDS(prefix, after, limit, consistency)
};
struct ScanRow {
  std::string key;
  std::string value;
  std::uint64_t version = 0;
  // Wall time; 0: never, or unknown. Method::kScan does not carry it: see ScanShardsResult.
  WallMs expires_at_ms = 0;
  DECREE_FIELDS(key, value, version)
};
struct ScanResult {
  std::vector<ScanRow> rows;
  bool complete = false;  // nothing follows in this shard
  DECREE_FIELDS(rows, complete)
};

}  // namespace decree
