#include "client/backup/location/unfinished.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "client/bulk/backup_threads.h"
#include "kv/base/bug.h"
#include "kv/base/codec.h"
#include "kv/base/frame.h"
#include "kv/base/hex.h"

namespace decree::bulk {
namespace {

constexpr std::string_view kNotePrefix = "unfinished/note-";
constexpr std::string_view kReservationPrefix = "unfinished/reservation-";
constexpr std::size_t kMaxListBytes = std::size_t{16} << 20;

std::string NoteName(PackId pack) {
  return std::string(kNotePrefix) + pack.Name().substr(kPackFolder.size());
}

std::string ReservationName(UploadId upload) {
  return std::string(kReservationPrefix) + ToHex64(upload.high) + ToHex64(upload.low);
}

template <class T>
Status StoreList(const Repository& repository, const std::string& name,
                 const std::vector<T>& list) {
  std::string object;
  repository.options().cipher.Append(name, Encode(list), object);
  AppendHex64(object, Hash64(object));
  return repository.store().Put(name, object);
}

// kCorruption also if it has another key.
template <class T>
Result<std::vector<T>> ReadList(const Repository& repository, const std::string& name) {
  const Result<std::string> object = repository.store().Get(name, 0, kMaxListBytes);
  if (!object) return object.error();
  std::string body = object->substr(0, object->size() - std::min(object->size(), kHex64Digits));
  if (object->substr(body.size()) == ToHex64(Hash64(body)) &&
      repository.options().cipher.Decrypt(name, 0, body)) {
    if (auto list = Decode<std::vector<T>>(body)) return list;
  }
  return Error(Errc::kCorruption, name + " is damaged, or has another key");
}

// When each note was stored.
Result<std::map<PackId, std::uint64_t>> ListNotes(const Repository& repository) {
  const auto objects = repository.store().List(std::string(kNotePrefix));
  if (!objects) return objects.error();
  std::map<PackId, std::uint64_t> notes;
  for (const objects::ObjectInfo& object : *objects) {
    const std::string pack = std::string(kPackFolder) + object.name.substr(kNotePrefix.size());
    if (const auto id = PackId::FromName(pack)) notes[*id] = object.stored_ms;
  }
  return notes;
}

Status ExpireNotes(const Repository& repository, std::uint64_t now_ms, bool all,
                   UnfinishedPacks& result) {
  const auto notes = ListNotes(repository);
  if (!notes) return notes.error();
  if (notes->empty()) return {};
  const Result<BackupListing> listing = repository.ListBackups();
  if (!listing) return listing.error();
  if (Status right = repository.CheckKey(*listing); !right) return right;
  std::vector<std::string> expired;
  for (const auto& [pack, stored_ms] : *notes) {
    const bool superseded = !listing->backups.empty() && listing->backups[0].stored_ms >= stored_ms;
    const bool goes =
        all || Elapsed(stored_ms, now_ms) >= (superseded ? kPruneDelay : kNoteLifetime);
    (goes ? result.discarded : result.kept).insert(pack);
    if (goes) expired.push_back(NoteName(pack));
  }
  return repository.DeleteAll(expired);
}

Status ExpireReservations(const Repository& repository, std::uint64_t now_ms,
                          UnfinishedPacks& result) {
  const auto reservations = repository.store().List(std::string(kReservationPrefix));
  if (!reservations) return reservations.error();
  std::vector<std::string> expired;
  for (const objects::ObjectInfo& reservation : *reservations) {
    if (Elapsed(reservation.stored_ms, now_ms) >= kPruneDelay) {
      expired.push_back(reservation.name);
      continue;
    }
    const auto packs = ReadList<PackId>(repository, reservation.name);
    if (!packs && !IsLossOfObject(packs.error())) return packs.error();
    if (!packs && packs.error() == Errc::kCorruption) result.status = packs.error();
    if (packs && !DECREE_BUG(PRUNE_IGNORES_RESERVATION)) result.kept.insert_range(*packs);
  }
  return repository.DeleteAll(expired);
}

}  // namespace

Status StoreNote(const Repository& repository, PackId pack, const std::vector<Extent>& pieces) {
  return StoreList(repository, NoteName(pack), pieces);
}

Result<std::vector<Extent>> ReadNotes(const Repository& repository, std::uint64_t since_ms,
                                      const PackListing& packs) {
  const auto notes = ListNotes(repository);
  if (!notes) return notes.error();
  std::vector<PackId> wanted;
  for (const auto& [pack, stored_ms] : *notes) {
    if (stored_ms >= since_ms && packs.contains(pack)) wanted.push_back(pack);
  }
  std::mutex mutex;
  std::vector<Extent> pieces;
  const auto read = [&](std::uint32_t i) -> Status {
    const auto note = ReadList<Extent>(repository, NoteName(wanted[i]));
    if (!note) return IsLossOfObject(note.error()) ? Status() : note.error();
    const std::lock_guard lock(mutex);
    for (const Extent& piece : *note) {
      if (piece.pack == wanted[i] && FaultOf(piece, packs) == nullptr) pieces.push_back(piece);
    }
    return {};
  };
  const auto count = static_cast<std::uint32_t>(wanted.size());
  const Status all = ForEachShard(count, repository.options().threads, read);
  if (!all) return all.error();
  return pieces;
}

Status Reserve(const Repository& repository, UploadId upload, const std::set<PackId>& packs) {
  const std::vector<PackId> list(packs.begin(), packs.end());
  if (Status put = StoreList(repository, ReservationName(upload), list); !put) return put;
  const auto notes = ListNotes(repository);
  if (!notes) return notes.error();
  for (const PackId& pack : packs) {
    if (notes->contains(pack) || DECREE_BUG(BACKUP_KEEPS_DISCARDED_PACK)) continue;
    return Error(Errc::kConflict, "a prune has discarded " + pack.Name() + " of this backup");
  }
  return {};
}

Status CancelReservation(const Repository& repository, UploadId upload) {
  return repository.store().Delete(ReservationName(upload));
}

Result<UnfinishedPacks> ExpireUnfinished(const Repository& repository, std::uint64_t now_ms,
                                         bool all_notes) {
  UnfinishedPacks result;
  Status done = ExpireNotes(repository, now_ms, all_notes, result);
  if (done) done = ExpireReservations(repository, now_ms, result);
  if (!done) return done.error();
  return result;
}

}  // namespace decree::bulk
