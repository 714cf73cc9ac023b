// The operations of a batch within one shard. All are evaluated against the rows as they were
// before the batch. Only if none fails are the writes executed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/payload.h"
#include "kv/api/transaction.h"
#include "kv/txn/range_validator.h"

namespace decree::txn {

// The row under a key. It may exist although the key has expired.
struct KeyState {
  RowHead head;
  bool live = false;
  std::string value;  // only if it was asked for
  std::uint64_t version() const { return live ? head.version : 0; }
  DECREE_FIELDS(head, live, value)
};

class KeyReader {
 public:
  // `index` counts the keys of the running command.
  virtual Result<KeyState> Load(const KeyAccess& access, std::size_t index) const = 0;
  virtual Result<RangeState> LoadRange(const BatchOpView& op) const = 0;
  virtual ShardTime time() const = 0;

 protected:
  ~KeyReader() = default;
};

class KeyStore : public KeyReader {
 public:
  // `expires_at_ms` is in replicated time; 0: never.
  virtual BatchOpResult Put(std::string_view key, std::string_view value, WallMs expires_at_ms,
                            const KeyState& current) = 0;
  // Also removes the row of an expired key.
  virtual BatchOpResult Delete(std::string_view key, const KeyState& current) = 0;

 protected:
  ~KeyStore() = default;
};

struct Evaluation {
  // If an operation fails, `result.ops.size()` is its position. Otherwise the results of reads and
  // all values are final.
  CommandResult result;
  // For each operation before the one that failed. `value` is what an add or a touch will write.
  // Of a range, only `head.expires_at_ms` is set: the first expiry within it.
  std::vector<KeyState> found;
};

bool Holds(const ConditionView& condition, std::uint64_t version, std::string_view value);
// When a key that is written at `now` expires. 0: never.
WallMs ExpiryAfter(WallMs now, std::uint64_t ttl_ms, const KeyState& current = {});

// `positions` is empty if `ops` is the whole batch. Fails only if a row cannot be read.
Result<Evaluation> Evaluate(const std::vector<BatchOpView>& ops,
                            std::span<const std::uint32_t> positions, const KeyReader& keys);
// Executes the writes of a successful evaluation, and fills in their results.
void ExecuteWrites(const std::vector<BatchOpView>& ops, Evaluation& evaluation, KeyStore& keys);
// Evaluates and executes a batch whose keys are all in this shard (T1).
Result<CommandResult> RunBatch(const std::vector<BatchOpView>& ops, KeyStore& keys,
                               bool keyed = false);

// Turns a success into a failure if its values exceed the limit. `keyed`: the batch has an
// idempotency key.
void LimitValues(CommandResult& result, bool keyed);

// The answer to give instead of a success with a value above its limit; otherwise none.
std::optional<CommandResult> WithholdValues(const CommandResult& result, const ValueLimits& limits);
// The failure of a batch whose values have these sizes, if they exceed the limit of a batch.
std::optional<CommandResult> CheckValueSizes(const ValueSizes& sizes, bool keyed);

// Whether an evaluation can end in this code. Such an answer is final (T10).
bool IsEvaluated(Errc code);
// Adds one shard's result to that of the whole batch. Of several failures the one at the lowest
// position stands. Too many bytes of values are a failure too.
void MergeResult(CommandResult& whole, CommandResult part,
                 std::span<const std::uint32_t> positions);

}  // namespace decree::txn
