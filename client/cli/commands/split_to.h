// shard split --to N
#pragma once

#include <cstdint>
#include <vector>

#include "client/cli/context.h"
#include "kv/base/shard_range.h"

namespace decree::cli {

struct ShardSize {
  std::uint32_t id = 0;
  Depth depth = 0;
  double bytes = 0;
  bool is_new_half = false;  // this command has split it, or split it off
};

// The shards to split next on the way to `target` shards, largest first.
std::vector<std::uint32_t> ChooseSplits(const std::vector<ShardSize>& shards, std::uint32_t target);

struct SplitToOptions {
  std::uint32_t target = 0;
  bool watch = false;  // also wait until the last halves are counted and compacted
};

// Returns the exit status once there are that many shards. Progress goes to standard error.
int SplitTo(Context& context, const SplitToOptions& options);
// The same for other commands, without a result on standard output.
Status SplitShards(Context& context, const SplitToOptions& options);

}  // namespace decree::cli
