// Starts the backups of a restored cluster without an upload. Blocks.
#pragma once

#include <cstdint>

#include "client/backup/location/repository.h"

namespace decree::bulk {

// Commits an index that names the packs of `restored`, in the generation of the cluster's claim.
// Its time is the present, so call it before the cluster admits writes. If that generation has a
// backup already, it returns that one, so it can be repeated.
//
// kWrongCluster: another cluster owns the location. kConflict: `restored` has lost packs, or a
// prune may be deleting them, because it is late (IsLate) or was superseded over 12 hours ago. Make
// a backup instead.
Result<BackupIndex> TakeOver(const Repository& repository, const BackupIndex& restored,
                             std::uint64_t cluster);

}  // namespace decree::bulk
