#include "server/node/control/reporting/reporter.h"

#include <algorithm>
#include <utility>

#include "kv/base/period.h"
#include "server/node/control/startup/boot.h"

namespace decree::node {
namespace {

std::vector<LimitUsage> HighestUsage(const std::vector<ReplicaReport>& replicas) {
  std::vector<LimitUsage> highest(kShardLimits.size());
  for (const ReplicaReport& replica : replicas) {
    for (std::size_t i = 0; i < highest.size(); ++i) {
      const std::uint32_t percent = replica.limits.at(i);
      if (percent > highest[i].percent) highest[i] = {replica.key.shard, percent};
    }
  }
  return highest;
}

bool HasRequests(const ReplicaReport& replica) {
  return replica.key.shard != kPlacementShard &&
         (replica.ops_per_s > 0 || (replica.vitals && replica.vitals->writes_per_s > 0));
}

}  // namespace

struct Reporter::Collection {
  NodeReport report;
  HostTimes times;
  std::vector<VitalsMeter::WorkerSample> workers;
  std::size_t missing = 0;
  std::function<void(NodeReport&&)> submit;
};

void Reporter::Start() {
  for (const auto& worker : node_->workers) surveys_[worker.get()];
  Tick(node_->control_executor().Now());
}

void Reporter::Tick(Instant due) {
  if (node_->stopping) return;
  Collect(due);
  Executor& executor = node_->control_executor();
  const Duration every = node_->config.report_every;
  // Rates measured over much less than a period would be mostly noise.
  const Instant next = NextPeriod(executor.Now() + every / 2, every);
  executor.RunAt(next, scope_.Guard([this, next] { Tick(next); }));
}

void Reporter::Collect(Instant due) {
  auto collection = std::make_shared<Collection>();
  collection->missing = node_->workers.size();
  collection->workers.resize(node_->workers.size());
  collection->submit = scope_.Guard([this](NodeReport&& report) { Submit(std::move(report)); });
  collection->report.node = DescribeNode(*node_, catalogs_, node_->node());
  collection->report.admin_http = node_->config.advertise_admin_http;
  collection->report.guarded = node_->config.guarded;
  collection->report.profile = Profile();
  collection->report.warnings = warnings_.Check(*node_);
  collection->report.backup = {!node_->config.backup.location.empty(), node_->awaits_restore};
  collection->report.ephemeral = node_->config.ephemeral;
  collection->report.split = {static_cast<std::uint32_t>(node_->workers.size())};
  for (const store::Disk* disk : node_->disks) {
    const store::DiskSpace space = disk->space();
    const bool full = space.pressure >= store::SpacePressure::kFull;  // see FindFullDisks
    const std::uint64_t used = full ? space.capacity_bytes : space.used_bytes;
    collection->report.disks.push_back(
        {disk->incarnation(), space.capacity_bytes, used, catalogs_.Failed(*disk)});
  }
  node_->PostToWorkers([this, collection, due](Worker& worker) {
    const Instant now = worker.executor().Now();
    const auto is_it = [&](const auto& other) { return other.get() == &worker; };
    const auto index = std::ranges::find_if(node_->workers, is_it) - node_->workers.begin();
    collection->workers[index] = {now, now - due, worker.executor().BusyTime()};
    auto replicas = std::make_shared<ReplicaSurvey::Changes>(
        surveys_.at(&worker).Take(worker, node_->local_shards));
    auto times = std::make_shared<HostTimes>(worker.TakeTimes());
    node_->control_executor().Post(
        [this, collection, replicas, times, damaged = worker.replicas().repairs().Describe()] {
          std::ranges::copy(damaged, std::back_inserter(collection->report.health.damaged));
          MergeReplicas(replicas_, replicas->changed, replicas->removed);
          collection->times.Merge(*times);
          if (times->forwarded > 0 || std::ranges::any_of(replicas->changed, HasRequests))
            peers_.OnRequests();
          if (--collection->missing > 0) return;
          collection->report.replicas = replicas_;
          collection->report.limits = HighestUsage(replicas_);
          times_.Merge(collection->times);
          figures_ = Sum(collection->report);
          collection->report.latencies = MeasureLatencies();
          collection->report.vitals = MeasureVitals(*collection);
          AddHealth(*collection);
          collection->submit(std::move(collection->report));
        });
  });
}

NodeFigures Reporter::Sum(const NodeReport& report) const {
  NodeFigures sum;
  for (const ReplicaReport& replica : report.replicas) {
    ++sum.replicas;
    sum.leaders += replica.leader;
    sum.behind += replica.behind;
    sum.bytes += replica.bytes;
    sum.remembered.sessions += replica.remembered.sessions;
    sum.remembered.session_bytes += replica.remembered.session_bytes;
    sum.remembered.idempotency_bytes += replica.remembered.idempotency_bytes;
  }
  for (std::size_t i = 0; i < report.disks.size(); ++i) {
    const DiskReport& disk = report.disks[i];
    const store::Disk* known = node_->disks[i];
    const store::DiskSpace space = known->space();
    sum.disks.push_back({known->path(), space.capacity_bytes, space.used_bytes,
                         node_->move_gates.at(known).taken(), disk.failed, known->counts(),
                         space.pressure >= store::SpacePressure::kFull, space.reserved_bytes});
    sum.move_share = std::min(sum.move_share, sum.disks.back().counts.background_share);
  }
  sum.limits = report.limits;
  sum.times = times_;
  sum.peers = node_->transport->Figures();
  return sum;
}

NodeLatencies Reporter::MeasureLatencies() {
  NodeLatencies latencies;
  for (const auto& [peer, round_trip] : peers_.LowestRoundTrips()) {
    latencies.peers.push_back({peer, static_cast<std::uint64_t>(round_trip / 1us)});
  }
  for (std::size_t i = 0; i < figures_.disks.size(); ++i) {
    const DiskFigures& disk = figures_.disks[i];
    const Incarnation id = node_->disks[i]->incarnation();
    const Duration sync = slow_disks_[id].Observe(node_->control_executor().Now(), disk.counts);
    if (sync == Duration{} || disk.failed) {
      warned_disks_.erase(id);
      continue;
    }
    latencies.slow_disks.push_back({id, static_cast<std::uint64_t>(sync / 1ms)});
    if (!warned_disks_.insert(id).second) continue;
    node_->Log(LogLevel::kWarn, "disk " + disk.path + " is slow: a sync takes " +
                                    std::to_string(sync / 1ms) + " ms");
  }
  return latencies;
}

rebalance::NodeVitals Reporter::MeasureVitals(const Collection& collection) {
  auto vitals = vitals_.Measure(figures_, collection.workers, node_->control_executor().Now());
  for (std::size_t i = 0; i < figures_.disks.size(); ++i) {
    const DiskFigures& disk = figures_.disks[i];
    vitals.disks[node_->disks[i]->incarnation()] = {disk.counts.max_replicas, disk.reserved_bytes};
    if (vitals.load())
      node_->disks[i]->OnWorkerLoad(std::ranges::max(vitals.busy_percents) / 100.0);
  }
  return vitals;
}

void Reporter::AddHealth(Collection& collection) {
  using rebalance::LatencyKind;
  rebalance::HealthReport& health = collection.report.health;
  std::ranges::sort(health.damaged, {}, &rebalance::DamagedReplica::key);
  health.unreachable = peers_.Unreachable();
  health.late = peers_.Late();
  health.stopping = node_->leaving;  // so that nodes that stop together know of each other
  health.disk_reads_per_s = vitals_.disk_reads_per_s();
  const Instant now = node_->control_executor().Now();
  for (const store::Disk* disk : node_->disks) {
    const DiskHealth& pending = node_->disk_health.at(disk);
    const Duration timeout = StallTimeout(node_->config.consensus);
    const Duration sync = pending.syncs.StalledFor(now);
    const Duration stall = sync >= timeout ? sync : pending.reads.StalledFor(now);
    if (stall < timeout || catalogs_.Failed(*disk)) continue;
    health.stalled_disks.push_back({disk->incarnation(),
                                    sync >= timeout ? LatencyKind::kSync : LatencyKind::kRead,
                                    static_cast<std::uint64_t>(stall / 1ms)});
  }
}

rebalance::NodeProfile Reporter::Profile() {
  // A quota is often set just after the process has started, and rarely changes later.
  constexpr std::uint64_t kFirstReports = 4;
  constexpr std::uint64_t kReportsPerLook = 20;
  const NodeConfig& config = node_->config;
  if (config.cpu_limit && (reports_ < kFirstReports || reports_ % kReportsPerLook == 0))
    cpu_limit_ = config.cpu_limit();
  ++reports_;
  // By default, the workers get half of the CPUs, so further ones add little.
  const double cores = std::min(cpu_limit_.cores, 2 * static_cast<double>(node_->workers.size()));
  return {config.all_shards, static_cast<std::uint32_t>(1000 * cores), cpu_limit_.by_quota};
}

void Reporter::AnnounceStop() {
  constexpr std::uint64_t kTimeoutMs = 100;
  if (!encoder_) return;
  ReportChanges last = encoder_->Whole();
  last.report.health.stopping = announces_ = true;
  link_.Call({Method::kReportChanges, kPlacementShard, kTimeoutMs,
              Encode(ToWire(last, node_->format_level))},
             Repeat::kNotDone, [this](const RpcResponse&) { announces_ = false; });
}

void Reporter::Submit(NodeReport&& report) {
  if (node_->stopping) return;
  std::uint64_t applied = 0;
  for (const ReplicaReport& replica : report.replicas) applied += replica.applied.value;
  restores_.Tick(applied);
  report.map_version = node_->map_version;
  report.tokens = tokens_.version();
  if (!encoder_) encoder_.emplace(node_->control_executor().RandomWord());
  SendChanges(encoder_->Next(std::move(report)));
}

void Reporter::SendChanges(const ReportChanges& changes) {
  const auto timeout = static_cast<std::uint64_t>(node_->config.report_every / milliseconds(1));
  link_.Call({Method::kReportChanges, kPlacementShard, timeout,
              Encode(ToWire(changes, node_->format_level))},
             Repeat::kUnanswered, [this, whole = changes.base == 0](const RpcResponse& response) {
               const bool missed = response.code == Errc::kConflict && !whole && !node_->stopping;
               missed ? SendChanges(encoder_->Whole()) : OnAnswer(response);
             });
}

void Reporter::OnAnswer(const RpcResponse& response) {
  if (response.code == Errc::kLocked) return on_duplicate_(response.detail);
  if (node_->stopping) return;
  constexpr unsigned kUnansweredUntilOutdated = 3;  // more than an election takes
  unanswered_ = response.code == Errc::kOk ? 0 : unanswered_ + 1;
  if (unanswered_ == kUnansweredUntilOutdated && !cluster_space_.shortage.full_disks.empty()) {
    Publish({cluster_space_.shortage, cluster_space_.silent_nodes, /*outdated=*/true});
  }
  if (response.code != Errc::kOk) return;
  Result<ReportAnswer> answer = DecodeResponse<Method::kReportChanges>(response);
  // The map may end a restore, and admit clients with the restored tokens.
  if (answer && answer->tokens) tokens_.Offer(std::move(*answer->tokens));
  if (answer && answer->map) maps_.Offer(std::move(*answer->map));
  if (!answer) return;
  if (answer->removed) return OnRemoved();
  heard_ = true;
  node_->follower_reads = *answer->follower_reads;
  for (auto& [disk, gate] : node_->move_gates) gate.SetRate(answer->move_rate_bytes_per_s);
  for (const NodeId node : answer->silent) node_->WakeSleepersOf(node);
  const Result<SpaceShortage> shortage = Decode<SpaceShortage>(response.detail);
  Publish({shortage ? *shortage : SpaceShortage{}, answer->silent});
}

void Reporter::Publish(const ClusterSpace& space) {
  if (std::exchange(cluster_space_, space) == space) return;
  node_->PostToWorkers([space](Worker& worker) { worker.space_gate().SetClusterSpace(space); });
}

// Its copies live on elsewhere, and nobody counts on what it would still take.
void Reporter::OnRemoved() {
  if (node_->stopping || !node_->config.on_removed || node_->removed.exchange(true)) return;
  node_->serving = false;
  if (node_->departing || !node_->started) return;  // Leave or Open reports it
  node_->config.on_removed(RemovedNodeError(node_->node()).detail(), /*before_start=*/!heard_);
}

}  // namespace decree::node
