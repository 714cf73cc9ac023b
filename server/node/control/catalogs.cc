#include "server/node/control/catalogs.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

Error Removed(ReplicaKey key) {
  SOMETIMES(create_of_a_removed_replica_refused);
  return {Errc::kImpossible, "replica " + ToString(key) + " was removed from this node"};
}

}  // namespace

Catalogs::Catalogs(const std::vector<store::Disk*>& disks) {
  for (store::Disk* disk : disks) all_.emplace_back(*disk);
}

bool Catalogs::TakeOut(const store::Disk& disk) { return failed_.insert(&disk).second; }

std::vector<Catalog*> Catalogs::Working() {
  std::vector<Catalog*> working;
  for (Catalog& catalog : all_) {
    if (!Failed(catalog.disk())) working.push_back(&catalog);
  }
  return working;
}

// ---- replicas ----

// Only a replica that was itself destroyed goes. The tombstone says nothing about replicas that
// live: a target with a higher id may have been destroyed while the source stays (step 13).
Result<std::vector<Resident>> Catalogs::Load(Catalog& catalog) {
  Result<std::vector<ReplicaShell>> shells = catalog.LoadShells();
  if (!shells) return shells.error();
  std::vector<Resident> residents;
  std::set<ReplicaKey> known;
  for (ReplicaShell& shell : *shells) {
    if (!shell.removed) {
      known.insert(shell.key);
      residents.push_back({&catalog, std::move(shell)});
      continue;
    }
    SOMETIMES(removal_finished_at_start);
    Status gone = RemoveData(catalog.disk(), shell.key);
    if (gone) gone = catalog.DropShell(shell.key);
    if (!gone) return gone.error();
  }
  for (const ReplicaKey& key : catalog.disk().log().Replicas()) {
    if (known.count(key)) continue;
    SOMETIMES(forgotten_again_at_start);
    catalog.disk().log().Forget(key);
  }
  return residents;
}

Result<Resident> Catalogs::Create(const ReplicaShell& shell, Incarnation disk, const Admit& admit) {
  const std::vector<Catalog*> working = Working();
  const auto place = std::find_if(working.begin(), working.end(), [&](Catalog* catalog) {
    return catalog->disk().incarnation() == disk;
  });
  if (place == working.end()) {
    return Error(Errc::kImpossible, "this node has no working disk with that identity");
  }
  Result<std::optional<ReplicaShell>> known = (*place)->LoadShell(shell.key);
  if (!known) return known.error();
  if (*known && !(*known)->removed) SOMETIMES(create_of_a_living_replica);
  if (*known && !(*known)->removed) return Resident{*place, std::move(**known)};
  if (*known || shell.key.replica <= Tombstone(shell.key.shard)) return Removed(shell.key);
  if (Status admitted = admit((*place)->disk()); !admitted) {
    SOMETIMES(create_without_room);
    return Error(Errc::kImpossible, admitted.error().detail());
  }
  const Status saved = (*place)->SaveShell(shell);
  if (!saved) return saved.error();
  return Resident{*place, shell};
}

Result<Catalog*> Catalogs::Bury(ReplicaKey key) {
  Catalog* home = nullptr;
  const std::vector<Catalog*> working = Working();
  for (Catalog* catalog : working) {
    Result<std::optional<ReplicaShell>> shell = catalog->LoadShell(key);
    if (!shell) return shell.error();
    if (!*shell) continue;
    home = catalog;
    if (std::exchange((*shell)->removed, true)) continue;  // a job may be dropping it right now
    const Status marked = DECREE_BUG_TOMBSTONE_FORGOTTEN ? catalog->SaveShell(**shell)
                                                         : catalog->SaveShellAndTombstone(**shell);
    if (!marked) return marked.error();
  }
  if (DECREE_BUG_TOMBSTONE_FORGOTTEN) return home;
  // On every disk: a request to create the replica that was long on its way names one of them, and
  // any other may be taken out before it comes.
  Status noted = Error(Errc::kIo, "this node has no working disk");
  for (Catalog* catalog : working) {
    const Status saved = catalog->SaveTombstone(key.shard, key.replica);
    if (saved || !noted) noted = saved;
  }
  if (!noted) return noted.error();
  return home;
}

Status Catalogs::RemoveData(store::Disk& disk, ReplicaKey key, bool keep_rows) {
  const Status removed = keep_rows ? disk.KeepRowsAside(key) : disk.RemoveRows(key);
  if (removed) disk.log().Forget(key);
  return removed;
}

ReplicaId Catalogs::Tombstone(ShardId shard) {
  ReplicaId highest;
  for (Catalog* catalog : Working()) {
    const Result<ReplicaId> removed = catalog->LoadTombstone(shard);
    if (removed) highest = std::max(highest, *removed);
  }
  return highest;
}

}  // namespace decree::node
