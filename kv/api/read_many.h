// Several keys of one shard, read at one moment: what MultiGet asks each shard for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/command.h"
#include "kv/api/read_stamp.h"

namespace decree {

// Of one request. A shard does nothing else while it reads them.
inline constexpr std::size_t kMaxReadKeys = 128;
// An answer ends early once its values reach this, but never before its first key.
inline constexpr std::size_t kMaxReadBytes = std::size_t{4} << 20;

struct ReadManyRequest {
  std::vector<std::string> keys;
  Consistency consistency = Consistency::kLinearizable;
  Trailing<bool> with_stamp = {};  // format level 8
  DECREE_FIELDS(keys, consistency, with_stamp)
};

struct ReadManyResult {
  // Of the first keys of the request, in their order; an absent one has version 0.
  std::vector<ReadResult> rows;
  Trailing<std::optional<ReadStamp>> stamp = {};
  DECREE_FIELDS(rows, stamp)
};

}  // namespace decree
