// What a CommandBatch decree carries in the log: the number of its format, then the batch.
//
// Raise the number with every change of what a batch can say. A replica stops at a format that it
// does not know, where one that passed over it would part from the others and lose what was
// acknowledged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "kv/api/command.h"
#include "kv/api/range_check.h"
#include "kv/base/format_level.h"
#include "kv/base/ids.h"
#include "kv/base/shard_range.h"
#include "kv/upgrade/payload_formats.h"

namespace decree {

// What applying a write needs to know of the row under its key.
struct RowHead {
  bool exists = false;  // also if it has expired and is not purged yet
  std::uint64_t version = 0;
  WallMs expires_at_ms = 0;
  std::size_t value_bytes = 0;
  bool operator==(const RowHead&) const = default;
  DECREE_FIELDS(exists, version, expires_at_ms, value_bytes)
};

// The keys of a checked range at an earlier slot, without those that expire by the batch's time.
struct RangeHint {
  Slot as_of;
  bool complete = true;  // false: these are too many for the check, and there may be more
  std::vector<txn::BucketDigest> digests = {};
  // The earliest ones, in order: at most one more than there are keys beyond the expected number.
  std::vector<WallMs> first_expiries = {};
  DECREE_FIELDS(as_of, complete, digests, first_expiries)
};

// What the leader of a watched shard says about the time of its events (kv/state/history.h).
struct WatchStamp {
  std::uint64_t leader = 0;  // differs for each ballot; 0: it has served no watch
  WallMs floor_ms = 0;       // no event from this slot on has an earlier time
  DECREE_FIELDS(leader, floor_ms)
};

struct PayloadHeader {
  std::uint32_t purge_limit = 0;  // the most expired keys that this slot removes
  // Hints (S2), which never change a result: for each key in the order of VisitKeys, its head at
  // some slot from `heads_as_of` to the one before the batch's.
  Slot heads_as_of;
  std::vector<std::optional<RowHead>> heads;
  std::optional<std::int64_t> clock_offset_ms = {};  // MachineFacts has it from this slot on
  // The shard keeps an apply hash from this slot on. Encoded as the payload's format.
  bool hashed = false;
  // The depth of the shards that the store began with. The first slot that names it moves the shard
  // to format level 4.
  Trailing<std::optional<Depth>> root_depth = {};
  // The slot is applied by the rules of format level 5 (F4). Encoded as the payload's format.
  bool level_5 = false;
  bool level_6 = false;  // likewise, and only with `level_5`
  // Hints for the batch's range checks, in their order (T16). Encoded before the other fields, and
  // only with `level_5`.
  std::vector<std::optional<RangeHint>> ranges = {};
  WatchStamp watch = {};  // likewise, after the ranges

  bool level_8 = false;  // like `level_6`, and only with it

  // Selects the format that this release writes in a cluster of that level.
  void UseFormatOf(FormatLevel level) {
    hashed = level_5 = level_6 = true;
    level_8 = level >= kFormatLevel8;
  }
  DECREE_FIELDS(purge_limit, heads_as_of, heads, clock_offset_ms, root_depth)
};

// How a command uses one key.
struct KeyAccess {
  std::string_view key;
  bool writes = false;
  bool needs_value = false;  // a RowHead is not enough
};

inline KeyAccess AccessOf(const BatchOpView& op) {
  const bool reads = TraitsOf(op.kind).reads_old_value;
  return {op.key, Writes(op.kind), reads || op.condition.kind == ConditionKind::kValueIs};
}

// Visits the KeyAccess of each key that the command names.
template <class Visitor>
void VisitKeys(const CommandView& command, const Visitor& visit) {
  if (command.kind == CommandKind::kPut || command.kind == CommandKind::kDelete) {
    visit(KeyAccess{command.key, true, command.condition.kind == ConditionKind::kValueIs});
  }
  for (const BatchOpView& op : command.ops) {
    if (!IsRange(op.kind)) visit(AccessOf(op));
  }
}

// Visits each range check of the batch with its hint, or with null.
template <class Visitor>
void VisitRanges(const CommandBatchView& batch, const std::optional<PayloadHeader>& header,
                 const Visitor& visit) {
  std::size_t index = 0;
  for (const CommandView& command : batch.commands) {
    for (const BatchOpView& op : command.ops) {
      if (!IsRange(op.kind)) continue;
      const bool hinted = header && index < header->ranges.size() && header->ranges[index];
      visit(op, hinted ? &*header->ranges[index] : nullptr);
      ++index;
    }
  }
}

// The start of a payload. The caller appends `commands` encoded commands, for whose `command_bytes`
// there is room. Without a header the payload has the plain format.
std::string BeginPayload(const std::optional<PayloadHeader>& header, WallMs time_ms,
                         std::size_t commands, std::size_t command_bytes);
std::string EncodePayload(const CommandBatch& batch);  // in the plain format
std::string EncodePayload(const PayloadHeader& header, const CommandBatch& batch);
// Nullopt: the payload has none, or a malformed one.
std::optional<PayloadHeader> DecodePayloadHeader(std::string_view payload);
// The same payload without its hints, for a log whose earlier slots may have been replaced.
std::string WithoutHints(std::string_view payload);
// Nullopt: no batch at all, which does nothing, on every replica alike. kImpossible: a format that
// this program does not know.
Result<std::optional<CommandBatch>> DecodePayload(std::string_view payload);

// A payload's header and commands, as views of its bytes. A replica looks at each slot several
// times, so a thread keeps its last payload decoded and reuses the buffers for the next.
class DecodedPayload {
 public:
  explicit DecodedPayload(const Blob& payload);
  ~DecodedPayload();
  DecodedPayload(const DecodedPayload&) = delete;
  DecodedPayload& operator=(const DecodedPayload&) = delete;

  Status CheckFormat() const;                          // fails as DecodePayload does
  const CommandBatchView* batch() const;               // null: no batch, or an unknown format
  const std::optional<PayloadHeader>& header() const;  // as DecodePayloadHeader returns it
  std::uint8_t format() const;                         // the plain one if there is no header
  bool Holds(CommandKind kind) const;

 private:
  struct Parts;
  static std::unique_ptr<Parts>& Spare();

  std::unique_ptr<Parts> parts_;
};

}  // namespace decree
