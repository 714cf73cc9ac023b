#include "bench/cluster/rebalance/paired_cluster.h"

#include "bench/cluster/kernel_counts.h"
#include "bench/cluster/rebalance/replica_digests.h"
#include "bench/cluster/rebalance/settling.h"

namespace decree::cli {

PairedCluster::PairedCluster(Context& context, const RebalanceArgs& args, const CpuGroups* cpu,
                             std::size_t first_group)
    : cluster_(context, args, kRunTimeout, cpu, first_group), recorder_(args, cluster_, run_) {
  run_.report = {cluster_.Header("rebalance")};
  run_.report.settings = SettingsOf(args, cluster_.SaySize());
}

void PairedCluster::Prepare() {
  // The fill must not make the balancer place equal clusters differently.
  PauseBalancer();
  recorder_.Fill();
  digests_before_ = CompareReplicas(cluster_, run_);
  AwaitQuietNodes(cluster_);
}

void PairedCluster::StartLoad() {
  run_.report.cluster_settings = cluster_.Settings().json.as_object();
  cluster_.LimitCpu(true);
  recorder_.Start(0);
}

void PairedCluster::BeginWindow(const std::string& kind) {
  std::vector<pid_t> processes;
  for (const DemoNode& node : cluster_.local()->nodes()) processes.push_back(node.process.pid());
  const double at_s = recorder_.Cut(kind);
  marks_.push_back({kind, at_s, CpuUsOf(processes) / 1e6});
}

void PairedCluster::StopLoad() {
  BeginWindow(marks_.back().kind);
  recorder_.StopLoad();
  measured_ = true;
}

void PairedCluster::Verify() {
  cluster_.LimitCpu(false);
  PauseBalancer();
  recorder_.Finish();
  run_.report.digests = DigestsOf(digests_before_, CompareReplicas(cluster_, run_));
}

void PairedCluster::Close() {
  recorder_.Close();
  run_.Attempt([this] { cluster_.Stop(); });
}

void PairedCluster::PauseBalancer() {
  if (cluster_.Settings().rebalance.on) cluster_.Set({{"rebalance", "off"}});
  cluster_.AwaitIdle();
}

}  // namespace decree::cli
