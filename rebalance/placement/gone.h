// Why a replica is not worth waiting for.
#pragma once

#include <cstdint>
#include <string>

#include "kv/base/ids.h"

namespace decree::rebalance {

enum class GoneCause : std::uint8_t {
  kNodeRemoved,
  kNodeDead,
  kNodeSilent,  // but not yet declared dead
  kDiskUnknown,
  kDiskMissing,
  kDiskFailed,
  kDiskRestored,  // from an old snapshot
  kStuck,         // it answers, but cannot get the snapshot that it needs
};

struct Gone {
  GoneCause cause = GoneCause::kNodeDead;
  NodeId node;
  std::string disk_path;
};

// These sentences are stored in the records of moves.
inline std::string Describe(const Gone& gone) {
  const std::string node = "node " + ToString(gone.node);
  switch (gone.cause) {
    case GoneCause::kNodeRemoved:
      return node + " was removed";
    case GoneCause::kNodeDead:
      return node + " is dead";
    case GoneCause::kNodeSilent:
      return node + " is silent";
    case GoneCause::kDiskUnknown:
      return node + " has no such disk any more";
    case GoneCause::kDiskMissing:
      return "disk " + gone.disk_path + " of " + node + " is missing";
    case GoneCause::kDiskFailed:
      return "disk " + gone.disk_path + " of " + node + " has failed";
    case GoneCause::kStuck:
      return "the replica on " + node + " cannot catch up";
    case GoneCause::kDiskRestored:
      break;
  }
  return "the replica's disk went back in time";
}

}  // namespace decree::rebalance
