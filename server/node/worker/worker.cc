#include "server/node/worker/worker.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/api/relay.h"
#include "kv/base/bug.h"
#include "kv/engine/failed_read.h"
#include "server/node/common/timed_reply.h"
#include "server/node/worker/node_shared.h"
#include "server/node/worker/placement_machine.h"

namespace decree::node {
namespace {

// Per disk: one replica is read while the worker replays another. More would only delay the jobs of
// those that are already open, which share the disk's threads.
constexpr std::size_t kConcurrentLoads = 2;
constexpr Duration kReaderPollInterval = 2ms;
constexpr Duration kViewPollInterval = 50ms;  // a view may last for hours

// It copies what it needs of the config, because a disk's jobs can outlive the node.
MachineFactory FactoryOf(ShardId shard, const NodeConfig& config) {
  if (shard == kPlacementShard) return PlacementMachine::Open;
  return [shard, sessions = config.sessions, history = config.history,
          verify = config.verify_heads](
             store::Engine& engine,
             const consensus::Config& genesis) -> Result<std::unique_ptr<store::StateMachine>> {
    auto machine = store::KvMachine::OpenWith(sessions, engine, genesis, history, shard);
    if (!machine) return machine.error();
    if (verify) (*machine)->VerifyHeads();
    return std::unique_ptr<store::StateMachine>(std::move(*machine));
  };
}

bool MayBeDamage(const Error& error) {
  return error == Errc::kCorruption || error == store::kFailedRead;
}

// With the code that a read would have reported.
Error AsDamage(const Error& error) {
  return error == store::kFailedRead ? Error(Errc::kIo, error.detail()) : error;
}

}  // namespace

// The node's own callers reach other nodes over the transport and this one by a post.
class Worker::NodeCourier : public Courier {
 public:
  explicit NodeCourier(Worker& worker) : worker_(&worker) {}
  // The Router has a timer of its own for each attempt: calls that stay here need no second one.
  void Call(NodeId to, RpcRequest request, RpcReply reply) override {
    if (!to || to == worker_->node()) {
      return worker_->CallHere(std::move(request), std::move(reply));
    }
    ++worker_->times().forwarded;
    // A client names the holder of a view, and made-up nodes must not get records as peers.
    const auto map = request.reads_view() ? worker_->router().map() : nullptr;
    const bool unknown = map && map->Address(to) == nullptr;
    // The request has been authorized here, and carries its own session and timeout.
    if (const NodeId relay = unknown ? NodeId() : worker_->RelayFor(to))
      request = RelayedTo(std::exchange(to, relay), std::move(request));
    worker_->Call(to, Channel::kControl, std::move(request), std::move(reply));
  }
  NodeId LocalReplica(ShardId shard, Consistency consistency) override {
    const LocalShard* local = worker_->local_shard(shard);
    const LocalShard::Pin state = local != nullptr ? local->Read() : nullptr;
    const bool may = state && (consistency == Consistency::kStale ||
                               (!state->leads && state->MayAnswer({}, worker_->executor().Now())));
    return may ? worker_->node() : NodeId();
  }
  void OnRead(ShardId shard) override {
    if (const LocalShard* local = worker_->local_shard(shard)) local->Count(ReadPath::kWorker);
  }

  NodeId self() const override { return worker_->node(); }

  Duration DistanceOf(NodeId node) override {
    if (const NodeId relay = worker_->RelayFor(node))
      return 2 * worker_->peer(relay).link().round_trip.load();
    const PeerHealth::Link& link = worker_->peer(node).link();
    return link.impaired ? Duration(1s) : link.round_trip.load();
  }

