// The messages of transactions across shards (docs/internals/transactions.md). Every one is
// answered with a CommandResult. They are stored in logs and rows.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/range_check.h"
#include "kv/api/shard_map.h"
#include "kv/base/ids.h"

namespace decree::txn {

struct AttemptId {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  auto operator<=>(const AttemptId&) const = default;
  DECREE_FIELDS(high, low)
};

// Orders the requests that wait for locks (T8). Less is older.
struct Age {
  WallMs since_ms = 0;
  std::uint64_t tiebreak = 0;
  auto operator<=>(const Age&) const = default;
  DECREE_FIELDS(since_ms, tiebreak)
};

// One try at committing a batch (T2).
struct Attempt {
  AttemptId id;
  ShardId home;
  WallMs deadline_ms = 0;         // in the home shard's replicated time
  std::uint64_t lifetime_ms = 0;  // how long a participant holds its locks before it queries
  Age age;                        // the same in all attempts of a batch
  DECREE_FIELDS(id, home, deadline_ms, lifetime_ms, age)
};

struct LogPosition {
  Epoch epoch;
  Slot slot;
  bool operator==(const LogPosition&) const = default;
  DECREE_FIELDS(epoch, slot)
};

struct Prepared {
  ShardId shard;
  LogPosition position;
  DECREE_FIELDS(shard, position)
};

// A commit names the prepare of every participant. An abort names none.
struct Decision {
  AttemptId id;
  WallMs deadline_ms = 0;
  std::vector<Prepared> prepares;
  TrailingVector<Depth> depths = {};  // of those shards (X19); empty: none had split
  bool committed() const { return !prepares.empty(); }
  DECREE_FIELDS(id, deadline_ms, prepares, depths)
};

// For each operation that a message carries, its index in the whole batch.
using Positions = std::vector<std::uint32_t>;

// For each operation that a message carries, the size of the largest value that the coordinator has
// memory for. Empty: any size.
using ValueLimits = TrailingVector<std::uint32_t>;
// The code of an answer in which a value would exceed its limit. Nothing is locked, and `detail`
// holds the ValueSizes.
inline constexpr Errc kValuesWithheld = Errc::kConflict;
using ValueSizes = std::vector<std::uint32_t>;

// As Prepare::keep_ms: as long as an idempotency key if the shard has room
// to spare, and otherwise for a minute. So no rate of such batches fills the shard for an hour.
inline constexpr std::uint64_t kKeepIfRoomMs = UINT64_MAX;

// Locks and evaluates a participant's operations (T3). On success, `detail` is its LogPosition.
struct Prepare {
  Attempt attempt;
  Positions positions;
  std::uint64_t keep_ms = 0;  // how long the results are kept after the commit
  ValueLimits value_limits = {};
  DECREE_FIELDS(attempt, positions, keep_ms, value_limits)
};

// Executes the home's operations and decides (T4). It carries the client's session and idempotency
// key. On success, `detail` is the Decision, which may be that of an earlier attempt (T10).
struct Decide {
  Attempt attempt;
  std::vector<Prepared> prepares;
  Positions positions;
  // The participants' results, merged. After a success, `detail` is Decision::depths.
  CommandResult others;
  DECREE_FIELDS(attempt, prepares, positions, others)
};

// Applies or drops an intent (T5). After a commit the answer has the results of its operations, or
// is kNotFound if they are not kept.
struct Resolve {
  AttemptId id;
  std::optional<LogPosition> commit;  // none: abort
  DECREE_FIELDS(id, commit)
};

// Asks the home to abort the attempt unless it is decided (T7). `detail` is the Decision.
struct Query {
  AttemptId id;
  WallMs deadline_ms = 0;
  DECREE_FIELDS(id, deadline_ms)
};

// Removes decisions that every participant has resolved, if their deadline has passed.
struct Forget {
  std::vector<AttemptId> ids;
  DECREE_FIELDS(ids)
};

using Step = std::variant<Prepare, Decide, Resolve, Query, Forget>;

// Whether the command would leave a prepared write.
inline bool PreparesAWrite(const CommandView& command) {
  static_assert(std::is_same_v<std::variant_alternative_t<0, Step>, Prepare>);
  return command.kind == CommandKind::kTransactionStep && command.value.starts_with('\0') &&
         std::ranges::any_of(command.ops, Writes, &BatchOpView::kind);
}

// Method::kReadBatch: evaluates gets and checks without the log (T12). If they are part of a larger
// batch, `version` is the last one that the shard has assigned. Otherwise `positions` is empty.
struct ReadBatch {
  std::vector<BatchOp> ops;
  Positions positions;
  bool with_values = true;
  ValueLimits value_limits = {};
  DECREE_FIELDS(ops, positions, with_values, value_limits)
};

// Sets or renews a fence, which refuses new prepares until it expires (T11). A duration of 0 lifts
// it. On success, `detail` is a FenceState.
struct Fence {
  std::uint64_t id = 0;
  std::uint64_t duration_ms = 0;
  DECREE_FIELDS(id, duration_ms)
};
inline constexpr std::uint64_t kMaxFenceMs = 60'000;

struct FenceState {
  Slot since;  // the fence has held without a gap from this slot until this command; 0: none has
  std::uint64_t intents = 0;
  std::uint64_t decisions = 0;
  DECREE_FIELDS(since, intents, decisions)
};

inline Command StepCommand(const Step& step, std::vector<BatchOp> ops = {}) {
  return {.kind = CommandKind::kTransactionStep, .value = Encode(step), .ops = std::move(ops)};
}
inline Command FenceCommand(const Fence& fence) {
  return {.kind = CommandKind::kFence, .value = Encode(fence)};
}

// What a participant must do about a decision.
inline Resolve ResolveFor(const Decision& decision, ShardId shard) {
  const auto found = std::ranges::find(decision.prepares, shard, &Prepared::shard);
  if (found == decision.prepares.end()) return {decision.id, std::nullopt};
  return {decision.id, found->position};
}

// Any shard of a batch is safe as its home, but all attempts of a request must use the same one.
enum class HomeRule : std::uint8_t {
  // The home's keys are taken last, so batches of two shards cannot deadlock each other.
  kHighestShard,
  // The highest shard with an add, if there is one. The home's keys are never locked, so batches
  // that share a counter do not wait for each other.
  kCounter,
};

// X18: the home is the owner of this hash. After a split, a retry thus reaches the former home or
// one of its halves, which has the recorded answer. Ranges count only in a batch without keys, or
// the last shard would be the home of every batch that checks all shards.
template <class Ops>
std::uint64_t HomeHashOf(const Ops& ops, HomeRule rule) {
  std::tuple<bool, bool, std::uint64_t> best;
  for (const auto& op : ops) {
    const bool preferred = rule == HomeRule::kCounter && op.kind == BatchOpKind::kAdd;
    best = std::max(best, {preferred, !IsRange(op.kind), HashSpanOf(op).last});
  }
  return std::get<std::uint64_t>(best);
}

}  // namespace decree::txn
