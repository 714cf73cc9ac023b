// Reports the replicas whose rows disagree with their own key count, and chooses the recovery.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/node/placement/shard_check.h"

namespace decree::node {

// Begins KeyCountMismatch::detail.
inline constexpr std::string_view kKeyCountMismatch = "the rows disagree with the key count: ";

// Neither text names the shard or the slot, so both stay the same while the numbers do.
struct KeyCountMismatch {
  std::string detail;
  std::string advice;
};

std::optional<KeyCountMismatch> FindKeyCountMismatch(const CheckedShard& checked);

}  // namespace decree::node
