// Lets a backup reuse the packs of attempts that never committed, and a prune delete them early.
//
// A *note* lists the pieces of a pack, and is stored before it. A pack stays while it has a note.
// A backup that names such packs stores a *reservation* of them, and commits only if their notes
// are still there afterwards. A prune deletes notes first, and reads the reservations afterwards.
// So at least one of the two sees the other. Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <vector>

#include "client/backup/location/repository.h"

namespace decree::bulk {

// Of a note after which no backup was committed.
inline constexpr std::chrono::milliseconds kNoteLifetime = std::chrono::days(7);

Status StoreNote(const Repository& repository, PackId pack, const std::vector<Extent>& pieces);
// The intact pieces of the packs that were noted at `since_ms` or later.
Result<std::vector<Extent>> ReadNotes(const Repository& repository, std::uint64_t since_ms,
                                      const PackListing& packs);

// Keeps the packs for kPruneDelay. kConflict: a prune has discarded one of them.
Status Reserve(const Repository& repository, UploadId upload, const std::set<PackId>& packs);
Status CancelReservation(const Repository& repository, UploadId upload);

struct UnfinishedPacks {
  std::set<PackId> discarded;  // this call has deleted their notes
  std::set<PackId> kept;       // by a note or a reservation
  Status status;               // a reservation is damaged, so `kept` is incomplete
};
// Deletes the notes and reservations that have expired by `now_ms`, or else all notes. List the
// indexes afterwards.
Result<UnfinishedPacks> ExpireUnfinished(const Repository& repository, std::uint64_t now_ms,
                                         bool all_notes);

}  // namespace decree::bulk
