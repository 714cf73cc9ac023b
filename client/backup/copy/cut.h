// A cut decides which files of which replicas stand for each shard in one attempt at a backup.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "client/backup/copy/backup.h"
#include "client/backup/copy/frozen_files.h"

namespace decree::bulk {

// Why an attempt has failed. CopyCluster decides by the cause whether another one follows.
struct CopyFailure {
  enum class Cause : std::uint8_t {
    kShardSplit,        // the attempt's shards no longer cover all keys
    kReplicaDamaged,    // a replica has refused its checkpoint, for the first time
    kCutFailed,         // writes were paused in vain, or a node has lost its part of the cut
    kShardUnavailable,  // a shard has no leader, or no undamaged replica
    kSourceFailed,      // a node has not sent its files whole
    kFinal              // other sources would not help, as when the sink has failed
  };
  Cause cause = Cause::kFinal;
  Error error;
};
template <class T = void>
using CopyResult = std::expected<T, CopyFailure>;

inline std::unexpected<CopyFailure> CopyFailed(CopyFailure::Cause cause, Error error) {
  return std::unexpected(CopyFailure{cause, std::move(error)});
}

// What the attempts of one backup share. A shard's number is its place in `shards`.
struct CopyState {
  ShardMap map;  // for a partial backup, without the nodes that do not respond
  std::vector<ShardAtDepth> shards;
  std::vector<NodeId> wanted;  // by shard: the node whose files the sink has; 0: none
  FailedSources failed;
  std::chrono::milliseconds paused{0};  // writes, in total

  std::uint32_t shard_count() const { return static_cast<std::uint32_t>(shards.size()); }
};

class Cut {
 public:
  // Copies these files in place of any earlier ones of the shard, and returns their slot if the
  // sink knows it. With `part`, they are from before a split, and only that range of them counts.
  using CopyFiles =
      std::function<CopyResult<Slot>(FrozenFiles& files, const std::optional<ShardRange>& part)>;

  virtual ~Cut() = default;

  virtual CopyResult<> Open() = 0;  // once, and first
  // Passes the shard's files to `copy`, and then releases them. It may try several replicas, or
  // find none. Once for each shard; different threads may ask for different shards.
  virtual CopyResult<> Provide(std::uint32_t shard, const CopyFiles& copy) = 0;
  // After all shards: what the backup holds. It leaves the fields that count all attempts empty.
  virtual CopyResult<CopyReport> Finish() = 0;
};

}  // namespace decree::bulk
