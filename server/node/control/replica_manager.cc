#include "server/node/control/replica_manager.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "server/node/control/startup/metadata_check.h"

namespace decree::node {
namespace {

constexpr Duration kReopenPause = 500ms;

Error BeingChanged() { return {Errc::kBusy, "the replica is being opened or removed"}; }

void Answer(const RpcReply& reply, const Status& status) {
  reply(status ? RpcResponse() : Refusal(status.error()));
}

}  // namespace

// A worker repairs damaged rows. After any other error the disk is taken out. But too few open
// files, or a release older than the data, are a mistake in the set-up: the start is refused, and
// the disk stays.
void ReplicaManager::OpenAll(const Done& refuse_start, const Task& done) {
  DECREE_CHECK(!started_);
  started_ = true;
  std::vector<Resident> all;
  for (Catalog* catalog : catalogs_.Working()) {
    // Loading drops the log of a replica that has no shell, and without peers that is the only one.
    const Status listed = node_->has_peers ? Status() : CheckShellsCoverRows(*catalog);
    if (!listed && listed.error() == Errc::kBusy) return refuse_start(listed);
    Result<std::vector<Resident>> residents = listed ? Catalogs::Load(*catalog) : listed.error();
    if (residents) {
      std::move(residents->begin(), residents->end(), std::back_inserter(all));
    } else {
      catalogs_.Fail(catalog->disk(), residents.error());
    }
  }
  const auto missing = std::make_shared<std::size_t>(all.size());
  for (const Resident& resident : all) {
    store::Disk* disk = &resident.catalog->disk();
    Open(resident, nullptr, [=, this](const Status& opened) {
      if (!opened && !node_->stopping) {
        const bool mistake = opened.error() == Errc::kBusy || opened.error() == Errc::kImpossible;
        mistake ? refuse_start(opened) : catalogs_.Fail(*disk, opened.error());
      }
      if (--*missing == 0) done();
    });
  }
  if (all.empty()) done();
}

// A host that is open stays as it is.
void ReplicaManager::Open(const Resident& resident, std::shared_ptr<SpacePromise> room, Done done) {
  Open({.disk = &resident.catalog->disk(),
        .key = resident.shell.key,
        .genesis = resident.shell.genesis,
        .room = std::move(room),
        .done = std::move(done)});
}

// On the shard's worker. A stale replica stays closed.
void ReplicaManager::Open(ReplicaTable::Opening opening) {
  const ReplicaKey key = opening.key;
  if (restores_.IsStale(node_->node(), key)) return opening.done({});
  opening_.insert(key);
  opening.done = [this, key, done = std::move(opening.done)](const Status& status) {
    node_->control_executor().Post([this, key, done, status] {
      opening_.erase(opening_.find(key));
      if (restores_.IsStale(node_->node(), key)) Suspend(key);
      done(status);
    });
  };
  Worker& worker = node_->WorkerOf(key.shard);
  worker.executor().Post([&worker, opening = std::move(opening)]() mutable {
    worker.replicas().Open(std::move(opening));
  });
}

void ReplicaManager::Suspend(ReplicaKey key) {
  Worker& worker = node_->WorkerOf(key.shard);
  worker.executor().Post([&worker, key] { worker.replicas().Close(key); });
}

void ReplicaManager::Resume(ReplicaKey key) {
  for (Catalog* catalog : catalogs_.Working()) {
    const Result<std::optional<ReplicaShell>> shell = catalog->LoadShell(key);
    if (shell && *shell && !(*shell)->removed) Reopen(catalog->disk(), key, nullptr);
  }
}

// ---- requests ----

// Seal, step 2: a shell that cannot vote, on the named directory only, never at or below the
// tombstone. Asked again, it answers that all is well only if the replica's host is open.
void ReplicaManager::Create(const CreateReplica& create, RpcReply&& reply) {
  if (Changing(create.key)) return reply(Refusal(BeingChanged()));
  const auto room = std::make_shared<std::shared_ptr<SpacePromise>>();
  const auto admit = [&](const store::Disk& disk) -> Status {
    *room = std::make_shared<SpacePromise>(node_->space_ledgers.at(&disk));
    if (Status promised = (*room)->Set(create.bytes, disk); !promised) return promised;
    if (disk.space().pressure < store::SpacePressure::kFull) return {};
    return Error(Errc::kNoSpace, "disk " + disk.path() + " is full");
  };
  catalogs_.Create(ReplicaShell{create.key, {}, create.move}, create.disk, admit,
                   [this, room, reply = std::move(reply)](const Result<Resident>& resident) {
                     if (!resident) return reply(Refusal(resident.error()));
                     OnCreated(*resident, std::move(*room), reply);
                   });
}

void ReplicaManager::OnCreated(const Resident& resident, std::shared_ptr<SpacePromise> room,
                               RpcReply reply) {
  Open(resident, std::move(room),
       [this, disk = &resident.catalog->disk(), reply = std::move(reply)](const Status& opened) {
         const bool damaged = !opened && opened.error() == Errc::kCorruption;
         if (damaged && !node_->stopping) catalogs_.Fail(*disk, opened.error());
         Answer(reply, opened);
       });
}

// Seal, step 12: first what makes it final, durably; then the replica stops and its data goes.
// One that is being opened would be opened after its burial: whoever destroys asks again.
void ReplicaManager::Destroy(const DestroyReplica& destroy, RpcReply&& reply) {
  if (Changing(destroy.key)) {
    SOMETIMES(destroy_of_a_replica_being_opened);
    return reply(Refusal(BeingChanged()));
  }
  catalogs_.Bury(destroy.key,
                 [this, destroy, reply = std::move(reply)](const Result<Catalog*>& home) {
                   home ? OnBuried(destroy, *home, reply) : reply(Refusal(home.error()));
                 });
}

void ReplicaManager::OnBuried(const DestroyReplica& destroy, Catalog* home, RpcReply reply) {
  // A replica on a directory that is out counts as gone (docs/internals/moves.md, clean_up). Should
  // a restart bring the directory back, the replica comes with it, sealed out, until it is reported
  // and destroyed.
  HostWatch* watch = home || catalogs_.AllWork() ? node_->config.watch : nullptr;
  if (watch) watch->Buried(destroy.key);
  auto done = [watch, key = destroy.key, reply = std::move(reply)](const Status& status) {
    if (watch && status) watch->Destroyed(key);
    Answer(reply, status);
  };
  if (!home) SOMETIMES(destroy_of_a_replica_that_is_gone);
  if (!home) return done({});
  Worker& worker = node_->WorkerOf(destroy.key.shard);
  worker.executor().Post([this, &worker, home, destroy, done = std::move(done)] {
    if (!worker.replicas().Retire(destroy.key)) return EraseData(*home, destroy, done);
    // The move must not wait for read snapshots.
    SOMETIMES(view_outlives_its_replica);
    node_->control_executor().Post([this, home, destroy, done] {
      home->disk().log().Forget(destroy.key);  // views need only the rows
      EraseLater(*home, destroy, Errc::kConflict);
      done({});
    });
  });
}

void ReplicaManager::EraseData(Catalog& catalog, const DestroyReplica& destroy, Done done) {
  Executor& control = node_->control_executor();
  store::Disk& disk = catalog.disk();  // runs its jobs to the end, the node's parts are gone then
  disk.RunInBackground([this, &catalog, &disk, &control, destroy, done = std::move(done)] {
    const Status removed = Catalogs::RemoveData(disk, destroy.key, destroy.keep_rows);
    control.Post([this, &catalog, destroy, removed, done] {
      const auto drop = [key = destroy.key](Catalog& home) { return home.DropShell(key); };
      if (removed) return catalogs_.Write(catalog, drop, done);
      EraseLater(catalog, destroy, removed.error());
      done(removed);
    });
  });
}

// Somebody still reads the rows, or there are too few open files. The replica is buried, so nobody
// asks again: they would lie there until the next start.
void ReplicaManager::EraseLater(Catalog& catalog, const DestroyReplica& destroy, const Error& why) {
  const bool passing = why == Errc::kBusy || why == Errc::kConflict || why == Errc::kNoSpace;
  if (!passing || node_->stopping) return;
  SOMETIMES(buried_rows_wait_to_be_removed);
  node_->RunAfter(kReopenPause, [this, &catalog, destroy] {
    const bool gone = node_->stopping || catalogs_.Failed(catalog.disk());
    if (!gone) EraseData(catalog, destroy, [](const Status&) {});
  });
}

void ReplicaManager::AnswerStatus(ReplicaKey key, rebalance::ReplicaStatus status,
                                  const RpcReply& reply) {
  if (!status.exists && Changing(key)) return reply(Refusal(BeingChanged()));
  if (const auto why = resting_.find(key); why != resting_.end() && !status.exists) {
    status.exists = true;
    status.problem = why->second.ToString();
  }
  status.tombstone = catalogs_.Tombstone(key.shard);
  reply(Success(EncodeStatus(status), node_->node()));
}

// ---- failures and reopening ----

// P8: a disk that failed once is out for good. Its replicas fall silent and are replaced elsewhere.
void ReplicaManager::CloseDisk(store::Disk& disk, const Error& error) {
  SOMETIMES(disk_taken_out);
  disk.OnTakenOut(error);
  // If it was the last disk, the node ends with an error that gives the advice.
  const bool advises = !node_->has_peers && !catalogs_.Working().empty();
  node_->Log(LogLevel::kError, "disk " + disk.path() + " failed and is taken out of service: " +
                                   (advises ? WithRecoveryAdvice(error) : error).ToString());
  node_->PostToWorkers([&disk, error](Worker& worker) { worker.CloseDisk(disk, error); });
}

void ReplicaManager::OnReplicaFailed(store::Disk& disk, ReplicaKey key, const Error& error) {
  if (error == Errc::kBusy) return ReopenLater(disk, key, error);
  SOMETIMES(replica_failed_with_its_disk);
  catalogs_.Fail(disk, error);
}

// Too many open files are no fault of the disk. The replica alone stops; nothing that it revealed
// is lost, because it starts again from what is durable.
void ReplicaManager::ReopenLater(store::Disk& disk, ReplicaKey key, const Error& error) {
  SOMETIMES(replica_starts_again_after_busy);
  node_->Log(LogLevel::kWarn,
             "replica " + ToString(key) + " stopped and will be reopened: " + error.ToString());
  if (!resting_.insert_or_assign(key, error).second) return;  // it is tried again in any case
  node_->RunAfter(kReopenPause, [this, &disk, key] { Reopen(disk, key, nullptr); });
}

// What consensus knows of itself comes from the log, as after a crash; so nothing but the rows has
// to change for the replica to go on from a later slot.
void ReplicaManager::ReplaceRows(store::Disk& disk, ReplicaKey key,
                                 std::shared_ptr<store::Staging> received) {
  restores_.OnRowsReplaced(key);
  Reopen(disk, key, std::move(received));
}

void ReplicaManager::Reopen(store::Disk& disk, ReplicaKey key,
                            std::shared_ptr<store::Staging> received) {
  resting_.erase(key);
  const std::vector<Catalog*> working = catalogs_.Working();
  const auto home = std::find_if(working.begin(), working.end(),
                                 [&](Catalog* catalog) { return &catalog->disk() == &disk; });
  if (home == working.end() || node_->stopping) return;
  const Result<std::optional<ReplicaShell>> shell = (*home)->LoadShell(key);
  if (!shell) return catalogs_.Fail(disk, shell.error());
  if (!*shell || (*shell)->removed) return;
  // It must not open after its burial, but the burial may still fail.
  if (catalogs_.Changing(key)) return ReopenLater(disk, key, BeingChanged());
  auto done = [this, &disk, key](const Status& opened) {
    if (opened || node_->stopping) return;
    const Errc code = opened.error().code();
    // Not yet, or somebody still holds the rows of its former life.
    const bool later = code == Errc::kBusy || code == Errc::kImpossible ||
                       code == Errc::kConflict || code == Errc::kNoSpace;
    later ? ReopenLater(disk, key, opened.error()) : catalogs_.Fail(disk, opened.error());
  };
  Open({.disk = &disk,
        .key = key,
        .genesis = (*shell)->genesis,
        .restarts = true,
        .received = std::move(received),
        .done = std::move(done)});
}

}  // namespace decree::node
