// Applies the load of `decree bench rebalance`, and records it along with the cluster's moves and
// nodes. It changes nothing in the cluster but its own keys. Calls throw BenchFailure.
#pragma once

#include <map>
#include <set>

#include "bench/cluster/load/dataset.h"
#include "bench/cluster/load/http_pool.h"
#include "bench/cluster/rebalance/recording.h"
#include "bench/cluster/rebalance/run.h"

namespace decree::cli {

// Call Fill, Start, Enter for each further interval, and Finish.
class Recorder {
 public:
  Recorder(const RebalanceArgs& args, BenchCluster& cluster, Recording& run);

  void Fill();
  // `rate`: of an open loop; 0 means the share of the peak that the options name.
  void Start(double rate);
  double Now() const { return load_->Now(); }
  double MeasureRate(double seconds);  // sleeps, and returns the rate of a closed loop meanwhile
  void Enter(const std::string& name);
  // Like Enter, but sends no request, and also ends an interval of the same name. Returns the time.
  double Cut(const std::string& name) { return load_->Cut(interval_ = name); }
  // Notes the nodes' changes, and directs the load to those that are up. Returns the nodes.
  admin::Nodes PollNodes();
  // Notes the last `ended` moves, in case the cluster cannot list them at the end. Returns the
  // shards of the moves that are running.
  std::vector<ShardId> FollowMoves(std::size_t ended = 32) {
    return NoteMoves(false, "?ended=" + std::to_string(ended));
  }
  void StopLoad() { load_->Stop(); }
  // Stops the load, lifts the CPU limits and reads every key back.
  void Finish();
  // Completes the recording. Call it last, also after a failure.
  void Close();

 private:
  void EndInterval();
  std::vector<ShardId> NoteMoves(bool also_running, const std::string& query = "");

  const RebalanceArgs& args_;
  BenchCluster& cluster_;
  Recording& run_;
  const std::uint32_t roots_;
  Dataset data_;
  std::unique_ptr<HttpPool> http_;
  std::size_t in_flight_ = args_.in_flight;  // for all nodes
  double began_ms_ = 0;                      // since 1970
  std::string interval_ = "warm_up";
  std::set<std::uint64_t> noted_moves_;
  std::map<std::uint32_t, std::string> node_states_;
  std::vector<std::string> complaints_;
  std::optional<Load> load_;
};

}  // namespace decree::cli
