#include "server/node/control/state/catalogs.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

Error Removed(ReplicaKey key) {
  SOMETIMES(create_of_a_removed_replica_refused);
  return {Errc::kImpossible, "replica " + ToString(key) + " was removed from this node"};
}

Error OutOfService(const store::Disk& disk) {
  return {Errc::kUnavailable, "disk " + disk.path() + " is out of service"};
}

// A shell that is marked already is not written again, because it may be dropped at any moment.
Status MarkRemoved(Catalog& catalog, ReplicaKey key) {
  Result<std::optional<ReplicaShell>> shell = catalog.LoadShell(key);
  if (!shell) return shell.error();
  if (!*shell || std::exchange((*shell)->removed, true)) return {};
  return DECREE_BUG(TOMBSTONE_FORGOTTEN) ? catalog.SaveShell(**shell)
                                         : catalog.SaveShellAndTombstone(**shell);
}

}  // namespace

Catalogs::Catalogs(const std::vector<store::Disk*>& disks, std::function<void(Task)> post,
                   OnFailed on_failed)
    : post_(std::move(post)), on_failed_(std::move(on_failed)) {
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

// ---- writing ----

void Catalogs::Write(Catalog& catalog, Job job, std::function<void(const Status&)> done) {
  store::Disk& disk = catalog.disk();
  if (Failed(disk)) return done(OutOfService(disk));
  disk.RunMetadataJob(
      [this, &disk, post = post_, job = std::move(job), done = std::move(done)]() mutable {
        Catalog own(disk);
        post([this, &disk, status = job(own), done = std::move(done)] {
          done(Failed(disk) ? OutOfService(disk) : status);  // P8: its syncs prove nothing
        });
      });
}

void Catalogs::WriteAll(const std::vector<Catalog*>& catalogs, const Job& job,
                        std::function<void(const Outcomes&)> done) {
  if (catalogs.empty()) return done({});
  const auto outcomes = std::make_shared<Outcomes>();
  for (Catalog* catalog : catalogs) {
    Write(*catalog, job, [outcomes, catalog, all = catalogs.size(), done](const Status& status) {
      outcomes->push_back({catalog, status});
      if (outcomes->size() == all) done(*outcomes);
    });
  }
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

// The shell, if the replica lives there already.
Result<std::optional<ReplicaShell>> Catalogs::CheckCreate(Catalog& catalog, ReplicaKey key,
                                                          const Admit& admit) {
  Result<std::optional<ReplicaShell>> known = catalog.LoadShell(key);
  if (!known) return known.error();
  if (*known && !(*known)->removed) SOMETIMES(create_of_a_living_replica);
  if (*known && !(*known)->removed) return known;
  if (*known || key.replica <= Tombstone(key.shard)) return Removed(key);
  if (Status admitted = admit(catalog.disk()); !admitted) {
    SOMETIMES(create_without_room);
    return Error(Errc::kImpossible, admitted.error().detail());
  }
  return known;
}

void Catalogs::Create(const ReplicaShell& shell, Incarnation disk, const Admit& admit,
                      std::function<void(const Result<Resident>&)> done) {
  DECREE_CHECK(!Changing(shell.key));
  const std::vector<Catalog*> working = Working();
  const auto place = std::find_if(working.begin(), working.end(), [&](Catalog* catalog) {
    return catalog->disk().incarnation() == disk;
  });
  if (place == working.end()) {
    return done(Error(Errc::kImpossible, "this node has no working disk with that identity"));
  }
  const Result<std::optional<ReplicaShell>> living = CheckCreate(**place, shell.key, admit);
  if (!living) return done(living.error());
  if (*living) return done(Resident{*place, **living});
  changing_.insert(shell.key);
  Write(
      **place, [shell](Catalog& catalog) { return catalog.SaveShell(shell); },
      [this, resident = Resident{*place, shell}, done = std::move(done)](const Status& saved) {
        changing_.erase(resident.shell.key);
        saved ? done(resident) : done(saved.error());
      });
}

// The shell goes first: a tombstone on another disk would report a replica as destroyed that the
// next start opens again.
void Catalogs::Bury(ReplicaKey key, Buried done) {
  DECREE_CHECK(!Changing(key));
  std::vector<Catalog*> homes;
  for (Catalog* catalog : Working()) {
    const Result<std::optional<ReplicaShell>> shell = catalog->LoadShell(key);
    if (!shell) return done(shell.error());
    if (*shell) homes.push_back(catalog);
  }
  changing_.insert(key);
  const Buried finish = [this, key, done = std::move(done)](const Result<Catalog*>& home) {
    changing_.erase(key);
    done(home);
  };
  const auto marked = [this, key, finish](const Outcomes& outcomes) {
    Catalog* home = nullptr;
    for (const Outcome& outcome : outcomes) {
      if (!outcome.status) return finish(outcome.status.error());
      home = outcome.catalog;
    }
    DECREE_BUG(TOMBSTONE_FORGOTTEN) ? finish(home) : SaveTombstones(key, home, finish);
  };
  WriteAll(homes, [key](Catalog& catalog) { return MarkRemoved(catalog, key); }, marked);
}

// On every disk: a request to create the replica that was long on its way names one of them, and
// any other may be taken out before it comes. The home has it already, which costs no sync.
void Catalogs::SaveTombstones(ReplicaKey key, Catalog* home, Buried done) {
  WriteAll(
      Working(), [key](Catalog& catalog) { return catalog.SaveTombstone(key.shard, key.replica); },
      [home, done = std::move(done)](const Outcomes& outcomes) {
        Status noted = Error(Errc::kIo, "this node has no working disk");
        for (const Outcome& outcome : outcomes) {
          if (!noted) noted = outcome.status;
        }
        noted ? done(home) : done(noted.error());
      });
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
