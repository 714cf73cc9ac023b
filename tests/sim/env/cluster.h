// A cluster of simulated machines, and the words in which scenarios are told: add, crash, boot,
// cut, put, get, move, expect.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rebalance/move/move.h"
#include "tests/sim/env/executor.h"
#include "tests/sim/env/machine.h"
#include "tests/sim/faults/atlas.h"

namespace decree::sim {

// How often the operator splits one root at most, and a margin for requests that overlap.
inline constexpr Depth kOperatorSplits = 3;
inline constexpr Depth kSplitMargin = 2;

struct ClusterOptions {
  NetworkOptions network;
  DiskTimes disk_times;
  std::uint32_t shards = 4;
  bool splits = false;  // the operator also splits shards
  std::uint32_t replicas = 3;
  std::string zones;  // a letter for each machine, repeated as needed; empty: none
  MachineId all_shards = 0;  // the machine with that option; 0: none
  MachineId first_ephemeral = 0;  // it and all later ones have that option; 0: none
  std::size_t workers = 1;
  std::size_t disks = 1;
  Storage storage = Storage::kMemory;
  std::int64_t max_drift_ppm = 0;
  std::int64_t max_wall_skew_ms = 0;
  Hops hops;
  std::uint64_t log_goal_bytes = std::uint64_t{256} << 20;
  bool blob_files = false;  // as in SimDiskOptions
  std::uint64_t flush_bytes = std::uint64_t{4} << 20;
  std::uint64_t kept_log_bytes = node::NodeConfig{}.kept_log_bytes;
  std::uint64_t log_archive_bytes = node::NodeConfig{}.log_archive_bytes;
  std::uint64_t min_write_limit = node::NodeConfig{}.min_write_limit;
  node::MemoryBudget memory = {};
  std::size_t max_open_batches = node::NodeConfig{}.max_open_batches;
  std::uint64_t catch_up_gap = node::NodeConfig{}.catch_up_gap;
  Duration fetch_hold = node::NodeConfig{}.fetch_hold;
  std::uint64_t inline_snapshot_bytes = node::NodeConfig{}.inline_snapshot_bytes;
  bool snapshots_from_followers = node::NodeConfig{}.snapshots_from_followers;
  store::SessionLimits sessions;
  store::HistoryLimits history;
  consensus::Options consensus;
  bool mixed_leases = false;  // on or off at each machine, for one life
  FormatLevel format_level = kNewestFormatLevel;  // at which the cluster is founded
  // With a value, the cluster finalizes by itself after so long, and no operator does.
  std::optional<Duration> finalize_after = {};
  double old_release = 0;                         // as in MachineOptions
  bool caching_clients = false;  // a server's clock may then freeze, but not jump ahead
};

struct ClusterFacts {
  std::uint64_t moves_active = 0;
  std::uint64_t under_replicated = 0;
  std::uint64_t leaderless = 0;
  std::uint64_t nodes_up = 0;
  std::uint64_t sweeping = 0;
};

class Cluster {
 public:
  Cluster(World& world, ClusterOptions options);

  World& world() { return world_; }
  Network& network() { return network_; }
  Atlas& atlas() { return atlas_; }
  const ClusterOptions& options() const { return options_; }

  // A new machine, booted: the first founds the cluster, the others join it.
  // The first `expected` machines form it together instead, as with --bootstrap-expect.
  Machine& Add(MachineId expected = 0);
  MachineId size() const { return static_cast<MachineId>(machines_.size()); }
  Machine& node(MachineId id) { return *machines_.at(id - 1); }
  std::vector<MachineId> Up();  // started, not stopping, not paused
  std::optional<MachineId> AnyUp() { return AnyUp(world_.random()); }
  std::optional<MachineId> AnyUp(Random& random);
  std::vector<MachineId> Members();  // all that were not retired
  void BootAll();

  bool WaitReady(Nanos at_most);  // all members serve
  // No move is under way and every shard has its copies; `problem` says what is missing.
  bool WaitSettled(Nanos at_most, std::string* problem);

  // ---- one request, at the door of one machine; runs the world until it is answered ----
  std::optional<RpcResponse> Ask(MachineId at, RpcRequest request);  // as over the native protocol
  OperationResult Do(MachineId at, Operation operation);
  OperationResult Put(MachineId at, const std::string& key, const std::string& value,
                      Duration timeout = 2s);
  OperationResult Get(MachineId at, const std::string& key, Duration timeout = 2s);
  std::optional<AdminResponse> Admin(MachineId at, const std::string& method,
                                     const std::string& target, const std::string& body = "");
  std::optional<ClusterFacts> Facts(MachineId at);
  std::optional<rebalance::ReplicaStatus> Status(MachineId at, ShardId shard);
  // The machine that leads a shard, by its own word; none for now: empty.
  std::optional<MachineId> LeaderOf(ShardId shard);
  // Stage names of all moves, counted.
  std::map<std::string, std::uint64_t> MoveStages();

  // Without waiting: the callback runs on a worker of that machine, or never if it dies.
  void Start(MachineId at, Operation operation, OperationCallback done);
  // As a thread of a program that embeds the node: half of the reads, if it answers them at once.
  std::optional<OperationResult> ReadHere(MachineId at, const Operation& operation);
  void StartAdmin(MachineId at, AdminRequest request, std::function<void(AdminResponse)> done);

  const ShardRanges& ranges() { return network_.core_checker().ranges(); }
  // Cells are ranges that no split divides: the keys of one always share a clock and versions.
  std::uint32_t cells() const {
    return options_.shards << (options_.splits ? kOperatorSplits + kSplitMargin : 0);
  }
  ShardId CellOf(const std::string& key) const { return ShardOf(key, cells()); }
  // Some key of the shard.
  std::string KeyOf(ShardId shard, const std::string& prefix = "k");

 private:
  World& world_;
  ClusterOptions options_;
  Network network_;
  Atlas atlas_;
  std::vector<std::unique_ptr<Machine>> machines_;
};

}  // namespace decree::sim
