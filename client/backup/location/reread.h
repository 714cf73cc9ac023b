// Finds damage in the packs that a backup reuses, while the cluster can still supply their files.
//
// Each pack has a fixed moment in a cycle of six days, from its name. A backup rereads the packs
// whose moments have passed since BackupIndex::reread_ms of its base. So daily backups read every
// pack within a week, whichever process makes them. Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "client/backup/location/repository.h"

namespace decree::bulk {

inline constexpr std::chrono::milliseconds kRereadCycle = std::chrono::days(6);

// Marks damaged packs at the location and in `packs`. Returns the next index's `reread_ms`, which
// is before `now_ms` if `limit` has ended the rereads.
Result<std::uint64_t> RereadPacks(const Repository& repository, const BackupIndex& base,
                                  std::uint64_t now_ms, std::chrono::milliseconds limit,
                                  PackListing& packs);

// The backups whose index or packs are known to be damaged, the newest first. It reads all indexes.
Result<std::vector<BackupId>> FindLostBackups(const Repository& repository);

}  // namespace decree::bulk
