// The bodies of Method::kCompact, which starts the compaction of one replica and polls it.
#pragma once

#include <cstdint>
#include <string>

#include "kv/base/codec.h"
#include "kv/base/ids.h"

namespace decree::node {

// A new `id` starts a compaction. The same one again only asks for its progress.
struct CompactRequest {
  ReplicaKey key;
  std::uint64_t id = 0;
  DECREE_FIELDS(key, id)
};

struct CompactProgress {
  bool finished = false;
  std::uint64_t bytes_before = 0;  // of tables and unflushed rows
  std::uint64_t bytes_after = 0;
  std::string error;  // empty: none
  DECREE_FIELDS(finished, bytes_before, bytes_after, error)
};

}  // namespace decree::node
