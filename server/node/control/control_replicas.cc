// Birth and death of replicas on this node, failed disks, and the end of the node.
#include <algorithm>
#include <utility>

#include "kv/base/mark.h"
#include "server/node/control/control.h"

namespace decree::node {
namespace {

constexpr Duration kStopPoll = 10ms;
constexpr Duration kReopenPause = 500ms;

Error BeingChanged() { return Error(Errc::kBusy, "the replica is being opened or removed"); }

void Answer(const RpcReply& reply, const Status& status) {
  RpcResponse response;
  if (!status) {
    response.code = status.error().code();
    response.detail = status.error().detail();
  }
  reply(std::move(response));
}

}  // namespace

// Seal, step 2: a shell that cannot vote, on the named directory only, never at or below the
// tombstone. Asked again, it answers that all is well only if the replica's host is open.
void Control::HandleCreate(const CreateReplica& create, RpcReply&& reply) {
  if (Changing(create.key)) return Answer(reply, BeingChanged());
  const auto room = std::make_shared<std::shared_ptr<SpacePromise>>();
  const auto admit = [&](const store::Disk& disk) -> Status {
    *room = std::make_shared<SpacePromise>(node_->space_ledgers.at(&disk));
    if (Status promised = (*room)->Set(create.bytes, disk); !promised) return promised;
    if (disk.space().pressure < store::SpacePressure::kFull) return {};
    return Error(Errc::kNoSpace, "disk " + disk.path() + " is full");
  };
  catalogs_.Create(ReplicaShell{create.key, {}, create.move}, create.disk, admit,
                   [this, room, reply = std::move(reply)](const Result<Resident>& resident) {
                     if (!resident) return Answer(reply, resident.error());
                     OnCreated(*resident, std::move(*room), reply);
                   });
}

void Control::OnCreated(const Resident& resident, std::shared_ptr<SpacePromise> room,
                        RpcReply reply) {
  OpenReplica(
      resident, std::move(room), nullptr,
      [this, disk = &resident.catalog->disk(), reply = std::move(reply)](const Status& opened) {
        const bool damaged = !opened && opened.error() == Errc::kCorruption;
        if (damaged && !node_->stopping) OnDiskFailed(*disk, opened.error());
        Answer(reply, opened);
      });
}

// Seal, step 12: first what makes it final, durably; then the replica stops and its data goes.
// One that is being opened would be opened after its burial: whoever destroys asks again.
void Control::HandleDestroy(const DestroyReplica& destroy, RpcReply&& reply) {
  if (Changing(destroy.key)) {
    SOMETIMES(destroy_of_a_replica_being_opened);
    return Answer(reply, BeingChanged());
  }
  catalogs_.Bury(destroy.key,
                 [this, destroy, reply = std::move(reply)](const Result<Catalog*>& home) {
                   home ? OnBuried(destroy, *home, reply) : Answer(reply, home.error());
                 });
}

void Control::OnBuried(const DestroyReplica& destroy, Catalog* home, RpcReply reply) {
  // A replica on a directory that is out counts as gone (docs/rebalancing.md, clean_up). Should a
  // restart bring the directory back, the replica comes with it, sealed out, until it is reported
  // and destroyed.
  HostWatch* watch = home || catalogs_.AllWork() ? node_->config.watch : nullptr;
  if (watch) watch->Buried(destroy.key);
  auto done = [watch, key = destroy.key, reply = std::move(reply)](const Status& status) {
    if (watch && status) watch->Destroyed(key);
    Answer(reply, status);
  };
  if (!home) SOMETIMES(destroy_of_a_replica_that_is_gone);
  if (!home) return done({});
  RemoveReplica(*home, destroy, std::move(done));
}

void Control::RemoveReplica(Catalog& catalog, const DestroyReplica& destroy, Opened done) {
  Worker& worker = node_->WorkerOf(destroy.key.shard);
  worker.executor().Post([this, &worker, &catalog, destroy, done = std::move(done)] {
    worker.CloseReplica(destroy.key);
    EraseData(catalog, destroy, done);
  });
}

void Control::EraseData(Catalog& catalog, const DestroyReplica& destroy, Opened done) {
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
void Control::EraseLater(Catalog& catalog, const DestroyReplica& destroy, const Error& why) {
  const bool passing = why == Errc::kBusy || why == Errc::kConflict || why == Errc::kNoSpace;
  if (!passing || node_->stopping) return;
  SOMETIMES(buried_rows_wait_to_be_removed);
  Executor& control = node_->control_executor();
  control.RunAt(control.Now() + kReopenPause, [this, &catalog, destroy] {
    const bool gone = node_->stopping || catalogs_.Failed(catalog.disk());
    if (!gone) EraseData(catalog, destroy, [](const Status&) {});
  });
}

void Control::AnswerStatus(ReplicaKey key, rebalance::ReplicaStatus status, const RpcReply& reply) {
  if (!status.exists && Changing(key)) return Answer(reply, BeingChanged());
  if (const auto why = resting_.find(key); why != resting_.end() && !status.exists) {
    status.exists = true;
    status.problem = why->second.ToString();
  }
  status.tombstone = catalogs_.Tombstone(key.shard);
  RpcResponse response;
  response.served_by = node_->node();
  response.body = Encode(status);
  reply(std::move(response));
}

// ---- failed disks ----

// P8: a disk that failed once is out for good. Its replicas fall silent and are replaced elsewhere.
void Control::OnDiskFailed(store::Disk& disk, const Error& error) {
  if (!catalogs_.TakeOut(disk)) return;
  SOMETIMES(disk_taken_out);
  disk.OnTakenOut(error);
  node_->Log(LogLevel::kError,
             "disk " + disk.path() + " failed and is taken out of service: " + error.ToString());
  for (const auto& worker : node_->workers) {
    worker->executor().Post([worker = worker.get(), &disk] { worker->CloseDisk(disk); });
  }
  if (!catalogs_.Working().empty()) return;
  node_->serving = false;
  if (ready_) return FinishStart(error);
  if (node_->config.on_disks_lost) node_->config.on_disks_lost(error.ToString());
}

// Too many open files are no fault of the disk. The replica alone stops; nothing that it revealed
// is lost, because it starts again from what is durable.
void Control::OnReplicaBusy(store::Disk& disk, ReplicaKey key, const Error& error) {
  SOMETIMES(replica_starts_again_after_busy);
  node_->Log(LogLevel::kWarn,
             "replica " + ToString(key) + " stopped and will be reopened: " + error.ToString());
  if (!resting_.insert_or_assign(key, error).second) return;  // it is tried again in any case
  Executor& control = node_->control_executor();
  control.RunAt(control.Now() + kReopenPause,
                [this, &disk, key] { StartAgain(disk, key, nullptr); });
}

// What consensus knows of itself comes from the log, as after a crash; so nothing but the rows has
// to change for the replica to go on from a later slot.
void Control::ReplaceRows(store::Disk& disk, ReplicaKey key,
                          std::shared_ptr<store::Staging> received) {
  restores_.OnRowsReplaced(key);
  opening_.insert(key);
  StartAgain(disk, key, std::move(received));
}

// Behind every record that its former life has queued, so that the next one reads them all.
void Control::StartAgain(store::Disk& disk, ReplicaKey key,
                         std::shared_ptr<store::Staging> received) {
  if (node_->stopping) return;
  Executor& control = node_->control_executor();
  disk.log().Append(key, {}, [this, &control, &disk, key, received](Status status) {
    control.Post([this, &disk, key, received, status] {
      resting_.erase(key);
      status ? Reopen(disk, key, received) : OnDiskFailed(disk, status.error());
      if (received) opening_.erase(opening_.find(key));  // from here on it stands for itself
    });
  });
}

void Control::Reopen(store::Disk& disk, ReplicaKey key, std::shared_ptr<store::Staging> received) {
  const std::vector<Catalog*> working = catalogs_.Working();
  const auto home = std::find_if(working.begin(), working.end(),
                                 [&](Catalog* catalog) { return &catalog->disk() == &disk; });
  if (home == working.end() || node_->stopping) return;
  const Result<std::optional<ReplicaShell>> shell = (*home)->LoadShell(key);
  if (!shell) return OnDiskFailed(disk, shell.error());
  if (!*shell || (*shell)->removed) return;
  // It must not open after its burial, but the burial may still fail.
  if (catalogs_.Changing(key)) return OnReplicaBusy(disk, key, BeingChanged());
  Worker& worker = node_->WorkerOf(key.shard);
  worker.executor().Post([&worker, key] { worker.CloseReplica(key); });
  auto done = [this, &disk, key](const Status& opened) {
    if (opened || node_->stopping) return;
    const Errc code = opened.error().code();
    // Not yet, or somebody still holds the rows of its former life.
    const bool later = code == Errc::kBusy || code == Errc::kImpossible ||
                       code == Errc::kConflict || code == Errc::kNoSpace;
    later ? OnReplicaBusy(disk, key, opened.error()) : OnDiskFailed(disk, opened.error());
  };
  OpenReplica({*home, **shell}, nullptr, std::move(received), std::move(done));
}

// ---- the end ----

// Its copies live on elsewhere, and nobody counts on what it would still take.
void Control::OnRemoved(bool before_start) {
  if (node_->stopping || std::exchange(removed_, true) || !node_->config.on_removed) return;
  node_->serving = false;
  node_->config.on_removed("node " + ToString(node_->node()) +
                               " was removed from its cluster; to join as a new node, start it "
                               "with an empty data directory",
                           before_start);
}

void Control::HandOver(Duration grace, std::function<void()> done) {
  node_->stopping = true;
  node_->serving = false;
  reporter_.Stop();
  relief_.Stop();
  search_.Stop();
  desk_.Stop();
  FinishStart(Error(Errc::kShuttingDown, "stopped while starting"));
  AwaitHandover(node_->control_executor().Now() + grace, std::move(done));
}

void Control::Stop(Duration grace, std::function<void()> done) {
  const Instant deadline = node_->control_executor().Now() + grace;
  HandOver(grace, [this, deadline, done = std::move(done)] {
    clocks_.Stop();
    AwaitCallers(deadline, [this, done] { CloseWorkers(done); });
  });
}

// Asks every leading replica to hand over, and asks again until none leads or the time is up. A
// shard with one voter has nobody to hand over to and does not count.
void Control::AwaitHandover(Instant deadline, std::function<void()> done) {
  auto leading = std::make_shared<std::atomic<std::size_t>>(0);
  auto missing = std::make_shared<std::size_t>(node_->workers.size());
  for (const auto& worker : node_->workers) {
    worker->executor().Post([this, deadline, done, leading, missing, worker = worker.get()] {
      worker->ForEach([&](ShardHost& host) {
        if (host.replica().role() != consensus::Role::kLeader) return;
        if (host.replica().config().voters.size() < 2) return;
        leading->fetch_add(1);
        SOMETIMES(leadership_given_up_at_the_end);
        host.GiveUpLeadership();
      });
      Executor& control = node_->control_executor();
      control.Post([this, &control, deadline, done, leading, missing] {
        if (--*missing > 0) return;
        if (*leading != 0 && control.Now() >= deadline) SOMETIMES(leadership_kept_to_the_end);
        if (*leading == 0 || control.Now() >= deadline) return done();
        control.RunAt(control.Now() + kStopPoll,
                      [this, deadline, done] { AwaitHandover(deadline, done); });
      });
    });
  }
}

// Operations of this node's own doors: they end while the replicas are still there.
void Control::AwaitCallers(Instant deadline, std::function<void()> done) {
  auto under_way = std::make_shared<std::atomic<std::size_t>>(0);
  auto missing = std::make_shared<std::size_t>(node_->workers.size());
  for (const auto& worker : node_->workers) {
    worker->executor().Post([this, deadline, done, under_way, missing, worker = worker.get()] {
      under_way->fetch_add(worker->caller().under_way());
      Executor& control = node_->control_executor();
      control.Post([this, &control, deadline, done, under_way, missing] {
        if (--*missing > 0) return;
        if (*under_way == 0 || control.Now() >= deadline) return done();
        control.RunAt(control.Now() + kStopPoll,
                      [this, deadline, done] { AwaitCallers(deadline, done); });
      });
    });
  }
}

void Control::CloseWorkers(std::function<void()> done) {
  auto missing = std::make_shared<std::size_t>(node_->workers.size());
  for (const auto& worker : node_->workers) {
    worker->executor().Post([this, worker = worker.get(), missing, done] {
      worker->CloseAll();
      node_->control_executor().Post([missing, done] {
        if (--*missing == 0 && done) done();
      });
    });
  }
}

}  // namespace decree::node
