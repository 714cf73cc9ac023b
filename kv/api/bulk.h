// How bulk work (a delete by prefix, an import) learns that other clients are active. Both signs
// use fields that releases 0.1.0 and 0.2.0 decode and ignore, so they need no format level.
#pragma once

#include <cstdint>
#include <string_view>

#include "kv/api/command.h"

namespace decree {

// The condition of a bulk write. It always holds, because its kind is kNone.
inline constexpr std::uint64_t kBulkVersion = 'B';
inline constexpr ConditionView kBulkCondition{ConditionKind::kNone, kBulkVersion, {}};

// RpcResponse::detail of a successful bulk write, if its node has just served another client.
inline constexpr std::string_view kOtherClientsActive = "other clients are active";

inline bool IsBulk(const CommandView& command) {
  return command.condition.kind == ConditionKind::kNone &&
         command.condition.version == kBulkVersion;
}

// Whether bulk work yields to the command. Bulk work opens sessions too.
inline bool IsForeground(const CommandView& command) {
  return command.kind != CommandKind::kOpenSession && command.kind != CommandKind::kSweep &&
         command.kind != CommandKind::kRecount && !IsBulk(command);
}

}  // namespace decree
