// Creates a location, claims it, and writes its owner's heartbeat. The decisions are those of
// ownership.h. Every call blocks for a few requests, and none sleeps.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "client/backup/location/ownership.h"
#include "client/backup/location/repository.h"

namespace decree::bulk {

// Can be repeated. Open the repository with Access::kCreate.
Status CreateLocation(const Repository& repository);
// Whether CreateLocation, a claim or a backup of any release has made it.
Result<bool> IsCreated(const Repository& repository);

struct ClaimProgress {
  std::optional<std::uint64_t> generation;  // set: the cluster owns the location
  // Otherwise, whom it waits for. 0: the location was never created.
  std::uint64_t owner = 0;
  std::string message;  // for the log; it stays the same while the cause does
};

// Claims a location for a cluster that is to restore from it, once its owner has stopped.
class Claimant {
 public:
  // `backup_interval` is the cluster's own. It gives the period of the first heartbeat, and stands
  // for that of an owner of release 0.7.0, whose backups are its only heartbeat.
  Claimant(const ClaimingCluster& cluster, std::chrono::milliseconds backup_interval);

  // Call it about once a second until it has a generation, also after an error. Then call
  // Heartbeat in every period, and choose the backup. Another node of the cluster may repeat all
  // this with its own Claimant, and gets the same generation. If it gets a later one, another
  // cluster has owned the location in between, and the chosen backup may be outdated.
  Result<ClaimProgress> Step(const Repository& repository);

 private:
  const std::chrono::milliseconds backup_interval_;
  Ownership ownership_;
};

// Tells claimants that the owner runs, and returns its generation. Like a backup, it first claims
// a location that has no owner, and so creates it. kWrongCluster: another cluster owns it.
// The repository needs no Access::kCreate once the location exists.
Result<std::uint64_t> Heartbeat(const Repository& repository, const ClaimingCluster& cluster,
                                std::chrono::milliseconds period);
// Lets a claimant proceed at once, until the next Heartbeat. Call it after the last backup and the
// last heartbeat have returned. It does nothing if the cluster is not the owner.
Status Release(const Repository& repository, std::uint64_t cluster);

struct OwnedLocation {
  std::uint64_t generation = 0;
  BackupListing listing;  // from after the claim
};
// For a backup. It writes no heartbeat. kWrongCluster: another cluster owns the location, and
// `take_over` is false. kUnauthorized, before any write: its backups have another key.
Result<OwnedLocation> Acquire(const Repository& repository, const ClaimingCluster& cluster,
                              bool take_over);
// kWrongCluster: another cluster has claimed the location since the backup began.
Status CheckOwner(const Repository& repository, const BackupId& backup);

}  // namespace decree::bulk
