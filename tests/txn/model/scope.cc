#include "tests/txn/model/scope.h"

#include <algorithm>
#include <utility>

namespace decree::txn::model {
namespace {

constexpr std::size_t kA = 0;
constexpr std::size_t kB = 1;
constexpr std::size_t kC = 2;

BatchOp Set(std::size_t shard, std::string value, std::uint64_t ttl_ms = 0) {
  return {BatchOpKind::kPut, KeyOf(shard), std::move(value), {}, ttl_ms};
}
BatchOp Erase(std::size_t shard) { return {BatchOpKind::kDelete, KeyOf(shard)}; }
BatchOp Read(std::size_t shard) { return {BatchOpKind::kGet, KeyOf(shard)}; }
BatchOp Touch(std::size_t shard) { return {BatchOpKind::kTouch, KeyOf(shard)}; }
BatchOp Add(std::size_t shard, int delta) {
  return {BatchOpKind::kAdd, KeyOf(shard), std::to_string(delta)};
}
BatchOp Require(std::size_t shard, ConditionKind kind) {
  return {BatchOpKind::kCheck, KeyOf(shard), {}, {kind}};
}
BatchOp IfAbsent(BatchOp op) {
  op.condition.kind = ConditionKind::kAbsent;
  return op;
}

// The keys from `first` to `last` are exactly these, each as its shard's first put has left it.
BatchOp Range(std::size_t first, std::size_t last, const std::vector<std::size_t>& present = {}) {
  RangeDigest digest;
  for (const std::size_t key : present) digest.Add(KeyOf(key), 1);
  return RangeCheck{{0, BucketOf(KeyOf(kC))}, {"", KeyOf(first), KeyOf(last) + '\0'}, digest.Take()}
      .ToOp();
}

std::vector<Scope> SmallScopes() {
  using enum ConditionKind;
  return {
      {.name = "retry",
       .about = "one batch of adds over two shards, retried",
       .batches = {{{Add(kA, 1), Add(kC, 1)}, 2}},
       .faults = 2,
       .ticks = 1},
      {.name = "three-shards",
       .about = "one attempt over three shards, and a reader",
       .batches = {{{Add(kA, 1), Add(kB, 1), Add(kC, 1)}}},
       .plain = {{Read(kC), Read(kA)}},
       .faults = 1,
       .ticks = 1},
      {.name = "keyed",
       .about = "a retry with an idempotency key must not fail on its own first write",
       .batches = {{.ops = {IfAbsent(Set(kA, "1")), Add(kC, 1)}, .attempts = 2, .keyed = true}},
       .plain = {{Erase(kA)}},
       .faults = 1,
       .ticks = 1},
      {.name = "write-skew",
       .about = "each of two batches writes the key that the other checks",
       .batches = {{{Require(kA, kAbsent), Set(kB, "1")}}, {{Require(kB, kAbsent), Set(kA, "2")}}},
       .faults = 1,
       .ticks = 1},
      {.name = "chain",
       .about = "the home of one batch is a participant of the other, and a writer",
       .batches = {{{Add(kA, 1), Add(kB, 1)}}, {{Add(kB, 10), Add(kC, 10)}}},
       .plain = {{Set(kB, "text")}},
       .faults = 1},
      {.name = "read-only",
       .about = "a read-only batch, which finally takes locks, and a transfer (T12)",
       .initial = {Set(kA, "5"), Set(kC, "5")},
       .batches = {{{Read(kA), Read(kC)}, 3}, {{Add(kA, -1), Add(kC, 1)}}},
       .faults = 1},
      {.name = "absent",
       .about = "a read-only batch of keys that are written and deleted, never both absent (T12)",
       .initial = {Set(kB, "0")},
       .batches = {{{Read(kA), Read(kB)}, 3}},
       .plain = {{Set(kA, "1"), Erase(kB), Set(kB, "2"), Erase(kA), Set(kA, "3"), Erase(kB)}}},
      {.name = "expiry",
       .about = "a key expires while a batch holds a shared lock on it (T9)",
       .initial = {Set(kA, "1", 1)},
       .batches = {{{Require(kA, kPresent), Set(kC, "1")}}},
       .plain = {{Read(kA), Read(kC)}, {IfAbsent(Set(kA, "2"))}},
       .faults = 1,
       .ticks = 1},
      {.name = "renewal",
       .about = "a key expires while a batch touches it and another adds to it (T9)",
       .initial = {Set(kA, "1", 1)},
       .batches = {{{Touch(kA), Set(kC, "1")}}, {{Add(kA, 1), Add(kC, 1)}}},
       .plain = {{Read(kA)}},
       .ticks = 1},
  };
}

std::vector<Scope> Level3Scopes() {
  return {
      {.name = "counter",
       .about = "two records share a counter in the lowest shard, which is their home (T2)",
       .batches = {{.ops = {Set(kB, "1"), Add(kA, 1)}, .home_rule = HomeRule::kCounter},
                   {.ops = {Set(kC, "1"), Add(kA, 10)}, .home_rule = HomeRule::kCounter}},
       .plain = {{Read(kA), Read(kB)}},
       .faults = 1},
      {.name = "two-rules",
       .about = "batches of a new and an old client lock the same keys in opposite orders (T2)",
       .initial = {Set(kA, "9223372036854775806")},
       .batches = {{.ops = {Set(kC, "1"), Add(kA, 1)}, .home_rule = HomeRule::kCounter},
                   {{Set(kC, "2"), Add(kA, 1)}}},
       .faults = 1},
      {.name = "withheld",
       .about = "a batch reads a value above its limit, which a writer changes (T13)",
       .initial = {Set(kA, "long")},
       .batches = {{.ops = {Read(kA), Add(kC, 1)}, .attempts = 3, .first_value_limit = 1}},
       .plain = {{Set(kA, "much longer")}},
       .faults = 1},
  };
}

std::vector<Scope> SplitScopes() {
  return {
      {.name = "split-participant",
       .about = "a participant splits between its two keys (X19)",
       .batches = {{{Add(kB, 1), Add(kA, 10), Add(kC, 1)}, 2}},
       .faults = 1,
       .ticks = 1,
       .splits = true},
      {.name = "split-home",
       .about = "the home splits, and its child is the home of the retry (X18)",
       .batches = {{.ops = {Set(kC, "1"), Set(kA, "1"), Add(kB, 1)},
                    .attempts = 2,
                    .home_rule = HomeRule::kCounter}},
       .faults = 1,
       .ticks = 1,
       .splits = true},
      {.name = "split-batch",
       .about = "a batch within one shard is repeated across its halves (X15)",
       .batches = {{{Add(kA, 1), Add(kB, 1)}, 3}},
       .plain = {{Read(kB), Read(kA)}},
       .faults = 1,
       .ticks = 1,
       .splits = true},
      {.name = "split-keyed",
       .about = "the same with an idempotency key, beside a read-only batch",
       .batches = {{.ops = {IfAbsent(Set(kA, "1")), Add(kB, 1)}, .attempts = 2, .keyed = true},
                   {{Read(kA), Read(kB), Read(kC)}, 3}},
       .faults = 1,
       .splits = true},
  };
}

std::vector<Scope> RangeScopes() {
  return {
      {.name = "phantom",
       .about = "each of two batches finds a range empty and inserts into it (T14)",
       .batches = {{{Range(kA, kC), Set(kA, "1")}}, {{Range(kA, kC), Set(kB, "2")}}}},
      {.name = "range-writer",
       .about = "a writer inserts into a checked range, then reads what the batch writes (T15)",
       .batches = {{{Range(kA, kB), Set(kC, "1")}}},
       .plain = {{Set(kA, "2"), Read(kC)}},
       .faults = 1},
      {.name = "range-prepared",
       .about = "a check meets an insert that is committed but not resolved (T15)",
       .batches = {{{Set(kA, "1"), Add(kC, 1)}}, {{Range(kA, kA), Add(kC, 10)}}}},
      {.name = "range-expiry",
       .about = "a key expires within a locked range (T15)",
       .initial = {Set(kA, "1", 1)},
       .batches = {{{Range(kA, kB, {kA}), Set(kC, "1")}}},
       .plain = {{Read(kA), Read(kC)}},
       .ticks = 1},
      {.name = "range-read-only",
       .about = "a read-only check of a range that is empty only at the end (T12)",
       .initial = {Set(kB, "0")},
       .batches = {{{Range(kA, kC)}, 3}},
       .plain = {{Set(kA, "1"), Erase(kB), Set(kB, "2"), Erase(kA), Set(kA, "3"), Erase(kB),
                  Erase(kA)}}},
      {.name = "range-split",
       .about = "a shard splits between the attempts of a check, and its child gets an insert",
       .initial = {Set(kA, "1")},
       .batches = {{{Range(kA, kB, {kA}), Set(kA, "2"), Add(kC, 1)}, 2}},
       .plain = {{Set(kB, "3"), Read(kC)}},
       .faults = 1,
       .splits = true},
  };
}

std::vector<Scope> SnapshotScopes() {
  return {
      {.name = "snapshot",
       .about = "a read snapshot beside a transfer that may abort, and keys written in order",
       .batches = {{{Add(kA, -1), Add(kC, 1)}}},
       .plain = {{Set(kB, "1"), Set(kA, "2")}},
       .faults = 1,
       .snapshot = true},
      {.name = "snapshot-expiry",
       .about = "a read snapshot while a key expires under a shared lock (T9)",
       .initial = {Set(kA, "1", 1)},
       .batches = {{{Require(kA, ConditionKind::kPresent), Set(kC, "1")}}},
       .plain = {{Read(kA), Set(kB, "2")}},
       .ticks = 1,
       .snapshot = true},
  };
}

std::vector<Scope> LargeScopes() {
  using enum ConditionKind;
  return {
      {.name = "many-faults",
       .about = "one batch over three shards, retried, with two faults",
       .batches = {{{Add(kA, 1), Add(kB, 1), Add(kC, 1)}, 2}},
       .faults = 2,
       .ticks = 2},
      {.name = "two-batches",
       .about = "two batches over the same three shards, and a writer",
       .batches = {{{Add(kA, 1), Add(kB, 1), Add(kC, 1)}},
                   {.ops = {Add(kA, 10), Add(kB, 10), Add(kC, 10)}, .lifetime_ms = 1}},
       .plain = {{Add(kA, 100)}},
       .faults = 1,
       .ticks = 2},
      {.name = "two-retries",
       .about = "two retried batches with different homes, a writer and a reader",
       .batches = {{{Add(kA, 1), Add(kB, 1)}, 2}, {{Require(kA, kAbsent), Add(kC, 10)}, 2}},
       .plain = {{Erase(kA)}, {Read(kC), Read(kA)}},
       .faults = 1,
       .ticks = 1},
      {.name = "contention",
       .about = "two batches over three shards that are aborted and retried, and a writer",
       .batches = {{{Add(kA, 1), Add(kB, 1), Add(kC, 1)}, 2},
                   {{Add(kA, 10), Read(kB), Add(kC, 10)}, 2}},
       .plain = {{Add(kB, 100)}},
       .ticks = 1},
      {.name = "read-only-faults",
       .about = "a read-only batch over three shards, a batch that inserts, and a deleter (T12)",
       .batches = {{{Read(kA), Read(kB), Read(kC)}, 3}, {{Set(kA, "1"), Set(kC, "1")}}},
       .plain = {{Erase(kA), Erase(kC)}},
       .faults = 1,
       .ticks = 1},
      {.name = "phantom-faults",
       .about = "two batches that insert into the range they check, one of them retried",
       .batches = {{{Range(kA, kC), Set(kA, "1")}, 2}, {{Range(kA, kC), Set(kC, "2")}}},
       .faults = 1},
      {.name = "split-two-batches",
       .about = "the shard that splits is the home of one retried batch, and takes part in another",
       .batches = {{.ops = {Set(kC, "1"), Add(kB, 1)},
                    .attempts = 2,
                    .home_rule = HomeRule::kCounter},
                   {{Add(kB, 10), Add(kA, 10), Add(kC, 10)}, 2}},
       .faults = 1,
       .splits = true},
  };
}

}  // namespace

ShardRanges Scope::Ranges(bool has_split) const {
  ShardRanges ranges(splits ? 2 : 4);
  if (splits && has_split) ranges.Learn({ShardId{kParent}, kSplitDepth});
  return ranges;
}

const std::string& KeyOf(std::size_t index) {
  static const std::array<std::string, kShards> keys = [] {
    std::array<std::string, kShards> found;
    for (std::size_t i = 0; i < kShards; ++i) {
      for (int suffix = 0; found[i].empty() || HashOfKey(found[i]) >> 62 != i; ++suffix) {
        found[i] = static_cast<char>('a' + i) + std::to_string(suffix);
      }
    }
    return found;
  }();
  return keys.at(index);
}

const std::vector<Scope>& Scopes() {
  static const std::vector<Scope> scopes = [] {
    std::vector<Scope> all = SmallScopes();
    for (Scope& scope : Level3Scopes()) all.push_back(std::move(scope));
    for (Scope& scope : SplitScopes()) all.push_back(std::move(scope));
    for (Scope& scope : RangeScopes()) all.push_back(std::move(scope));
    for (Scope& scope : SnapshotScopes()) all.push_back(std::move(scope));
    for (Scope& scope : all) scope.small = true;
    for (Scope& scope : LargeScopes()) all.push_back(std::move(scope));
    return all;
  }();
  return scopes;
}

const Scope* FindScope(std::string_view name) {
  const auto found = std::ranges::find(Scopes(), name, &Scope::name);
  return found == Scopes().end() ? nullptr : &*found;
}

const std::vector<PlantedCase>& PlantedCases() {
  static const std::vector<PlantedCase> cases = {
      {"READ_LOCK_NOT_TAKEN", "write-skew"},
      {"DECIDE_OVERRULES_ABORT", "retry"},
      {"LATE_PREPARE_COMMITTED", "retry"},
      {"LOCKED_KEY_EXPIRES", "expiry"},
      {"DECISION_WITHOUT_SESSION", "retry"},
      {"READS_NOT_VALIDATED", "read-only"},
      {"WITHHELD_VALUES_IGNORED", "withheld"},
      {"RESULTS_MERGED_BY_NEW_RANGES", "split-participant"},
      {"RANGE_LOCK_NOT_TAKEN", "range-writer"},
      {"RANGE_IGNORES_INTENTS", "range-prepared"},
      {"RANGE_KEY_EXPIRES", "range-expiry"},
      {"RANGE_SKIPS_THE_CHILD", "range-split"},
      {"SNAPSHOT_IGNORES_VERSION", "snapshot"},
      {"SNAPSHOT_CHECKS_LOCKS_AT_PIN", "snapshot"},
  };
  return cases;
}

}  // namespace decree::txn::model
