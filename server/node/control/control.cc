#include "server/node/control/control.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "kv/base/histogram.h"
#include "kv/base/mark.h"
#include "rebalance/placement/founding.h"
#include "server/node/group/stored_leases.h"
#include "server/node/health/serving_check.h"
#include "server/node/upgrade/old_restore_wait.h"

namespace decree::node {
namespace {

constexpr Duration kStopPoll = 10ms;
constexpr Duration kStopFlushTimeout = 2s;  // beyond the grace, which a destructor does not give
constexpr Duration kStopStallTimeout = 15s;
constexpr Duration kFinalizeAtStartTimeout = 5s;
constexpr Duration kMembershipCheckTimeout = 3s;

// Longer election timeouts say that the network or the machines are slow.
Duration PeerProbeTimeout(const NodeConfig& config) {
  return std::max<Duration>(1s, config.consensus.election_max);
}

PeerMonitor::Hooks PeerHooks(ControlContext& node) {
  const auto call = [&node](NodeId to, RpcRequest request, RpcReply reply) {
    if (node.stopping) return;
    node.control_worker().CallDirectly(to, Channel::kControl, std::move(request), std::move(reply));
  };
  const auto publish = [&node](const PeerHealthTable& peers) {
    node.PostToWorkers([peers](Worker& worker) { worker.SetPeers(peers); });
  };
  const auto on_never_called = [&node] {
    node.Log(LogLevel::kError,
             "the other nodes cannot reach this node at " + node.config.advertise_rpc +
                 "; check --advertise, DNS and the firewalls. It gets no replicas until they can");
  };
  return {call, publish, on_never_called};
}

ClockMonitor::Hooks ClockHooks(ControlContext& node, PeerMonitor& peers) {
  const auto call = [&node, &peers](NodeId to, RpcRequest request, RpcReply reply) {
    node.control_worker().CallDirectly(to, Channel::kControl, std::move(request),
                                       [&peers, to, sent = node.control_executor().Now(),
                                        reply = std::move(reply)](RpcResponse response) {
                                         peers.OnClockSample(to, sent, response);
                                         reply(std::move(response));
                                       });
  };
  const auto publish = [&node](const ClusterClock& clock, bool moved) {
    node.PostToWorkers([clock, moved](Worker& worker) {
      worker.SetClusterClock(clock);
      if (moved) worker.replicas().ForEachHost(&ReplicaHost::OnClusterClockMoved);
    });
  };
  return {call, publish, [&node](LogLevel level, std::string_view line) { node.Log(level, line); }};
}

// Returns how many leaderships and read leases are left, which writes would have to wait out. A
// shard with one voter has no successor.
std::size_t GiveUpLeaderships(Worker& worker) {
  std::size_t leading = 0;
  worker.replicas().ForEach([&](ShardReplica& replica) {
    ReplicaHost& host = replica.host();
    if (replica.ReleaseReadLease()) ++leading;
    if (host.replica().role() != consensus::Role::kLeader) return;
    if (host.replica().config().voters.size() < 2) return;
    ++leading;
    SOMETIMES(leadership_given_up_at_the_end);
    host.GiveUpLeadership();
  });
  return leading;
}

// The last backup has a time limit, so the disks' background work no longer yields to clients.
void SetReadOnly(ControlContext& node, bool read_only) {
  if (node.read_only.exchange(read_only) == read_only) return;
  for (store::Disk* disk : node.disks) disk->SetClients(read_only ? nullptr : node.clients);
}

}  // namespace

Control::Control(ControlContext& node)
    : node_(&node),
      catalogs_(
          node.disks,
          [&control = node.control_executor()](Task task) { control.Post(std::move(task)); },
          [this](store::Disk& disk, const Error& error) { OnDiskFailed(disk, error); }),
      maps_(
          node, catalogs_, [this](const ShardMap& map) { OnMapChanged(map); },
          [this] { ServeIfReady(); }),
      restores_(node, catalogs_, maps_,
                [this](ReplicaKey key, bool stale) {
                  stale ? replicas_.Suspend(key) : replicas_.Resume(key);
                }),
      peers_(node.control_executor(), PeerProbeTimeout(node.config), PeerHooks(node)),
      clocks_(node.control_executor(), ClockHooks(node, peers_)),
      reporter_(node, catalogs_, maps_, tokens_, restores_, peers_, link_,
                [this](const std::string& reason) { OnDuplicate(reason); }),
      dispatcher_(node, {catalogs_, maps_, replicas_, placement_, restores_, duplicates_, search_,
                         clocks_, peers_, format_, relay_, [this] { OnPlacementHost(); }}) {}

Control::~Control() = default;

NodeFigures Control::Figures() {
  NodeFigures figures = reporter_.figures();
  figures.placement = desk_.Figures();
  figures.ended_moves = desk_.ended_moves();
  figures.backup = desk_.Backup();
  figures.clock_skew_ms = clocks_.Report().skew_ms[identity_.node];
  figures.memory_budget_bytes = node_->config.memory.total_bytes;
  figures.cache_holders = node_->cache_usage.registrations;
  figures.cache_holder_bytes = node_->cache_usage.bytes;
  if (node_->row_cache) figures.row_cache = node_->row_cache->Count();
  figures.read_snapshots = node_->read_snapshots.Figures(node_->control_executor().Now());
  for (const LocalShard& shard : node_->local_shards.all()) {
    figures.direct_reads += shard.direct_reads();
    figures.times.follower_reads += shard.reads(ReadPath::kFollower);
  }
  return figures;
}

void Control::CheckReadiness(ReadinessScope scope, StrictReadiness::Done done) {
  if (node_->leaving) return done(Error(Errc::kUnavailable, "this node is stopping"));
  if (const Status open = backups_.CheckRestoreWait(); !open) return done(open);
  if (scope == ReadinessScope::kServing) {
    const auto map = maps_.map();
    return done(map ? CheckServing(*map, peers_)
                    : Error(Errc::kUnavailable, "this node is starting"));
  }
  if (new_node_.is_new() && scope != ReadinessScope::kAllVoters) {
    return new_node_.Check(std::move(done));
  }
  if (scope == ReadinessScope::kNewNode) return done({});
  const bool all_voters = scope == ReadinessScope::kAllVoters;
  (all_voters ? all_voters_ready_ : this_node_ready_).Check(std::move(done));
}

// ---- start ----

void Control::Start(std::function<void(Status)> ready) {
  ready_ = std::move(ready);
  started_ = node_->control_executor().Now();
  std::make_shared<Boot>(*node_, catalogs_, [this](Result<BootResult> boot) {
    OnBooted(std::move(boot));
  })->Run();
}

void Control::OnBooted(Result<BootResult> boot) {
  if (node_->stopping) return;
  if (!boot) return FinishStart(boot.error());
  if (Status allowed = founder_.Start(*boot); !allowed) return FinishStart(std::move(allowed));
  identity_ = boot->identity;
  if (std::ranges::any_of(catalogs_.Working(), &Catalog::WasRemoved)) {
    return FinishStart(RemovedNodeError(identity_.node));
  }
  new_node_.Start(boot->created && !identity_.founder &&
                  identity_.node.value > identity_.founding->nodes.size());
  node_->node_id = identity_.node.value;
  node_->cluster_id = identity_.cluster.value;
  node_->created = boot->created;
  format_.Use(boot->levels);
  if (Status over = CheckNoOldRestoreWait(*node_, catalogs_); !over) return FinishStart(over);
  node_->transport->SetIdentity(identity_.cluster, identity_.node);
  tokens_.Start(std::move(boot->tokens));
  backups_.Start();
  if (boot->map) maps_.Offer(std::move(*boot->map));
  const Duration timeout = node_->config.join_timeout;
  if (timeout > Duration{0} && maps_.map() && rebalance::IsProvisional(*maps_.map())) {
    node_->control_executor().RunAt(started_ + timeout, [this] { OnJoinTimeout(); });
  }
  restores_.Load();
  if (!boot->rejoined) return Admit();
  restores_.AskPeers(nullptr);
  duplicates_.CheckSelf([this](const Status& unique) {
    if (!unique) return FinishStart(unique);
    restores_.AskPeers([this] { Admit(); });  // a newer map may have named more nodes
  });
}

void Control::Admit() {
  restores_.Activate();
  NameMissingDisks();
  search_.Start();
  RecordLeaseLength([this] {
    replicas_.OpenAll([this](Status refused) { FinishStart(std::move(refused)); },
                      [this] { OnReplicasOpened(); });
  });
}

// A restart outwaits the leases of the run before it. So a longer lease is stored before the first
// grant, and a shorter one only once the earlier leases are over.
void Control::RecordLeaseLength(std::function<void()> done) {
  const Duration lease = node_->config.consensus.lease;
  const auto store = [lease](Catalog& catalog) { return StoreLeaseLength(catalog.disk(), lease); };
  std::vector<Catalog*> shorter;
  for (Catalog* catalog : catalogs_.Working()) {
    const Duration stored = LoadLeaseLength(catalog->disk());
    if (stored < lease) shorter.push_back(catalog);
    if (stored <= lease) continue;
    node_->RunAfter(stored, [this, catalog, store] {
      if (!node_->stopping) catalogs_.Write(*catalog, store, [](const Status& /*stored*/) {});
    });
  }
  catalogs_.WriteAll(shorter, store, [this, done = std::move(done)](const auto& /*outcomes*/) {
    if (!node_->stopping) done();
  });
}

// Its shards may have no majority without them, and whoever forgot a mount should not have to
// guess.
void Control::NameMissingDisks() const {
  const auto map = maps_.map();
  if (!map) return;
  std::size_t missing = 0;
  const auto count = [&](const ShardEntry& shard) {
    for (const ReplicaPlace& place : shard.replicas) {
      const auto here = [&](const store::Disk* disk) { return disk->incarnation() == place.disk; };
      missing += place.node == identity_.node &&
                 std::none_of(node_->disks.begin(), node_->disks.end(), here);
    }
  };
  count(map->placement);
  for (const ShardEntry& shard : map->shards) count(shard);
  for (const auto& [id, shard] : map->children) count(shard);
  if (missing == 0) return;
  node_->Log(LogLevel::kError,
             std::to_string(missing) +
                 " replicas of this node are in a data directory that is missing or was emptied; "
                 "check that every --data directory is listed and its disk is mounted");
}

void Control::OnReplicasOpened() {
  opened_ = true;
  if (node_->stopping) return;
  // A founder has a map once its first decree is chosen, a node without one may find it (--join).
  const bool may_come = node_->FindPlacement() || !node_->config.join.empty();
  if (maps_.map() || may_come) return ServeIfReady();
  FinishStart(Error(Errc::kUnavailable,
                    "cannot locate the cluster: no data directory has a saved shard map; pass the "
                    "addresses of other nodes with --join"));
}

// The next start takes a saved map for the proof that this node has served (boot.cc).
void Control::ServeIfReady() {
  if (!opened_ || !maps_.saved() || !ready_ || node_->serving || node_->stopping) return;
  if (rebalance::IsProvisional(*maps_.map())) return;
  if (EndsRestoreWait(maps_.map()->store, maps_.map()->nodes.size())) return;
  node_->serving = true;
  reporter_.Start();
  relief_.Start();
  if (maps_.map()->Address(identity_.node) == nullptr) return FinishStartIfMember();
  const NodeConfig& config = node_->config;
  const auto is_old = [this](Worker&) -> std::size_t {
    return node_->format_level < node_->config.newest_format_level ? 1 : 0;
  };
  if (!config.auto_finalize || node_->has_peers || node_->created ||
      node_->format_level == config.newest_format_level) {
    return FinishStart({});
  }
  // A program may use the features of its release as soon as the store is open.
  AwaitZero(is_old, node_->control_executor().Now() + kFinalizeAtStartTimeout,
            [this](std::size_t) { FinishStart({}); });
}

// The map lacks this node if it was removed, or if an unsafe recovery has lost its record. Only the
// placement leader can tell which.
void Control::FinishStartIfMember() {
  const auto unanswered = [this](Worker& worker) -> std::size_t {
    return &worker == &node_->control_worker() && !reporter_.heard() && !node_->removed ? 1 : 0;
  };
  AwaitZero(unanswered, node_->control_executor().Now() + kMembershipCheckTimeout,
            [this](std::size_t) {
              FinishStart(node_->removed ? RemovedNodeError(identity_.node) : Status());
            });
}

void Control::RecordRemoval(std::function<void()> done) {
  node_->removed = true;
  catalogs_.WriteAll(
      catalogs_.Working(), [](Catalog& catalog) { return catalog.SaveRemoval(); },
      [done = std::move(done)](const auto& /*outcomes*/) { done(); });
}

void Control::FinishStart(Status status) {
  node_->started = true;
  std::function<void(Status)> ready = std::move(ready_);
  ready_ = nullptr;
  if (ready) ready(std::move(status));
}

// The other founders answered the gathering, and have stopped since.
void Control::OnJoinTimeout() {
  if (!rebalance::IsProvisional(*maps_.map())) return;
  std::string text = "failed to form the cluster within " +
                     FormatDuration(node_->config.join_timeout.count()) + ": found " +
                     std::to_string(maps_.map()->nodes.size()) + " nodes, but they have no quorum";
  const char* separator = "; check the nodes at ";
  for (const NodeAddress& peer : maps_.map()->nodes) {
    if (peer.node != identity_.node) text += std::exchange(separator, ", ") + peer.rpc;
  }
  FinishStart(Error(Errc::kUnavailable, text));
}

rebalance::PlacementChange Control::FirstDecree() {
  const auto decree = [this](auto bootstrap) -> rebalance::PlacementChange {
    const bool waits = node_->config.backup.restore_if_new && node_->format_level >= kFormatLevel8;
    if (waits) return rebalance::BootstrapToRestore{std::move(bootstrap)};
    return bootstrap;
  };
  if (identity_.founding->cluster) return decree(*identity_.founding);
  rebalance::Bootstrap bootstrap{identity_.cluster, std::max(identity_.shards, 1U),
                                 identity_.replicas,
                                 DescribeNode(*node_, catalogs_, identity_.node)};
  return decree(rebalance::BootstrapAtLevel{
      std::move(bootstrap), node_->format_level, {/*split=*/identity_.shards == 0}});
}

// A store from --init waits for a restore, because only its next start says whether it wants one.
bool Control::EndsRestoreWait(const StoreStatus& store, std::size_t members) const {
  return store.restore == RestorePhase::kPending && members == 1 &&
         !node_->config.backup.restore_if_new;
}

void Control::ProposeOnce(rebalance::PlacementChange change) {
  if (std::exchange(proposed_, true)) return;
  desk_.Propose(std::move(change), [this](CommandResult result) {
    proposed_ = result.code == Errc::kOk;  // else again when this node leads again
  });
}

// ---- events ----

// Two replicas may live here while the group moves between disks: what counts is the one that
// leads, whichever of them changed.
void Control::OnPlacementHost() {
  if (node_->stopping) return;
  desk_.OnHost();
  const rebalance::PlacementState* state = desk_.state();
  if (!state) return;
  if (state->bootstrapped()) {
    const rebalance::StoreRecord store = state->store();
    const bool ends = EndsRestoreWait(store.status, state->Members().size());
    // The map admits clients, whose restored tokens would otherwise come with the next report.
    if (store.status.restore == RestorePhase::kDone && store.status != node_->store_status.Get()) {
      tokens_.Offer(state->Tokens());
    }
    maps_.Offer(state->Map());
    if (ends && node_->LeadsPlacement()) ProposeOnce(rebalance::EndRestore{store.attempt});
  } else if ((identity_.founder || identity_.founding->cluster) && node_->LeadsPlacement()) {
    ProposeOnce(FirstDecree());
  }
}

void Control::OnMapChanged(const ShardMap& map) {
  node_->awaits_restore = rebalance::IsProvisional(map) || !map.store.admits_clients();
  if (!rebalance::IsProvisional(map)) node_->store_status.Set(map.store);
  SetReadOnly(*node_, stops_alone_ || map.store.shutdown != ShutdownPhase::kNone);
  search_.SetAddresses();
  std::vector<NodeId> members;
  for (const NodeAddress& member : map.nodes) members.push_back(member.node);
  clocks_.SetMembers(identity_.node, members);
  std::erase(members, identity_.node);
  node_->has_peers = !members.empty();  // also if this node was removed
  peers_.SetPeers(members);
  ServeIfReady();  // it may have replaced a provisional map
}

void Control::OnDiskFailed(store::Disk& disk, const Error& error) {
  replicas_.CloseDisk(disk, error);
  if (!catalogs_.Working().empty()) return;
  node_->serving = false;
  if (ready_) return FinishStart(error);
  if (node_->config.on_disks_lost) node_->config.on_disks_lost(error.ToString());
}

void Control::OnDuplicate(const std::string& reason) {
  if (node_->stopping || !duplicates_.MarkDuplicate()) return;
  node_->serving = false;
  reporter_.Stop();
  search_.Stop();
  CloseWorkers(nullptr);
  if (!node_->config.on_removed) return node_->Log(LogLevel::kError, reason);
  node_->config.on_removed(reason, true);
}

void Control::OnClaimed(ClusterId by) {
  founder_.OnClaimed(by, [this](const Error& error) {
    ready_ ? FinishStart(error) : OnDuplicate(error.ToString());
  });
}

// ---- the end ----

// A sole node needs no replicated shutdown, which its next start would have to end.
void Control::RefuseClients(Duration grace, std::function<void()> done) {
  node_->leaving = true;
  const bool alone = !node_->has_peers;
  const auto requests = [alone](Worker& worker) {
    return worker.router().under_way() + (alone ? worker.writes_under_way() : 0);
  };
  AwaitZero(requests, node_->control_executor().Now() + grace,
            [this, alone, done = std::move(done)](std::size_t) {
              stops_alone_ = alone;
              if (alone) SetReadOnly(*node_, true);
              done();
            });
}

void Control::HandOver(Duration grace, std::function<void()> done) {
  if (node_->serving && node_->has_peers && !node_->removed) reporter_.AnnounceStop();
  node_->stopping = true;
  node_->follower_reads = false;
  node_->serving = false;
  reporter_.Stop();
  search_.Stop();
  desk_.Stop();
  FinishStart(Error(Errc::kShuttingDown, "stopped while starting"));
  const Instant deadline = node_->control_executor().Now() + grace;
  const auto unfinished = [this](Worker& worker) {
    const bool announces =
        &worker.executor() == &node_->control_executor() && reporter_.announces();
    return GiveUpLeaderships(worker) + (announces ? 1 : 0);
  };
  AwaitZero(unfinished, deadline, [done = std::move(done)](std::size_t leading) {
    if (leading != 0) SOMETIMES(leadership_kept_to_the_end);
    done();
  });
}

void Control::Stop(Duration grace, std::function<void()> done) {
  const Instant deadline = node_->control_executor().Now() + grace;
  HandOver(grace, [this, deadline, done = std::move(done)] {
    clocks_.Stop();
    maps_.SaveAtStop();
    // The node's own requests must end while its replicas are still open.
    const auto requests = [](Worker& worker) { return worker.router().under_way(); };
    AwaitZero(requests, deadline, [this, done](std::size_t) {
      node_->PostToWorkers(TrimFlushedLogs);
      AwaitStorage([this, done] { CloseWorkers(done); });
    });
  });
}

void Control::SumOverWorkers(const std::function<std::size_t(Worker&)>& count,
                             const std::function<void(std::size_t)>& done) {
  const auto sum = std::make_shared<std::size_t>(0);
  const auto missing = std::make_shared<std::size_t>(node_->workers.size());
  node_->PostToWorkers([this, count, done, sum, missing](Worker& worker) {
    node_->control_executor().Post([done, sum, missing, part = count(worker)] {
      *sum += part;
      if (--*missing == 0) done(*sum);
    });
  });
}

void Control::AwaitZero(const std::function<std::size_t(Worker&)>& count, Instant deadline,
                        const std::function<void(std::size_t)>& done) {
  SumOverWorkers(count, [=, this](std::size_t sum) {
    if (sum == 0 || node_->control_executor().Now() >= deadline) return done(sum);
    node_->RunAfter(kStopPoll, [=, this] { AwaitZero(count, deadline, done); });
  });
}

// Closing a replica cancels its flush, whose rows then stay in the log. It cancels compactions too,
// so a program whose runs are all shorter than one compaction would never leave a write stall.
void Control::AwaitStorage(const std::function<void()>& done) {
  Executor* control = &node_->control_executor();
  AwaitZero(ReleaseLongLogs, control->Now() + kStopFlushTimeout, [=, this](std::size_t) {
    AwaitZero(CountStalled, control->Now() + kStopStallTimeout, [done](std::size_t) { done(); });
  });
}

void Control::CloseWorkers(std::function<void()> done) {
  const auto close = [](Worker& worker) -> std::size_t {
    worker.CloseAll();
    return 0;
  };
  SumOverWorkers(close, [done = std::move(done)](std::size_t) {
    if (done) done();
  });
}

}  // namespace decree::node
