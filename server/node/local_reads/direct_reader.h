// Reads on the calling thread, for a program that embeds the node. An empty result means that the
// read has to go through a worker: no local replica may answer, or the rows are not in memory.
//
// Only the get of one key at its leader waits for the disk. The others leave that to the read
// threads, where they can time out or turn to another replica.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/base/executor.h"
#include "kv/routing/key_scan.h"
#include "server/node/local_reads/local_shards.h"

namespace decree::node {

class DirectReader {
 public:
  // Any thread. The executor is used only as a clock.
  DirectReader(const LocalShards& shards, Executor& clock) : shards_(shards), clock_(clock) {}

  // An absent key has version 0.
  std::optional<ReadResult> Get(std::string_view key, Consistency consistency) const;
  // One entry per key. The keys of a shard are read from one state, or not at all.
  std::vector<std::optional<ReadResult>> GetMany(std::span<const std::string> keys,
                                                 Consistency consistency) const;
  // The range must be within its limits. Visits one page, and returns whether it is the last.
  // Without a result, the rows that it has visited must not be used.
  std::optional<bool> Scan(KeyRange range, const RowVisitor& visit) const;
  std::optional<std::uint64_t> Count(KeyRange range) const;

 private:
  const LocalShards& shards_;
  Executor& clock_;
};

}  // namespace decree::node
