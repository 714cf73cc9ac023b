#include "server/node/worker/worker.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "kv/api/bulk.h"
#include "kv/api/limits.h"
#include "kv/base/mark.h"
#include "server/node/common/timed_reply.h"
#include "server/node/worker/depth_check.h"
#include "server/node/worker/node_scan.h"
#include "server/node/worker/node_shared.h"
#include "server/node/worker/placement_machine.h"
#include "server/node/worker/request_checks.h"

namespace decree::node {
namespace {

// Shards whose leader may be lost wake at most so fast on the average: 1,000 a second.
constexpr Duration kWakeSpread = 1ms;
// The first requests between two reports are timed, beyond those one of so many.
constexpr std::uint64_t kAllTimed = 64;
constexpr std::uint64_t kSampled = 16;

// Per disk: one replica is read while the worker replays another. More would only delay the jobs of
// those that are already open, which share the disk's threads.
constexpr std::size_t kConcurrentLoads = 2;

// X7: a client may hear of a split a moment before this node's replicas apply it.
constexpr Duration kMaxWaitForSplit = 20ms;
constexpr Duration kSplitPoll = 500us;

Duration TimeoutOf(const RpcRequest& request) {
  constexpr std::uint64_t kMaxTimeoutMs = std::uint64_t{1} << 40;  // fits into a Duration
  return milliseconds(std::min(request.timeout_ms, kMaxTimeoutMs));
}

// Whether the command is a batch that changes nothing, and whose answer need not be stored.
bool NeedsNoLog(const CommandView& command) {
  return command.kind == CommandKind::kBatch && command.session.client == 0 && !command.once &&
         std::ranges::none_of(command.ops, Writes, &BatchOpView::kind);
}

RpcResponse Reject(Errc code, std::string detail = {}) {
  RpcResponse response;
  response.code = code;
  response.detail = std::move(detail);
  return response;
}

// Decodes a body and runs the handler, or refuses what does not decode.
template <class Body, class Handler>
void With(const RpcRequest& request, RpcReply& reply, Handler&& handler) {
  Result<Body> body = Decode<Body>(request.body);
  if (!body) return reply(Reject(Errc::kInvalidArgument, "malformed request body"));
  handler(std::move(*body), std::move(reply));
}

// Answers the request if its check has failed.
bool Passes(const Status& check, const RpcReply& reply) {
  if (!check) reply(Reject(check.error().code(), check.error().detail()));
  return static_cast<bool>(check);
}

// Calls that name frozen files by a number: those of peers and those of clients. False: another
// one.
bool ServeOpenFiles(const RpcRequest& request, RpcReply& reply, SnapshotServer& snapshots,
                    SnapshotServer& backups, HostEnv& env) {
  const auto close = [](SnapshotServer& server) {
    return [&server](const auto& closed, const RpcReply& r) {
      server.Close(closed.id);
      r(RpcResponse{});
    };
  };
  switch (request.method) {
    case Method::kSnapshotRead:
      With<SnapshotRead>(request, reply, [&](const SnapshotRead& read, RpcReply&& r) {
        snapshots.Read(read, env, std::move(r));
      });
      return true;
    case Method::kBackupRead:
      With<BackupRead>(request, reply, [&](const BackupRead& read, RpcReply&& r) {
        backups.ReadLent(read, env, std::move(r));
      });
      return true;
    case Method::kSnapshotClose:
      With<SnapshotClose>(request, reply, close(snapshots));
      return true;
    case Method::kBackupClose:
      With<BackupClose>(request, reply, close(backups));
      return true;
    default:
      return false;
  }
}

// It copies what it needs of the config, because a disk's jobs can outlive the node.
MachineFactory FactoryOf(ShardId shard, const NodeConfig& config) {
  if (shard == kPlacementShard) return PlacementMachine::Open;
  return [shard, sessions = config.sessions, history = config.history, verify = config.verify_heads,
          head_bytes = config.memory.head_cache_bytes](
             store::Engine& engine,
             const consensus::Config& genesis) -> Result<std::unique_ptr<store::StateMachine>> {
    auto machine = store::KvMachine::OpenWith(sessions, engine, genesis, history, shard);
    if (!machine) return machine.error();
    if (verify) (*machine)->VerifyHeads();
    if (head_bytes) (*machine)->LimitHeads(*head_bytes);
    return std::unique_ptr<store::StateMachine>(std::move(*machine));
  };
}

}  // namespace

// The node's own callers reach other nodes over the transport and this one by a post.
class Worker::NodeCourier : public Courier {
 public:
  explicit NodeCourier(Worker& worker) : worker_(&worker) {}
  // The Caller has a timer of its own for each attempt: calls that stay here need no second one.
  void Call(NodeId to, RpcRequest request, RpcReply reply) override {
    if (!to || to == worker_->node()) {
      return worker_->CallHere(std::move(request), std::move(reply));
    }
    worker_->Call(to, Channel::kControl, std::move(request), std::move(reply));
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
      courier_(std::make_unique<NodeCourier>(*this)),
      caller_(std::make_unique<Caller>(executor, *courier_)) {}

Worker::~Worker() { CloseAll(); }

// ---- replicas ----

void Worker::OpenReplica(store::Disk& disk, ReplicaKey key, const consensus::Config& genesis,
                         std::shared_ptr<SpacePromise> room,
                         std::shared_ptr<store::Staging> received,
                         std::function<void(Status)> done) {
  if (hosts_.count(key)) return done({});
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
  if (hosts_.count(key)) return {};
  if (!stored) return stored.error();
  auto host = ShardHost::Open(*this, driver_, disk, key, *std::move(stored));
  if (!host) return host.error();
  if (room) (*host)->TakeRoom(room);
  hosts_[key] = *host;
  (*host)->Start();
  return {};
}

void Worker::CloseReplica(ReplicaKey key) {
  const auto found = hosts_.find(key);
  if (found == hosts_.end()) return;
  snapshots_.DropReplica(key);
  const std::shared_ptr<ShardHost> host = std::move(found->second);
  hosts_.erase(found);
  host->Close();
  HostChanged(*host);
}

void Worker::CloseAll() {
  closed_ = true;
  coordinators_.Close();
  admission_.RefuseWaiting();
  snapshots_.Clear();
  backups_.Clear();
  for (auto& [key, host] : hosts_) host->Close();
  hosts_.clear();
}

void Worker::CloseDisk(const store::Disk& disk) {
  closed_disks_.insert(&disk);
  backups_.DropDisk(disk);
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

// ---- consensus traffic ----

void Worker::Deliver(std::vector<consensus::Envelope> envelopes) {
  executor().Post([this, batch = std::move(envelopes)]() mutable { Receive(std::move(batch)); });
}

void Worker::Receive(std::vector<consensus::Envelope>&& envelopes) {
  for (consensus::Envelope& envelope : envelopes) {
    // Messages never create replicas: one for an unknown or removed id is dropped.
    const auto host = Find({envelope.shard, envelope.to.id});
    if (!host) SOMETIMES(message_for_an_unknown_replica);
    if (!host) PassToTwin(envelope);
    if (!host || !space_gate().AdmitReplication(*host, envelope.message)) continue;
    host->Receive(std::move(envelope));
  }
}

// X7: a parent addresses its twins like any learner, but they are stored under the child's id.
void Worker::PassToTwin(const consensus::Envelope& envelope) {
  const auto& ranges = caller_->ranges();
  if (!ranges || envelope.shard == kPlacementShard || format_level() < kFormatLevel3) return;
  std::map<Worker*, std::vector<ShardId>> children;  // any id that a split of the shard can create
  for (std::uint32_t bit = ranges->roots(); bit < kMaxShards; bit *= 2) {
    const ShardId child{envelope.shard.value + bit};
    if (bit > envelope.shard.value) children[&node_->WorkerOf(child)].push_back(child);
  }
  for (auto& [worker, ids] : children) {
    Task pass = [to = worker, ids = std::move(ids), envelope = envelope]() mutable {
      for (const ShardId child : ids) {
        const auto twin = to->Find({child, envelope.to.id});
        if (!twin || !to->space_gate().AdmitReplication(*twin, envelope.message)) continue;
        twin->Receive(consensus::Envelope(envelope));
      }
    };
    worker == this ? pass() : worker->executor().Post(std::move(pass));
  }
}

void Worker::Send(std::vector<consensus::Envelope> envelopes) {
  if (closed_) return;
  const auto stays = [here = node()](const auto& envelope) { return envelope.to.node == here; };
  std::vector<consensus::Envelope> local;
  std::ranges::copy_if(envelopes, std::back_inserter(local), stays);
  std::erase_if(envelopes, stays);
  if (!envelopes.empty()) node_->transport->Send(std::move(envelopes));
  // A twin may live on another worker than its parent.
  for (consensus::Envelope& envelope : local) {
    node_->WorkerOf(envelope.shard).Deliver({std::move(envelope)});
  }
}

// All at once, their elections would keep each other from being held in time.
void Worker::WakeSleepersOf(NodeId leader) {
  std::vector<ReplicaKey> sleepers;
  for (const auto& [key, host] : hosts_) {
    const auto known = host->replica().leader();
    const bool sleeps = !host->closed() && host->replica().asleep();
    if (sleeps && known && known->node == leader && waking_.insert(key).second) {
      sleepers.push_back(key);
    }
  }
  const Duration spread =
      config().consensus.election_max + kWakeSpread * static_cast<std::int64_t>(sleepers.size());
  for (const ReplicaKey& key : sleepers) {
    SOMETIMES(sleeper_woken_for_a_lost_node);
    const auto word = executor().RandomWord() % static_cast<std::uint64_t>(spread.count());
    executor().RunAt(executor().Now() + Duration(static_cast<std::int64_t>(word)), [this, key] {
      waking_.erase(key);
      if (const auto host = Find(key)) host->WakeUp();
    });
  }
}

// ---- calls ----

void Worker::Call(NodeId to, Channel channel, RpcRequest request, RpcReply reply) {
  if (closed_) {
    executor().Post(
        [reply = std::move(reply)] { reply(Reject(Errc::kUnavailable, "this node is stopping")); });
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

void Worker::CallShard(ShardId shard, Method method, std::string body, Duration timeout,
                       std::function<void(Result<CommandResult>)> done) {
  CallShard(ShardCall(shard, method, std::move(body), timeout), std::move(done));
}

void Worker::CallShard(Operation call, std::function<void(Result<CommandResult>)> done) {
  caller_->Start(std::move(call), [done = std::move(done)](OperationResult&& result) {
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
  node_->WorkerOf(request.shard).Dispatch(node(), std::move(request), std::move(here));
}

void Worker::Dispatch(NodeId from, RpcRequest request, RpcReply reply) {
  if (listener_->Handles(request.method)) {
    return listener_->OnRequest(from, std::move(request), std::move(reply));
  }
  executor().Post([this, arrived = executor().Now(), request = std::move(request),
                   reply = std::move(reply)]() mutable {
    Serve(std::move(request), std::move(reply), arrived);
  });
}

void Worker::Serve(RpcRequest&& request, RpcReply&& reply, Instant arrived) {
  const auto host = NamesDepth(request.method) ? FindShard(request.shard) : nullptr;
  if (const auto refusal = host ? CheckDepth(*host, *request.depth) : std::nullopt) {
    const Instant now = executor().Now();
    if (refusal->code != Errc::kUnavailable || now - arrived >= kMaxWaitForSplit) {
      return reply(*refusal);
    }
    executor().RunAt(now + kSplitPoll, [this, arrived, request = std::move(request),
                                               reply = std::move(reply)]() mutable {
      Serve(std::move(request), std::move(reply), arrived);
    });
    return;
  }
  const bool timed = CountRequest(request.method, arrived);
  if (request.method == Method::kWrite) {
    return HandleWrite(std::move(request), {std::move(reply), arrived, timed});
  }
  if (timed) TimeRead(arrived, reply);
  Handle(std::move(request), std::move(reply));
}

// True: the request is sampled for the latency histograms.
bool Worker::CountRequest(Method method, Instant arrived) {
  const bool reads = method == Method::kRead || method == Method::kReadMany ||
                     method == Method::kScan || method == Method::kScanShards ||
                     method == Method::kReadBatch;
  if (!reads && method != Method::kWrite) return false;
  purge_budget().OnClientRequest(arrived);
  SampleDelay(arrived);
  const bool scans = method == Method::kScan || method == Method::kScanShards;  // as bulk work does
  if (reads && !scans) node_->foreground.Note(arrived);
  std::uint64_t& asked = reads ? times().reads_asked : times().writes_asked;
  return ++asked <= kAllTimed || asked % kSampled == 0;
}

// A timer is late by as much as a request would have waited for this thread.
void Worker::SampleDelay(Instant now) {
  constexpr Duration kInterval = 20ms;
  if (std::exchange(sampling_delay_, true)) return;
  executor().RunAt(now + kInterval, [this, due = now + kInterval] {
    sampling_delay_ = false;
    const Duration delay = executor().Now() - due;
    times().worker_delays.Record(delay);
    if (closed_) return;
    for (store::Disk* disk : node_->disks) disk->OnWorkerDelay(delay);
  });
}

std::optional<OperationResult> Worker::TryRead(const std::string& key) {
  const auto& ranges = caller_->ranges();
  const std::shared_ptr<ShardHost> host = ranges ? FindShard(ranges->Locate(key)) : nullptr;
  if (!host) return std::nullopt;
  const Instant arrived = executor().Now();
  std::optional<Result<ReadResult>> row = host->TryRead({key, Consistency::kLinearizable});
  if (!row) return std::nullopt;
  driver_.NoteChanged(*host);
  if (CountRequest(Method::kRead, arrived)) times().reads.Record(executor().Now() - arrived);
  std::optional<OperationResult> result(std::in_place);
  if (*row) {
    result->read = **std::move(row);
  } else {
    result->code = row->error().code();
  }
  result->shard = host->key().shard;
  result->epoch = host->replica().config().epoch;
  result->node = node();
  result->attempts = 1;
  return result;
}

void Worker::ReportOtherClients(RpcReply& reply) {
  reply = [this, inner = std::move(reply)](RpcResponse response) {
    const bool active = response.code == Errc::kOk && node_->foreground.IsRecent(executor().Now());
    if (active) response.detail = kOtherClientsActive;
    inner(std::move(response));
  };
}

// Refusals are not counted: they are quick, whatever the load.
void Worker::TimeRead(Instant arrived, RpcReply& reply) {
  reply = [this, arrived, inner = std::move(reply)](RpcResponse response) {
    const bool served = response.code == Errc::kOk || response.code == Errc::kNotFound;
    if (served) times().reads.Record(executor().Now() - arrived);
    inner(std::move(response));
  };
}

// Null: this node has no replica of the shard, and the request was answered.
std::shared_ptr<ShardHost> Worker::HostFor(ShardId shard, const RpcReply& reply) {
  auto host = FindShard(shard);
  if (host) {
    driver_.NoteChanged(*host);
    return host;
  }
  SOMETIMES(request_for_an_absent_replica);
  RpcResponse response = Reject(Errc::kStaleMap, "this node has no replica of the shard");
  response.map_version = map_version();
  reply(std::move(response));
  return nullptr;
}

void Worker::HandleWrite(RpcRequest&& request, WriteReply&& reply) {
  const auto host = HostFor(request.shard, reply.callback);
  if (!host) return;
  Result<EncodedCommand> command = EncodedCommand::Parse(std::move(request.body));
  if (!command) return reply.Send(Reject(Errc::kInvalidArgument, "malformed request body"));
  const CommandView& view = **command;
  const Status check =
      CheckRequest(view, request.shard, caller_->map().get(), format_level(), *request.depth);
  if (!Passes(check, reply.callback)) return;
  const bool crosses_shards = view.kind == CommandKind::kCrossShardBatch;
  const Duration timeout = TimeoutOf(request);
  if (NeedsNoLog(view)) {
    txn::ReadBatch read{.ops = Decode<Command>(command->bytes())->ops};
    return host->ReadBatch(std::move(read), std::move(reply.callback), timeout);
  }
  reply.timeout = timeout;
  reply.depth = *request.depth;
  if (IsBulk(view)) ReportOtherClients(reply.callback);
  PendingWrite write{*std::move(command), std::move(reply)};
  if (crosses_shards) return coordinators_.Start(*host, timeout, std::move(write));
  admission_.Write(*host, timeout, std::move(write));
}

void Worker::Handle(RpcRequest&& request, RpcReply&& reply) {
  if (request.method == Method::kReplicaStatus) return HandleStatus(request, reply);
  if (request.method == Method::kCompact) return HandleCompact(request, reply);
  if (ServeOpenFiles(request, reply, snapshots_, backups_, *this)) return;
  const auto host = HostFor(request.shard, reply);
  if (!host) return;
  const auto check = [&](const auto& read) {
    return CheckRequest(read, request.shard, caller_->map().get(), *request.depth);
  };
  switch (request.method) {
    case Method::kRead:
      return With<ReadRequest>(request, reply, [&](ReadRequest&& read, RpcReply&& r) {
        if (!Passes(check(read), r)) return;
        host->Read(std::move(read), std::move(r), TimeoutOf(request));
      });
    case Method::kReadMany:
      return With<ReadManyRequest>(request, reply, [&](ReadManyRequest&& read, RpcReply&& r) {
        if (!Passes(check(read), r)) return;
        host->ReadMany(std::move(read), std::move(r), TimeoutOf(request));
      });
    case Method::kReadBatch:
      return With<txn::ReadBatch>(request, reply, [&](txn::ReadBatch&& read, RpcReply&& r) {
        if (!Passes(check(read), r)) return;
        host->ReadBatch(std::move(read), std::move(r), TimeoutOf(request));
      });
    case Method::kScan:
      return With<ScanRequest>(request, reply, [&](ScanRequest&& scan, RpcReply&& r) {
        if (!Passes(CheckLimits(scan), r)) return;
        host->Scan(std::move(scan), std::move(r));
      });
    case Method::kScanShards:
      return ScanShards(*node_, request, std::move(reply));
    case Method::kWatch:
      return With<WatchRequest>(request, reply, [&](WatchRequest&& watch, RpcReply&& r) {
        if (!Passes(CheckLimits(watch), r)) return;
        host->Watch(std::move(watch), std::move(r));
      });
    case Method::kBackupSlot:
      return host->ReadSlot(std::move(reply));
    case Method::kBackupOpen:
      return With<BackupOpen>(request, reply, [&](BackupOpen&& open, RpcReply&& r) {
        if (request.shard == kPlacementShard) return r(Reject(Errc::kInvalidArgument));
        backups_.Lend(*host, open, *this, std::move(r));
      });
    case Method::kChangeMembers:
      return HandleChange(request, reply, *host);
    case Method::kSnapshotOpen:
      return With<SnapshotOpen>(request, reply, [&](SnapshotOpen&& open, RpcReply&& r) {
        const auto source = Find(open.key);
        if (!source) return r(Reject(Errc::kNotFound, "no such replica on this node"));
        snapshots_.Open(*source, open, *this, std::move(r));
      });
    default:
      reply(Reject(Errc::kInvalidArgument,
                   "unknown method " + std::to_string(static_cast<unsigned>(request.method))));
  }
}

void Worker::HandleChange(const RpcRequest& request, RpcReply& reply, ShardHost& host) {
  With<ChangeMembers>(request, reply, [&](ChangeMembers&& change, RpcReply&& r) {
    if (change.kind != ChangeKind::kDeliverSplit)
      return host.Change(std::move(change), std::move(r));
    if (const auto twin = Find({request.shard, change.member.id})) twin->DeliverSplit(change);
    r(RpcResponse{});
  });
}

void Worker::HandleStatus(const RpcRequest& request, const RpcReply& reply) {
  Result<StatusRequest> status = Decode<StatusRequest>(request.body);
  if (!status) return reply(Reject(Errc::kInvalidArgument, "malformed request body"));
  const auto host = status->key.replica ? Find(status->key) : FindShard(status->key.shard);
  rebalance::ReplicaStatus answer;
  // Whoever asks for one replica has plans for the shard, and waits for word of a leader.
  if (host && status->key.replica) host->WakeUp();
  if (host && status->pace) host->SetFetchPace(*status->pace);
  if (host) answer = host->Describe();
  if (const std::optional<std::uint64_t>& limit = *status->write_limit) {
    if (host) host->SetWriteLimit(*limit);
    answer.log = host ? host->DescribeLog() : rebalance::LogStatus();
  }
  listener_->OnStatusRequest(status->key, std::move(answer), reply);
}

void Worker::HandleCompact(const RpcRequest& request, RpcReply& reply) {
  With<CompactRequest>(request, reply, [this](const CompactRequest& compact, const RpcReply& r) {
    const auto host = Find(compact.key);
    if (!host) return r(Reject(Errc::kStaleMap, "no such replica on this node"));
    RpcResponse response;
    response.body = Encode(host->Compact(compact.id));
    r(std::move(response));
  });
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

void Worker::HostFailed(ShardHost& host, const Error& error) {
  driver_.NoteChanged(host);
  listener_->OnReplicaFailed(host.disk(), host.key(), error);
}

}  // namespace decree::node
