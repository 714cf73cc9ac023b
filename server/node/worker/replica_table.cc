#include "server/node/worker/replica_table.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/engine/failed_read.h"

namespace decree::node {
namespace {

// Per disk: one replica is read while the worker replays another. More would only delay the jobs of
// those that are already open, which share the disk's threads.
constexpr std::size_t kConcurrentLoads = 2;
constexpr Duration kReaderPollInterval = 2ms;
constexpr Duration kViewPollInterval = 50ms;  // a view may last for hours

bool MayBeDamage(const Error& error) {
  return error == Errc::kCorruption || error == store::kFailedRead;
}

// With the code that a read would have reported.
Error AsDamage(const Error& error) {
  return error == store::kFailedRead ? Error(Errc::kIo, error.detail()) : error;
}

}  // namespace

ReplicaTable::ReplicaTable(WorkerEnv& env, WorkerListener& listener, CheckpointServer& transfers,
                           Sender send)
    : env_(env),
      listener_(listener),
      transfers_(transfers),
      send_(std::move(send)),
      driver_(env.executor(), *this),
      repairs_(env, *this, listener) {}

// ---- opening ----

void ReplicaTable::Open(Opening opening) {
  const ReplicaKey key = opening.key;
  std::list<Opening>& queue = openings_[key];
  queue.push_back(std::move(opening));
  if (queue.size() == 1) return BeginOpening(key);
  SOMETIMES(opening_waits_for_another);
}

void ReplicaTable::BeginOpening(ReplicaKey key) {
  const Opening& opening = openings_.at(key).front();
  if (entries_.contains(key) && !opening.restarts) return EndOpening(key, {});
  CloseAndFlush(*opening.disk, key, [this, key](const Status& flushed) {
    if (flushed) return LoadOnceUnread(key);
    // A log fails for good (P8), whatever its error was.
    const Error& error = flushed.error();
    EndOpening(key, error == Errc::kCorruption ? error : Error(Errc::kIo, error.detail()));
  });
}

// The disk would refuse while the former rows are open, and the received ones would be lost.
void ReplicaTable::LoadOnceUnread(ReplicaKey key) {
  DECREE_CHECK(!entries_.contains(key));
  Opening& opening = openings_.at(key).front();
  if (!repairs_.OnOpening(key, opening.received)) opening.received.reset();
  if (std::ranges::count(still_read_, key, &Closed::key) > 0) {
    env_.executor().RunAt(env_.executor().Now() + kReaderPollInterval,
                          scope_.Guard([this, key] { LoadOnceUnread(key); }));
    return;
  }
  key.shard == kPlacementShard ? Load<PlacementShard>(opening) : Load<KvShard>(opening);
}

void ReplicaTable::EndOpening(ReplicaKey key, const Status& status) {
  std::list<Opening>& queue = openings_.at(key);
  const std::function<void(Status)> done = std::move(queue.front().done);
  queue.pop_front();
  const bool has_next = !queue.empty();
  if (!has_next) openings_.erase(key);
  done(status);
  if (has_next) BeginOpening(key);
}

template <class Shard>
void ReplicaTable::Load(Opening& opening) {
  using Stored = Result<StoredReplica<typename Shard::Machine>>;
  auto loaded = scope_.Guard([this, &opening](Stored&& stored) {
    ConcurrencyLimit& loads = loads_.at(opening.disk);
    EndOpening(opening.key, OnLoaded<Shard>(opening, std::move(stored)));
    loads.Finish();
  });
  store::Disk* const disk = opening.disk;
  const auto factory = Shard::FactoryOf(opening.key.shard, env_.config());
  // Skipped if the node is gone, and only its disks still end.
  Task load = scope_.Guard([executor = &env_.executor(), disk, key = opening.key,
                            genesis = opening.genesis, factory, loaded = std::move(loaded),
                            received = std::move(opening.received)]() mutable {
    auto rows = received ? TransferReceiver::Install(*disk, key, *received) : disk->OpenRows(key);
    const bool transferred = std::exchange(received, nullptr) != nullptr;
    auto stored =
        std::make_shared<Stored>(LoadReplica(*disk, key, genesis, factory, std::move(rows)));
    if (*stored) (*stored)->transferred = transferred;
    executor->Post([loaded, stored]() mutable { loaded(std::move(*stored)); });
  });
  ConcurrencyLimit& loads = loads_.try_emplace(disk, kConcurrentLoads).first->second;
  loads.Start([disk, load = std::move(load)]() mutable { disk->RunInBackground(std::move(load)); });
}

template <class Shard>
Status ReplicaTable::OnLoaded(const Opening& opening,
                              Result<StoredReplica<typename Shard::Machine>> stored) {
  if (env_.closed()) return Error(Errc::kShuttingDown, "this node is stopping");
  if (closed_disks_.contains(opening.disk)) {
    return Error(Errc::kUnavailable, "disk " + opening.disk->path() + " is out of service");
  }
  const bool transferred = stored && stored->transferred;
  if (!stored) return OnOpened(opening, stored.error(), transferred);
  const auto shard =
      OpenShard<Shard>(env_, driver_, *opening.disk, opening.key, *std::move(stored));
  if (!shard) return OnOpened(opening, shard.error(), transferred);
  if (opening.room) (*shard)->host().receiver().SetReservation(opening.room);
  const bool added = entries_.emplace(opening.key, Entry(*shard)).second;
  DECREE_CHECK(added);
  has_run_.insert(opening.key);
  (*shard)->Start();
  return OnOpened(opening, {}, transferred);
}

Status ReplicaTable::OnOpened(const Opening& opening, const Status& opened, bool transferred) {
  repairs_.OnOpened(opening.key, opened && transferred);
  if (opened || !MayBeDamage(opened.error())) return opened;
  // A node without peers has the only copy. Its start must fail if that is incomplete.
  const bool may_stay_closed =
      env_.resources().has_peers || repairs_.DamageOf(opening.key) != nullptr;
  if (!may_stay_closed) return AsDamage(opened.error());
  repairs_.OnDamage(*opening.disk, opening.key, AsDamage(opened.error()));
  return {};
}

// ---- closing ----

void ReplicaTable::Close(ReplicaKey key) {
  repairs_.Cancel(key);
  CloseHost(key);
}

bool ReplicaTable::Retire(ReplicaKey key) {
  repairs_.Cancel(key);
  TakeOut(key, /*retired=*/true);
  has_run_.erase(key);
  return std::ranges::any_of(
      still_read_, [key](const Closed& closed) { return closed.key == key && closed.HasViews(); });
}

// Its rows are about to be replaced, or its disk is out of service.
void ReplicaTable::CloseHost(ReplicaKey key) {
  const auto found = entries_.find(key);
  if (found != entries_.end()) {
    EndViewsOf(found->second.replica->views(), found->second.replica->host().rows());
  }
  TakeOut(key, /*retired=*/false);
}

// The empty record follows all that the replica has queued. The first opening needs none, which
// saves each replica a sync and a search of the log at the start.
void ReplicaTable::CloseAndFlush(store::Disk& disk, ReplicaKey key,
                                 std::function<void(const Status&)> done) {
  CloseHost(key);
  if (!has_run_.contains(key) || DECREE_BUG(LOG_READ_BEFORE_FLUSH)) return done({});
  auto report = [executor = &env_.executor(),
                 guarded = scope_.Guard(std::move(done))](const Status& status) {
    executor->Post([flushed = guarded, status]() mutable { flushed(status); });
  };
  disk.log().Append(key, {}, std::move(report));
}

void ReplicaTable::EndViewsOf(const ViewCount& views, const store::PendingRows& rows) {
  if (views && *views != 0) env_.resources().read_snapshots.EndViewsOf(rows);
}

void ReplicaTable::TakeOut(ReplicaKey key, bool retired) {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return;
  transfers_.DropReplica(key);
  const std::shared_ptr<ShardReplica> replica = std::move(found->second.replica);
  entries_.erase(found);
  replica->host().Close();
  HostChanged(replica->host());
  KeepWhileRead(replica, retired);
  DestroyUnread();
}

void ReplicaTable::KeepWhileRead(const std::shared_ptr<ShardReplica>& replica, bool retired) {
  const ReplicaHost& host = replica->host();
  DECREE_CHECK(host.closed());
  still_read_.push_back({host.key(), &host.disk(), replica->views(), retired, nullptr, replica});
}

// The worker never waits for a reader, and a reader never has to close a database. A view may last
// for hours, so it keeps neither the replica's log nor its caches.
void ReplicaTable::DestroyUnread() {
  for (Closed& closed : still_read_) {
    if (!closed.replica || closed.replica->HasDirectReaders()) continue;
    if (closed.HasViews() && !closed.retired) continue;
    if (closed.HasViews()) closed.rows = closed.replica->host().RetireRows();
    closed.replica.reset();
  }
  std::erase_if(still_read_,
                [](const Closed& closed) { return !closed.replica && !closed.HasViews(); });
  if (still_read_.empty()) return;
  const bool viewed = std::ranges::all_of(still_read_, &Closed::HasViews);
  const Instant next = env_.executor().Now() + (viewed ? kViewPollInterval : kReaderPollInterval);
  still_read_timer_.Set(env_.executor(), next, [this] { DestroyUnread(); });
}

void ReplicaTable::CloseDisk(const store::Disk& disk, const Error& error) {
  closed_disks_.emplace(&disk, error);
  repairs_.CancelAll(&disk);
  for (const Closed& closed : still_read_) {
    if (closed.disk != &disk) continue;
    EndViewsOf(closed.views, closed.replica ? closed.replica->host().rows() : *closed.rows);
  }
  std::vector<ReplicaKey> gone;
  for (const auto& [key, entry] : entries_) {
    if (&entry.replica->host().disk() == &disk) gone.push_back(key);
  }
  for (const ReplicaKey& key : gone) Close(key);
}

void ReplicaTable::CloseAll() {
  DECREE_CHECK(env_.closed());  // or an opening that is under way would add a replica
  for (const auto& [key, entry] : entries_) entry.replica->host().Close();
  for (const auto& [key, entry] : entries_) KeepWhileRead(entry.replica, /*retired=*/false);
  entries_.clear();
  DestroyUnread();
}

// ---- finding ----

std::shared_ptr<ShardReplica> ReplicaTable::Find(ReplicaKey key) const {
  const auto found = entries_.find(key);
  const bool open = found != entries_.end() && !found->second.replica->host().closed();
  return open ? found->second.replica : nullptr;
}

std::shared_ptr<ReplicaHost> ReplicaTable::FindHost(ReplicaKey key) const {
  std::shared_ptr<ShardReplica> replica = Find(key);
  ReplicaHost* const host = replica ? &replica->host() : nullptr;
  return {std::move(replica), host};
}

// The older replica is the voter. The empty target of a move must not stand in for a lost one,
// because its refusals would not say what happened.
const ReplicaTable::Entry* ReplicaTable::FindBest(ShardId shard) const {
  const Entry* best = nullptr;
  for (auto it = entries_.lower_bound({shard, ReplicaId{}});
       it != entries_.end() && it->first.shard == shard; ++it) {
    const ReplicaContext& context = it->second.replica->context();
    if (!context.closed() && (best == nullptr || context.is_leader())) best = &it->second;
  }
  if (best == nullptr || best->replica->context().is_leader()) return best;
  const ReplicaHost& host = best->replica->host();
  if (host.replica().config().Find(host.key().replica) != nullptr) return best;
  return closed_disks_.empty() && repairs_.DamageOf(shard) == nullptr ? best : nullptr;
}

std::shared_ptr<ShardReplica> ReplicaTable::FindShard(ShardId shard) const {
  const Entry* entry = FindBest(shard);
  return entry != nullptr ? entry->replica : nullptr;
}

std::shared_ptr<KvShard> ReplicaTable::FindKv(ShardId shard) const {
  const Entry* entry = FindBest(shard);
  if (entry == nullptr || entry->kv == nullptr) return nullptr;
  return {entry->replica, entry->kv};
}

std::shared_ptr<PlacementShard> ReplicaTable::FindPlacement() const {
  const Entry* entry = FindBest(kPlacementShard);
  if (entry == nullptr) return nullptr;
  return {entry->replica, entry->placement};
}

std::string ReplicaTable::WhyAbsent(ShardId shard) const {
  const Error* const damage = repairs_.DamageOf(shard);
  if (damage != nullptr) {
    return "this node's replica of shard " + ToString(shard) + " is damaged: " + damage->detail();
  }
  return "this node has no replica of the shard" + DescribeClosedDisks();
}

std::string ReplicaTable::DescribeClosedDisks() const {
  std::string why;
  for (const store::Disk* disk : env_.resources().disks) {
    const auto closed = closed_disks_.find(disk);
    if (closed == closed_disks_.end()) continue;
    why += "; its disk " + disk->path() + " is out of service: " + closed->second.detail();
  }
  return why;
}

bool ReplicaTable::IsClosedByDamage(ShardId shard) const {
  return (repairs_.DamageOf(shard) != nullptr || !closed_disks_.empty()) && !FindShard(shard);
}

void ReplicaTable::ForEach(const std::function<void(ShardReplica&)>& visit) const {
  for (const auto& [key, entry] : entries_) {
    if (!entry.replica->host().closed()) visit(*entry.replica);
  }
}

void ReplicaTable::ForEachHost(const std::function<void(ReplicaHost&)>& visit) const {
  ForEach([&visit](ShardReplica& replica) { visit(replica.host()); });
}

void ReplicaTable::ForEachKv(const std::function<void(KvShard&)>& visit) const {
  for (const auto& [key, entry] : entries_) {
    if (entry.kv != nullptr && !entry.kv->host().closed()) visit(*entry.kv);
  }
}

// ---- what hosts tell ----

void ReplicaTable::HostChanged(ReplicaHost& host) {
  driver_.NoteChanged(host);
  if (host.key().shard == kPlacementShard) listener_.OnPlacementChanged();
}

void ReplicaTable::ReplaceRows(ReplicaHost& host, std::unique_ptr<store::Staging> rows) {
  driver_.NoteChanged(host);
  listener_.OnTransferReceived(host.disk(), host.key(), std::move(rows));
}

void ReplicaTable::HostDamaged(ReplicaHost& host, const Error& error) {
  repairs_.OnDamage(host.disk(), host.key(), error);
}

// If it is the log that is damaged, the repair finds that and fails the disk.
void ReplicaTable::HostFailed(ReplicaHost& host, const Error& error) {
  driver_.NoteChanged(host);
  if (!MayBeDamage(error)) return listener_.OnReplicaFailed(host.disk(), host.key(), error);
  env_.executor().Post(scope_.Guard([this, key = host.key()] {
    if (!Find(key)) CloseHost(key);
  }));
  HostDamaged(host, AsDamage(error));
}

}  // namespace decree::node
