// What nodes and shards know of a whole restore and of a shutdown (docs/internals/backups.md). The
// placement group holds both facts. It numbers each attempt at a restore, and the shards refuse the
// writes of a replaced one.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "kv/api/command.h"
#include "kv/base/codec.h"

namespace decree {

enum class RestorePhase : std::uint8_t {
  kNone,
  kPending,  // a new store, which --restore-if-new may restore
  kRestoring,
  kDone,
  kAbandoned,
  kMax = kAbandoned
};

inline constexpr std::array<std::string_view, 5> kRestorePhaseNames{"none", "pending", "restoring",
                                                                    "done", "abandoned"};

// A clean stop that leaves a group without its quorum makes the last possible backup. Until the
// quorum returns, the other shards must then acknowledge no write.
enum class ShutdownPhase : std::uint8_t {
  kNone,
  kReadOnly,
  kSaved,  // still read-only, and a backup holds every acknowledged write
  kMax = kSaved
};

inline constexpr std::array<std::string_view, 3> kShutdownPhaseNames{"none", "read_only", "saved"};

// The part of the facts that the shard map carries to every node.
struct StoreStatus {
  std::uint64_t id = 0;  // 0: the cluster's, because the store was not restored
  std::uint64_t generation = 0;
  RestorePhase restore = RestorePhase::kNone;
  ShutdownPhase shutdown = ShutdownPhase::kNone;

  bool admits_clients() const {
    return restore != RestorePhase::kPending && restore != RestorePhase::kRestoring;
  }
  bool operator==(const StoreStatus&) const = default;
  DECREE_FIELDS(id, generation, restore, shutdown)
};

// Attempts have even numbers from this one on. A kSkip whose `value` is such a number fences all
// lower ones, so a kSkip with the next odd number fences the attempt itself.
inline constexpr std::uint64_t kFirstRestoreAttempt = std::uint64_t{1} << 32;

// The condition of a put or batch of that attempt. It always holds, as that of a bulk write does.
inline Condition RestoreCondition(std::uint64_t attempt) {
  return {ConditionKind::kNone, attempt, {}};
}

// 0: the command belongs to no restore.
inline std::uint64_t RestoreAttemptOf(const CommandView& command) {
  if (command.kind == CommandKind::kSkip) {
    const Result<std::uint64_t> attempt = Decode<std::uint64_t>(command.value);
    return attempt ? *attempt : 0;
  }
  const ConditionView& condition = command.condition;
  const bool marked =
      condition.kind == ConditionKind::kNone && condition.version >= kFirstRestoreAttempt;
  return marked ? condition.version : 0;
}

}  // namespace decree
