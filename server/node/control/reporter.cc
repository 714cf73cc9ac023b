#include "server/node/control/reporter.h"

#include <algorithm>
#include <utility>

#include "server/node/control/boot.h"
#include "server/node/control/control.h"

namespace decree::node {

struct Reporter::Collection {
  NodeReport report;
  HostTimes times;
  std::size_t missing = 0;
};

void Reporter::Start() {
  for (const auto& worker : node_->workers) counts_[worker.get()];
  Tick(++generation_);
}

void Reporter::Tick(std::uint64_t generation) {
  if (generation != generation_ || node_->stopping) return;
  Collect(generation);
  Executor& executor = node_->control_executor();
  executor.RunAt(executor.Now() + node_->config.report_every,
                 [this, generation] { Tick(generation); });
}

void Reporter::Collect(std::uint64_t generation) {
  auto collection = std::make_shared<Collection>();
  collection->missing = node_->workers.size();
  collection->report.node = DescribeNode(*node_, node_->node());
  collection->report.admin_http = node_->config.advertise_admin_http;
  collection->report.guarded = node_->config.guarded;
  for (const store::Disk* disk : node_->disks) {
    const store::DiskSpace space = disk->space();
    collection->report.disks.push_back({disk->incarnation(), space.capacity_bytes, space.used_bytes,
                                        node_->control->DiskFailed(*disk)});
  }
  for (const auto& worker : node_->workers) {
    worker->executor().Post([this, generation, collection, worker = worker.get()] {
      auto replicas = std::make_shared<std::vector<ReplicaReport>>(DescribeReplicas(*worker));
      auto times = std::make_shared<HostTimes>(worker->TakeTimes());
      node_->control_executor().Post([this, generation, collection, replicas, times] {
        auto& all = collection->report.replicas;
        all.insert(all.end(), replicas->begin(), replicas->end());
        collection->times.Merge(*times);
        if (--collection->missing > 0) return;
        Pace(collection->times);
        times_.Merge(collection->times);
        collection->report.move_share = pace_.share();
        figures_ = Sum(collection->report);
        Submit(generation, std::move(collection->report));
      });
    });
  }
}

NodeFigures Reporter::Sum(const NodeReport& report) const {
  NodeFigures sum;
  sum.move_share = report.move_share;
  for (const ReplicaReport& replica : report.replicas) {
    ++sum.replicas;
    sum.leaders += replica.leader;
    sum.behind += replica.behind;
    sum.bytes += replica.bytes;
  }
  for (std::size_t i = 0; i < report.disks.size(); ++i) {
    const DiskReport& disk = report.disks[i];
    const store::Disk* known = node_->disks[i];
    sum.disks.push_back({known->path(), disk.capacity_bytes, disk.used_bytes,
                         node_->move_gates.at(known).taken(), disk.failed, known->counts()});
  }
  sum.times = times_;
  sum.peers = node_->transport->Figures();
  return sum;
}

void Reporter::Pace(const HostTimes& times) {
  Histogram latencies = times.reads;
  latencies.Merge(times.writes);
  std::uint64_t moved = 0;
  for (const auto& [disk, gate] : node_->move_gates) moved += gate.taken();
  const Duration p99(latencies.Percentile(99));
  const bool moving = moved > std::exchange(moved_bytes_, moved) || moving_;
  const double share = std::min(pace_.Observe({latencies.count(), p99, moving}), others_share_);
  for (auto& [disk, gate] : node_->move_gates) gate.SetShare(move_rate_, share);
}

std::vector<ReplicaReport> Reporter::DescribeReplicas(Worker& worker) {
  std::vector<ReplicaReport> reports;
  FlatMap<ReplicaKey, Count>& counts = counts_.find(&worker)->second;
  FlatMap<ReplicaKey, Count> next(counts.size());
  reports.reserve(counts.size());
  const Instant now = worker.executor().Now();
  worker.ForEach([&](ShardHost& host) {
    ReplicaReport report;
    report.key = host.key();
    report.disk = host.disk().incarnation();
    report.leader = host.leading();
    report.voter = host.replica().config().IsVoter(host.key().replica);
    report.behind = host.fetching();
    report.epoch = host.replica().config().epoch;
    report.applied = host.facts().applied;
    report.keys = host.facts().keys;
    report.bytes = host.facts().data_bytes;
    const auto former = counts.find(host.key());
    if (former != counts.end() && now > former->second.at) {
      const double seconds = std::chrono::duration<double>(now - former->second.at).count();
      const std::uint64_t before = former->second.operations;  // more: it was opened again
      report.ops_per_s =
          static_cast<double>(host.operations() - std::min(before, host.operations())) / seconds;
    }
    next[host.key()] = {host.operations(), now};
    reports.push_back(std::move(report));
  });
  counts = std::move(next);
  return reports;
}

void Reporter::Submit(std::uint64_t generation, NodeReport&& report) {
  if (generation != generation_ || node_->stopping) return;
  report.map_version = node_->map_version;
  report.tokens = node_->control->tokens().version();
  const auto timeout = static_cast<std::uint64_t>(node_->config.report_every / milliseconds(1));
  RpcRequest request{Method::kReport, kPlacementShard, timeout, Encode(report)};
  const auto on_answer = [this](const RpcResponse& response) {
    if (response.code != Errc::kOk || node_->stopping) return;
    Result<ReportAnswer> answer = Decode<ReportAnswer>(response.body);
    if (answer && answer->map) node_->control->OfferMap(std::move(*answer->map));
    if (!answer) return;
    if (answer->removed) return node_->control->OnRemoved(!heard_);
    if (answer->tokens) node_->control->tokens().Offer(std::move(*answer->tokens));
    heard_ = true;
    move_rate_ = answer->move_rate_bytes_per_s;
    moving_ = answer->moving;
    others_share_ = answer->move_share;
    for (const NodeId node : answer->silent) node_->WakeSleepersOf(node);
  };
  node_->control->link().Call(std::move(request), Repeat::kUnanswered, on_answer);
}

}  // namespace decree::node
