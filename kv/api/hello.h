// What both sides of a connection say first. This frame, and how frames are delimited, is what all
// versions of Decree have in common: so it never changes.
#pragma once

#include <cstdint>

#include "decree/result.h"
#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree {

// The versions of all other frames that this program speaks; when to raise which:
// docs/internals/storage-formats.md, "An upgrade node by node".
inline constexpr std::uint64_t kNewestProtocol = 8;
inline constexpr std::uint64_t kOldestProtocol = 7;

struct Hello {
  std::uint64_t newest = kNewestProtocol;
  std::uint64_t oldest = kOldestProtocol;
  ClusterId cluster;  // 0: not a member yet, or a client that does not know it yet
  NodeId node;        // 0: a client or a joining node
  DECREE_FIELDS(newest, oldest, cluster, node)
};

// What a connection speaks: the lower one of the two newest protocols. kImpossible if one side does
// not speak that any more; says what each speaks and which needs another version.
Result<std::uint64_t> CommonProtocol(const Hello& ours, const Hello& theirs);

}  // namespace decree