 private:
  Worker* worker_;
};

Worker::Worker(NodeShared& node, Executor& executor, WorkerListener& listener)
    : HostEnv(node, executor),
      node_(&node),
      listener_(&listener),
      driver_(executor, *this),
      admission_(*this, node.config),
      coordinators_(*this, admission_),
      subscriptions_(node, executor),
      messages_(node, *this),
      requests_(node, *this, listener,
                {admission_, coordinators_, snapshots_, backups_, subscriptions_}),
      courier_(std::make_unique<NodeCourier>(*this)),
      router_(std::make_unique<Router>(executor, *courier_)) {}

Worker::~Worker() { CloseAll(); }

// ---- replicas ----

void Worker::OpenReplica(store::Disk& disk, ReplicaKey key, const consensus::Config& genesis,
                         std::shared_ptr<SpacePromise> room,
                         std::shared_ptr<store::Staging> received,
                         std::function<void(Status)> done) {
  if (hosts_.count(key)) return done({});
  repairs_.OnOpening(key);
  // The disk would refuse while the former rows are open, and a received snapshot would be lost.
  if (std::ranges::find(still_read_, key, &ShardHost::key) != still_read_.end()) {
    const auto again = [=, this, &disk] { OpenReplica(disk, key, genesis, room, received, done); };
    executor().RunAt(executor().Now() + kReaderPollInterval, scope_.Guard(again));
    return;
  }
  auto opened = scope_.Guard([this, disk = &disk, key, room = std::move(room),
                              done = std::move(done)](Result<ShardHost::Stored>&& stored) {
    done(OnRowsOpened(*disk, key, room, std::move(stored)));
    loads_.at(disk).Finish();
  });
  // Skipped if the node is gone, and only its disks still end.
  Task load = scope_.Guard([executor = &executor(), disk = &disk, key, genesis,
                            factory = FactoryOf(key.shard, config()), opened = std::move(opened),
                            received = std::move(received)]() mutable {
    auto rows = received ? ShardHost::Install(*disk, key, *received) : disk->OpenRows(key);
    const bool installed = std::exchange(received, nullptr) != nullptr;
    auto stored = std::make_shared<Result<ShardHost::Stored>>(
        ShardHost::Load(*disk, key, genesis, factory, std::move(rows)));
    if (*stored) (*stored)->from_snapshot = installed;
    executor->Post([opened, stored]() mutable { opened(std::move(*stored)); });
  });
  ConcurrencyLimit& loads = loads_.try_emplace(&disk, kConcurrentLoads).first->second;
  loads.Start([&disk, load = std::move(load)]() mutable { disk.RunInBackground(std::move(load)); });
}

Status Worker::OnRowsOpened(store::Disk& disk, ReplicaKey key,
                            const std::shared_ptr<SpacePromise>& room,
                            Result<ShardHost::Stored> stored) {
  if (closed_) return Error(Errc::kShuttingDown, "this node is stopping");
  if (closed_disks_.contains(&disk)) {
    return Error(Errc::kUnavailable, "disk " + disk.path() + " is out of service");
  }
  const bool from_snapshot = stored && stored->from_snapshot;
  Status opened = hosts_.count(key) ? Status() : OpenHost(disk, key, room, std::move(stored));
  repairs_.OnOpened(key, opened && from_snapshot);
  // A node without peers has the only copy. Its start must fail if that is incomplete.
  const bool may_stay_closed = node_->has_peers || repairs_.Find(key) != nullptr;
  if (opened || !MayBeDamage(opened.error())) return opened;
  if (!may_stay_closed) return AsDamage(opened.error());
  repairs_.OnDamage(disk, key, AsDamage(opened.error()));
  return {};
}

Status Worker::OpenHost(store::Disk& disk, ReplicaKey key,
                        const std::shared_ptr<SpacePromise>& room,
                        Result<ShardHost::Stored> stored) {
  if (!stored) return stored.error();
  auto host = ShardHost::Open(*this, driver_, disk, key, *std::move(stored));
  if (!host) return host.error();
  if (room) (*host)->TakeRoom(room);
  hosts_[key] = *host;
  (*host)->Start();
  return {};
}

void Worker::CloseReplica(ReplicaKey key) {
  repairs_.Cancel(key);
  CloseHost(key);
}

bool Worker::RetireReplica(ReplicaKey key) {
  repairs_.Cancel(key);
  TakeOutHost(key);
  return std::ranges::any_of(still_read_, [key](const std::shared_ptr<ShardHost>& host) {
    return host->key() == key && host->pinner().HasViews();
  });
}

// Its rows are about to be replaced, or its disk is out of service.
void Worker::CloseHost(ReplicaKey key) {
  if (const auto found = hosts_.find(key); found != hosts_.end()) EndViewsOf(*found->second);
  TakeOutHost(key);
}

void Worker::EndViewsOf(ShardHost& host) {
  if (host.pinner().HasViews()) node_->read_snapshots.EndViewsOf(host.engine());
}

void Worker::TakeOutHost(ReplicaKey key) {
  const auto found = hosts_.find(key);
  if (found == hosts_.end()) return;
  snapshots_.DropReplica(key);
  const std::shared_ptr<ShardHost> host = std::move(found->second);
  hosts_.erase(found);
  host->Close();
  HostChanged(*host);
  still_read_.push_back(host);
  DestroyUnreadHosts();
}

// The worker never waits for a reader, and a reader never has to close a database.
void Worker::DestroyUnreadHosts() {
  std::erase_if(still_read_, [](const auto& host) { return !host->HasReaders(); });
  if (still_read_.empty()) return;
  const bool viewed = std::ranges::all_of(still_read_, [](const std::shared_ptr<ShardHost>& host) {
    return host->pinner().HasViews();
  });
  still_read_timer_.Set(executor(),
                        executor().Now() + (viewed ? kViewPollInterval : kReaderPollInterval),
                        [this] { DestroyUnreadHosts(); });
}

void Worker::CloseAll() {
  closed_ = true;
  repairs_.CancelAll();
  coordinators_.Close();
  subscriptions_.Close();
  read_snapshots_.Close();
  snapshot_steps_.Close();
  node_->read_snapshots.Clear();
  admission_.RefuseWaiting();
  snapshots_.Clear();
  backups_.Clear();
  for (auto& [key, host] : hosts_) host->Close();
  for (auto& [key, host] : hosts_) still_read_.push_back(host);
  hosts_.clear();
  DestroyUnreadHosts();
}

void Worker::CloseDisk(const store::Disk& disk) {
  closed_disks_.insert(&disk);
  repairs_.CancelAll(&disk);
  backups_.DropDisk(disk);
  for (const std::shared_ptr<ShardHost>& retired : still_read_) {
    if (&retired->disk() == &disk) EndViewsOf(*retired);
  }
  std::vector<ReplicaKey> gone;
  for (const auto& [key, host] : hosts_) {
    if (&host->disk() == &disk) gone.push_back(key);
  }
  for (const ReplicaKey& key : gone) CloseReplica(key);
}

std::shared_ptr<ShardHost> Worker::Find(ReplicaKey key) const {
  const auto found = hosts_.find(key);
  return found == hosts_.end() || found->second->closed() ? nullptr : found->second;
}

std::shared_ptr<ShardHost> Worker::FindShard(ShardId shard) const {
  std::shared_ptr<ShardHost> best;
  for (auto it = hosts_.lower_bound({shard, ReplicaId{}});
       it != hosts_.end() && it->first.shard == shard; ++it) {
    if (it->second->closed()) continue;
    // Of two replicas (a move between disks) the leader; else the older, which is the voter.
    if (!best || it->second->replica().role() == consensus::Role::kLeader) best = it->second;
  }
  return best;
}

void Worker::ForEach(const std::function<void(ShardHost&)>& visit) const {
  for (const auto& [key, host] : hosts_) {
    if (!host->closed()) visit(*host);
  }
}

// ---- calls ----

void Worker::Call(NodeId to, Channel channel, RpcRequest request, RpcReply reply) {
  if (closed_) {
    executor().Post(
        [reply = std::move(reply)] { reply({Errc::kUnavailable, "this node is stopping"}); });
    return;
  }
  if (to && to != node()) {
    node_->transport->Call(executor(), to, channel, std::move(request), std::move(reply));
    return;
  }
  // The transport answers in time in any case, and so does this node to itself.
  const auto timeout = milliseconds(request.timeout_ms);
  CallHere(std::move(request), TimedReply(executor(), timeout, std::move(reply)));
}

Courier& Worker::courier() { return *courier_; }

NodeId Worker::RelayFor(NodeId node) {
  return DECREE_BUG(CUT_LINK_NOT_BYPASSED) ? NodeId() : peer(node).link().relay.load();
}

void Worker::CallShard(ShardId shard, Method method, std::string body, Duration timeout,
                       std::function<void(Result<CommandResult>)> done) {
  Operation call = ShardCall(shard, method, std::move(body), timeout);
  router_->Start(std::move(call), [done = std::move(done)](OperationResult&& result) {
    if (result.code == Errc::kOk) return done(std::move(result.command));
    done(Error(result.code, std::move(result.detail)));
  });
}

void Worker::CallHere(RpcRequest request, RpcReply reply) {
  RpcReply here = [executor = &executor(), reply = std::move(reply)](RpcResponse response) mutable {
    executor->Post([reply = std::move(reply), response = std::move(response)]() mutable {
      reply(std::move(response));
    });
  };
  node_->WorkerOf(request.shard).requests().Dispatch(node(), std::move(request), std::move(here));
}

// ---- what hosts tell ----

void Worker::HostChanged(ShardHost& host) {
  driver_.NoteChanged(host);
  if (host.key().shard == kPlacementShard) listener_->OnPlacementChanged();
}

void Worker::ReplaceRows(ShardHost& host, std::unique_ptr<store::Staging> rows) {
  driver_.NoteChanged(host);
  listener_->OnSnapshotReceived(host.disk(), host.key(), std::move(rows));
}

void Worker::HostDamaged(ShardHost& host, const Error& error) {
  repairs_.OnDamage(host.disk(), host.key(), error);
}

// If it is the log that is damaged, the repair finds that and fails the disk.
void Worker::HostFailed(ShardHost& host, const Error& error) {
  driver_.NoteChanged(host);
  if (!MayBeDamage(error)) return listener_->OnReplicaFailed(host.disk(), host.key(), error);
  executor().Post(scope_.Guard([this, key = host.key()] {
    if (!Find(key)) CloseHost(key);
  }));
  HostDamaged(host, AsDamage(error));
}

}  // namespace decree::node
