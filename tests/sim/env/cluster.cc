#include "tests/sim/env/cluster.h"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "kv/api/shard_map.h"
#include "server/node/common/node_rpc.h"

namespace decree::sim {

Cluster::Cluster(World& world, ClusterOptions options)
    : world_(world), options_(std::move(options)), network_(world, options_.network) {
  // The files of RocksDB name themselves by real randomness (session ids).
  network_.options().opaque_bulk = options_.storage == Storage::kFiles;
  network_.core_checker().SetRoots(options_.shards);
  atlas_.SetRoots(options_.shards);
}

Machine& Cluster::Add(MachineId expected) {
  MachineOptions machine;
  machine.id = size() + 1;
  machine.workers = options_.workers;
  machine.disks = options_.disks;
  machine.storage = options_.storage;
  machine.disk_times = options_.disk_times;
  machine.hops = options_.hops;
  machine.log_goal_bytes = options_.log_goal_bytes;
  machine.blob_files = options_.blob_files;
  machine.clock.drift_ppm = world_.Between(0, 2 * options_.max_drift_ppm) - options_.max_drift_ppm;
  machine.clock.wall_offset_ms =
      world_.Between(0, 2 * options_.max_wall_skew_ms) - options_.max_wall_skew_ms;
  machine.atlas = &atlas_;
  machine.config.shards = options_.shards;
  machine.config.replicas = options_.replicas;
  if (!options_.zones.empty()) machine.config.zone = options_.zones[size() % options_.zones.size()];
  machine.config.all_shards = size() + 1 == options_.all_shards;
  machine.config.ephemeral =
      options_.first_ephemeral != 0 && size() + 1 >= options_.first_ephemeral;
  machine.config.consensus = options_.consensus;
  machine.mixed_leases = options_.mixed_leases;
  machine.old_release = options_.old_release;
  machine.config.format_level = options_.format_level;
  machine.config.auto_finalize = options_.finalize_after.has_value();
  machine.config.finalize_after = options_.finalize_after.value_or(Duration());
  machine.config.flush_bytes = options_.flush_bytes;
  machine.config.kept_log_bytes = options_.kept_log_bytes;
  machine.config.log_archive_bytes = options_.log_archive_bytes;
  machine.config.min_write_limit = options_.min_write_limit;
  machine.config.memory = options_.memory;
  machine.config.max_open_batches = options_.max_open_batches;
  machine.config.catch_up_gap = options_.catch_up_gap;
  machine.config.fetch_hold = options_.fetch_hold;
  machine.config.inline_snapshot_bytes = options_.inline_snapshot_bytes;
  machine.config.snapshots_from_followers = options_.snapshots_from_followers;
  machine.config.sessions = options_.sessions;
  machine.config.history = options_.history;
  machine.config.bootstrap_expect = expected;
  for (MachineId id = 1; id <= std::max(size(), expected); ++id) {
    machine.config.join.push_back(AddressOf(id));
  }
  machines_.push_back(std::make_unique<Machine>(world_, network_, std::move(machine)));
  machines_.back()->Boot();
  return *machines_.back();
}

std::vector<MachineId> Cluster::Up() {
  std::vector<MachineId> up;
  for (const auto& machine : machines_) {
    if (machine->started() && !machine->stopping() && !machine->paused()) {
      up.push_back(machine->id());
    }
  }
  return up;
}

std::optional<MachineId> Cluster::AnyUp(Random& random) {
  const std::vector<MachineId> up = Up();
  if (up.empty()) return std::nullopt;
  return up[random.Below(up.size())];
}

std::vector<MachineId> Cluster::Members() {
  std::vector<MachineId> members;
  for (const auto& machine : machines_) {
    if (!machine->retired()) members.push_back(machine->id());
  }
  return members;
}

void Cluster::BootAll() {
  for (const auto& machine : machines_) machine->Boot();
}

bool Cluster::WaitReady(Nanos at_most) {
  const Nanos end = world_.now() + at_most;
  for (;;) {
    bool all = true;
    for (const MachineId id : Members()) all = all && node(id).started() && node(id).core().ready();
    if (all) return true;
    if (world_.now() >= end) return false;
    world_.RunFor(20 * kMillis);
  }
}

bool Cluster::WaitSettled(Nanos at_most, std::string* problem) {
  const Nanos end = world_.now() + at_most;
  for (;;) {
    if (const std::optional<MachineId> at = AnyUp()) {
      const std::optional<ClusterFacts> facts = Facts(*at);
      if (!facts) {
        *problem = "node " + std::to_string(*at) + " does not tell the state of the cluster";
      } else if (facts->moves_active + facts->under_replicated + facts->leaderless == 0 &&
                 facts->sweeping == 0 && facts->nodes_up == Members().size()) {
        return true;
      } else {
        *problem = std::to_string(facts->moves_active) + " moves active, " +
                   std::to_string(facts->under_replicated) + " shards under-replicated, " +
                   std::to_string(facts->leaderless) + " leaderless, " +
                   std::to_string(facts->sweeping) + " sweeping, " +
                   std::to_string(facts->nodes_up) + " nodes up, says node " + std::to_string(*at);
      }
    }
    if (world_.now() >= end) return false;
    world_.RunFor(200 * kMillis);
  }
}

void Cluster::Start(MachineId at, Operation operation, OperationCallback done) {
  Machine& machine = node(at);
  std::size_t worker = world_.random().Below(machine.workers());
  // Only the worker of its shard can answer a get inline.
  if (operation.kind == OperationKind::kGet && world_.random().Chance(0.5)) {
    worker = node::WorkerIndexOf(ranges().Locate(operation.key), machine.workers());
  }
  if (operation.kind == OperationKind::kWatch) worker = 0;  // all its pages come from one hub
  node::NodeCore* core = &machine.core();
  machine.worker(worker).Post(
      [this, core, worker, operation = std::move(operation), done = std::move(done)] {
        if (auto leased = core->TryRead(worker, operation)) {
          network_.core_checker().local_reads().CheckGet(operation.key, leased->read.version);
          return done(*std::move(leased));
        }
        core->router(worker).Start(operation, done);
      });
}

std::optional<OperationResult> Cluster::ReadHere(MachineId at, const Operation& operation) {
  Machine& machine = node(at);
  if (operation.kind != OperationKind::kGet || machine.life()->paused_until > world_.now())
    return {};
  if (world_.random().Chance(0.5)) return {};
  auto row = machine.core().reader().Get(operation.key, operation.consistency);
  if (!row) return {};
  OperationResult result;
  result.shard = ranges().Locate(operation.key);
  result.attempts = 1;
  result.read = *std::move(row);
  if (result.read.version == 0) result.code = Errc::kNotFound;
  return result;
}

void Cluster::StartAdmin(MachineId at, AdminRequest request,
                         std::function<void(AdminResponse)> done) {
  if (!node(at).up()) return;
  if (request.method != "GET") {
    const std::string asked = request.method + " " + request.target + " " + request.body;
    world_.Say(at, "an operator asks: " + asked);
    done = [this, at, asked, done = std::move(done)](AdminResponse answer) {
      world_.Say(at, asked + ": " + std::to_string(answer.status) + " " + answer.body);
      done(std::move(answer));
    };
  }
  node(at).core().Admin(std::move(request), 5s, std::move(done));
}

OperationResult Cluster::Do(MachineId at, Operation operation) {
  auto answer = std::make_shared<std::optional<OperationResult>>();
  const Nanos slack = operation.timeout.count() + 3 * kSeconds;
  if (!node(at).up()) return {.code = Errc::kUnavailable, .detail = "the machine is off"};
  Start(at, std::move(operation), [answer](OperationResult result) { *answer = result; });
  world_.RunUntil([answer] { return answer->has_value(); }, slack);
  if (*answer) return **answer;
  return {.code = Errc::kOutcomeUnknown, .detail = "never answered"};
}

OperationResult Cluster::Put(MachineId at, const std::string& key, const std::string& value,
                             Duration timeout) {
  Operation put;
  put.kind = OperationKind::kPut;
  put.key = key;
  put.value = value;
  put.timeout = timeout;
  return Do(at, put);
}

OperationResult Cluster::Get(MachineId at, const std::string& key, Duration timeout) {
  Operation get;
  get.key = key;
  get.timeout = timeout;
  return Do(at, get);
}

std::optional<AdminResponse> Cluster::Admin(MachineId at, const std::string& method,
                                            const std::string& target, const std::string& body) {
  auto answer = std::make_shared<std::optional<AdminResponse>>();
  StartAdmin(at, {method, target, body}, [answer](AdminResponse response) { *answer = response; });
  world_.RunUntil([answer] { return answer->has_value(); }, 10 * kSeconds);
  return *answer;
}

std::optional<ClusterFacts> Cluster::Facts(MachineId at) {
  const std::optional<AdminResponse> answer = Admin(at, "GET", "/v1/admin/cluster");
  if (!answer || answer->status != 200) return std::nullopt;
  const boost::json::value json = boost::json::parse(answer->body);
  const auto number = [&json](const char* name) {
    return json.at(name).to_number<std::uint64_t>();
  };
  return ClusterFacts{number("moves_active"), number("shards_under_replicated"),
                      number("shards_leaderless"), number("nodes_up"),
                      number("shards_sweeping") + number("shards_compacting")};
}

std::map<std::string, std::uint64_t> Cluster::MoveStages() {
  std::map<std::string, std::uint64_t> stages;
  const std::optional<MachineId> at = AnyUp();
  if (!at) return stages;
  const std::optional<AdminResponse> answer = Admin(*at, "GET", "/v1/admin/moves");
  if (!answer || answer->status != 200) return stages;
  const boost::json::value json = boost::json::parse(answer->body);
  for (const boost::json::value& move : json.at("moves").as_array()) {
    ++stages[move.at("stage").as_string().c_str()];
  }
  return stages;
}

std::optional<RpcResponse> Cluster::Ask(MachineId at, RpcRequest request) {
  if (!node(at).up()) return std::nullopt;
  auto answer = std::make_shared<std::optional<RpcResponse>>();
  node(at).core().OnRequest(node(at).core().id(), std::move(request),
                            [answer](RpcResponse response) { *answer = response; });
  world_.RunUntil([answer] { return answer->has_value(); }, 3 * kSeconds);
  return *answer;
}

std::optional<rebalance::ReplicaStatus> Cluster::Status(MachineId at, ShardId shard) {
  const node::StatusRequest body{{shard, ReplicaId{}}};
  const auto answer = Ask(at, {Method::kReplicaStatus, shard, 1000, Encode(body)});
  if (!answer || answer->code != Errc::kOk) return std::nullopt;
  auto status = Decode<rebalance::ReplicaStatus>(answer->body);
  if (!status) return std::nullopt;
  return *status;
}

std::optional<MachineId> Cluster::LeaderOf(ShardId shard) {
  for (const MachineId id : Up()) {
    const auto status = Status(id, shard);
    if (status && status->leader) return id;
  }
  return std::nullopt;
}

std::string Cluster::KeyOf(ShardId shard, const std::string& prefix) {
  for (int i = 0;; ++i) {
    std::string key = prefix + std::to_string(i);
    if (Owns(ranges().RangeOf(shard), key)) return key;
  }
}

}  // namespace decree::sim
