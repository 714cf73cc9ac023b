// A temporary cluster under a closed loop, whose time is cut into windows.
#pragma once

#include "bench/cluster/rebalance/paired_report.h"
#include "bench/cluster/rebalance/recorder.h"

namespace decree::cli {

// Call Prepare, StartLoad, BeginWindow for each window, StopLoad and Verify, which throw
// BenchFailure. Call Close last, also after a failure.
class PairedCluster {
 public:
  PairedCluster(Context& context, const RebalanceArgs& args, const CpuGroups* cpu,
                std::size_t first_group = 0);

  BenchCluster& cluster() { return cluster_; }
  Recorder& recorder() { return recorder_; }
  Recording& run() { return run_; }

  // Writes the keys, turns the balancer off and compares the replicas.
  void Prepare();
  void StartLoad();
  void BeginWindow(const std::string& kind);
  double WindowAge() const { return recorder_.Now() - marks_.back().at_s; }  // in seconds
  void StopLoad();
  // Reads every key back, and compares the replicas again.
  void Verify();
  void Close();

  bool measured() const { return measured_; }  // StopLoad was reached
  std::vector<PairedWindow> Windows() const { return WindowsOf(run_, marks_); }  // after Close

 private:
  void PauseBalancer();

  BenchCluster cluster_;
  Recording run_;
  Recorder recorder_;
  report::ShardDigests digests_before_;
  std::vector<WindowMark> marks_;
  bool measured_ = false;
};

}  // namespace decree::cli
