#include "server/node/worker/worker.h"

#include <string>
#include <utility>

#include "kv/api/relay.h"
#include "server/node/common/timed_reply.h"
#include "server/node/worker/node_shared.h"

namespace decree::node {
namespace {

auto WhyAbsentOn(NodeShared& node) {
  return [&node](ShardId shard) { return node.WorkerOf(shard).replicas().WhyAbsent(shard); };
}

ShardTable<ShardReplica> TableOfReplicas(NodeShared& node) {
  return {[&node](ShardId shard) { return node.WorkerOf(shard).replicas().FindShard(shard); },
          [&node](std::size_t worker, const ShardTable<ShardReplica>::Visitor& visit) {
            node.workers[worker]->replicas().ForEach(visit);
          },
          WhyAbsentOn(node)};
}

template <class Part>
ShardTable<Part> TableOfParts(NodeShared& node, Part& (KvShard::*part)()) {
  const auto find = [&node, part](ShardId id) {
    std::shared_ptr<KvShard> shard = node.WorkerOf(id).replicas().FindKv(id);
    Part* const found = shard ? &(*shard.*part)() : nullptr;
    return std::shared_ptr<Part>(std::move(shard), found);
  };
  const auto for_each = [&node, part](std::size_t worker, const std::function<void(Part&)>& visit) {
    node.workers[worker]->replicas().ForEachKv([&](KvShard& shard) { visit((shard.*part)()); });
  };
  return {find, for_each, WhyAbsentOn(node)};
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
    // The request has been authorized here, and carries its own session and timeout.
    worker_->Call(to, Channel::kControl, std::move(request), std::move(reply));
  }
  NodeId LocalReplica(ShardId shard, Consistency consistency) override {
    const LocalShard* local = worker_->local_shard(shard);
    const LocalShard::Pin state = local != nullptr ? local->Read() : nullptr;
    const bool may = state && (consistency == Consistency::kStale ||
                               worker_->MayRequestReadIndex(state->read_index_source) ||
                               (!state->leads && state->MayAnswer({}, worker_->executor().Now())));
    return may ? worker_->node() : NodeId();
  }
  void OnRead(ShardId shard) override {
    if (const LocalShard* local = worker_->local_shard(shard)) local->Count(ReadPath::kWorker);
  }

  NodeId self() const override { return worker_->node(); }
  FormatLevel format_level() const override { return worker_->format_level(); }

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
    : WorkerEnv(node, executor),
      node_(&node),
      transfers_(*this),
      replicas_(*this, listener, transfers_.checkpoints(),
                [this](auto envelopes) { messages_.Send(std::move(envelopes)); }),
      admission_(*this, TableOfReplicas(node)),
      coordinators_(*this, admission_, TableOfReplicas(node),
                    TableOfParts(node, &KvShard::recovery)),
      backups_(*this),
      subscriptions_(*this, TableOfParts(node, &KvShard::watches)),
      read_snapshots_(*this, [this] { ScheduleSnapshotMaintenance(); }),
      snapshot_steps_(*this, TableOfParts(node, &KvShard::pinner)),
      views_(*this),
      scans_(*this, TableOfParts(node, &KvShard::reads),
             [&node](ShardId shard) -> ViewReader& { return node.WorkerOf(shard).views_; }),
      messages_(
          *this, replicas_, admission_.space_gate(),
          [&node](std::size_t index) -> MessageRouter& { return node.workers[index]->messages_; }),
      requests_(*this, replicas_, listener,
                {admission_, coordinators_, transfers_, backups_, subscriptions_, read_snapshots_,
                 snapshot_steps_, views_, scans_, TableOfParts(node, &KvShard::caches)}),
      courier_(std::make_unique<NodeCourier>(*this)),
      router_(std::make_unique<Router>(executor, *courier_)) {}

Worker::~Worker() { CloseAll(); }

std::size_t Worker::workers() const { return node_->workers.size(); }

WorkerEnv& Worker::worker(std::size_t index) const { return *node_->workers[index]; }

void Worker::ScheduleSnapshotMaintenance() {
  Worker& keeper = node_->WorkerOf(ShardId());
  keeper.executor().Post([&keeper] { keeper.snapshot_steps_.ScheduleMaintenance(); });
}

void Worker::CloseAll() {
  closed_ = true;
  replicas_.repairs().CancelAll();
  coordinators_.Close();
  subscriptions_.Close();
  read_snapshots_.Close();
  snapshot_steps_.Close();
  node_->read_snapshots.Clear();
  admission_.RefuseWaiting();
  transfers_.checkpoints().Clear();
  backups_.checkpoints().Clear();
  replicas_.CloseAll();
}

void Worker::CloseDisk(const store::Disk& disk, const Error& error) {
  backups_.checkpoints().DropDisk(disk);
  replicas_.CloseDisk(disk, error);
}

// ---- calls ----

void Worker::Call(NodeId to, Channel channel, RpcRequest request, RpcReply reply) {
  if (const NodeId relay = RelayFor(to))
    request = RelayedTo(std::exchange(to, relay), std::move(request));
  CallDirectly(to, channel, std::move(request), std::move(reply));
}

void Worker::CallDirectly(NodeId to, Channel channel, RpcRequest request, RpcReply reply) {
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

}  // namespace decree::node
