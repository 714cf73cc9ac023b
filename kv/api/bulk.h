// How bulk work (a delete by prefix, an import) marks its writes. A node answers them with
// ResponseInfo::others_active. The mark goes through the log, in a field that every release decodes
// and ignores, so it needs no format level.
#pragma once

#include <cstdint>

#include "kv/api/command.h"

namespace decree {

// The condition of a bulk write. It always holds, because its kind is kNone.
inline constexpr std::uint64_t kBulkVersion = 'B';
inline constexpr ConditionView kBulkCondition{ConditionKind::kNone, kBulkVersion, {}};

inline bool IsBulk(const CommandView& command) {
  return command.condition.kind == ConditionKind::kNone &&
         command.condition.version == kBulkVersion;
}

// Whether the command shows that a client is active. A session says nothing about the kind of work.
inline bool IsClientWrite(const CommandView& command) {
  return command.kind != CommandKind::kOpenSession && command.kind != CommandKind::kSweep &&
         command.kind != CommandKind::kRecount && command.kind != CommandKind::kMark;
}

}  // namespace decree
