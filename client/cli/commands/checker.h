// Compares the digests and key counts of a shard's replicas at one slot, shard by shard.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/cli/output.h"
#include "decree/client.h"
#include "kv/json/admin_store.h"

namespace decree::cli {

struct ShardCheck {
  std::string shard;                 // its name
  std::uint32_t status = 200;        // from 400 up: it could not be checked
  bool equal = false;                // all replicas said, and said the same
  bool different = false;            // two of them hold different rows, or one is unreadable
  std::string problem;               // why not equal; empty if equal
  std::vector<std::string> missing;  // why each replica without a digest has none
  std::string mismatch;              // which replicas disagree with their key count; empty: none
  std::string advice;                // how to recover from that
  bool uncounted = false;            // a replica gave its digest, but no key count
  Parsed<admin::Check> answer;       // with a status from 400 up, only its JSON
};

// `timeout` is that of one request, which is repeated while the replicas make progress.
Result<ShardCheck> CheckShard(Client& db, const std::string& shard,
                              std::chrono::milliseconds timeout);

}  // namespace decree::cli
