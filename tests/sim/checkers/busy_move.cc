#include "tests/sim/checkers/busy_move.h"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <functional>
#include <map>
#include <set>

#include "server/node/common/node_rpc.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/env/cluster.h"

namespace decree::sim {
namespace {

constexpr std::size_t kBusyValueBytes = 1'000;
constexpr std::uint64_t kBusyKeys = 40;  // per shard

bool OutgrowsDisk(BusyMoveKind kind) { return kind >= BusyMoveKind::kThrottledDrain; }

ClusterOptions BusyMoveOptions(std::uint64_t seed, BusyMoveKind kind) {
  Random random(seed);
  ClusterOptions options;
  options.shards = kind == BusyMoveKind::kHopelessBalance ? 2 : 1;
  options.splits = kind == BusyMoveKind::kSplit;
  options.disks = kind == BusyMoveKind::kDiskMove ? 2 : 1;
  options.network.min_delay = 2 * kMillis;  // so that flushes end while the target catches up
  options.flush_bytes = random.Between(2'000, 8'000);
  options.kept_log_bytes = random.Between(0, 4'000);
  options.memory.log_tail_bytes = 20'000;
  options.consensus.max_page_bytes = random.Between(1'000, 5'000);
  options.catch_up_gap = 4;
  options.inline_snapshot_bytes = 0;
  options.snapshots_from_followers = kind != BusyMoveKind::kLeaderChange && random.Chance(0.7);
  options.min_write_limit = 1'000;
  if (OutgrowsDisk(kind)) options.log_archive_bytes = 400'000;
  return options;
}

class BusyMove {
 public:
  BusyMove(std::uint64_t seed, BusyMoveKind kind)
      : kind_(kind), world_(seed), cluster_(world_, BusyMoveOptions(seed, kind)) {}

  std::string Check() {
    Form();
    if (world_.failures().empty()) {
      for (std::uint32_t i = 0; i < cluster_.options().shards; ++i) KeepWriting();
      cluster_.network().core_checker().on_step = [this](ReplicaKey key, const auto& replica,
                                                         const consensus::Output& output) {
        if (key.shard != kPlacementShard) CountSnapshots(key, replica, output);
      };
      kind_ == BusyMoveKind::kReturningNode ? ExpectNodeCatchesUp() : ExpectMoveEnds();
      writing_ = false;
    }
    if (world_.failures().empty()) CheckDigests(cluster_, 10 * kSeconds);
    cluster_.network().core_checker().on_step = nullptr;
    return world_.failures().empty() ? "" : world_.failures().front();
  }

 private:
  void Expect(bool condition, const std::string& failure) {
    if (!condition) world_.Fail(failure);
  }
  boost::json::value Admin(const char* method, const std::string& path,
                           const boost::json::object& body = {}) {
    for (int attempt = 0; attempt < 5; ++attempt) {
      const auto answer = cluster_.Admin(1, method, "/v1/admin/" + path, serialize(body));
      if (answer && answer->status < 300) return boost::json::parse(answer->body);
      world_.RunFor(1 * kSeconds);
    }
    world_.Fail("the request " + path + " fails");
    return {{"moves", boost::json::array()}, {"alarms", boost::json::array()}};
  }
  bool Await(const std::function<bool()>& condition) {
    for (int i = 0; i < 240 && world_.failures().empty(); ++i) {
      if (condition()) return true;
      world_.RunFor(500 * kMillis);
    }
    return false;
  }

  void Form() {
    for (int i = 0; i < 3; ++i) AddNode();
    std::string problem;
    Expect(cluster_.WaitSettled(60 * kSeconds, &problem), "the cluster does not form");
    for (std::uint64_t i = 0; i < kBusyKeys * cluster_.options().shards; ++i) {
      cluster_.Put(1, NextKey(), std::string(kBusyValueBytes, 'v'));
    }
    Admin("PATCH", "settings",
          {{"rebalance", "off"},
           {"dead_node_delay_s", kind_ == BusyMoveKind::kRepair ? 4 : 300},
           {"move_rate_bytes_per_s", OutgrowsDisk(kind_) ? 1'500 : 8'000}});
    AddNode();
    world_.RunFor(2 * kSeconds);
  }
  void AddNode() {
    cluster_.Add();
    Expect(cluster_.WaitReady(10 * kSeconds), "a node does not start");
  }

  std::string NextKey() {
    return "k" + std::to_string(puts_++ % (kBusyKeys * cluster_.options().shards));
  }
  void KeepWriting() {
    if (!writing_) return;
    Operation put{.kind = OperationKind::kPut, .key = NextKey()};
    put.value = std::to_string(puts_) + std::string(kBusyValueBytes, 'v');
    cluster_.Start(1, std::move(put), [this](const OperationResult& result) {
      Expect(result.code == Errc::kOk, "a put fails: " + result.detail);
      world_.After(40 * kMillis, [this] { KeepWriting(); });
    });
  }

  // Only a snapshot takes a replica past slots that it has not handed to its state machine.
  void CountSnapshots(ReplicaKey key, const consensus::Replica& replica,
                      const consensus::Output& output) {
    Slot& seen = chosen_.try_emplace(key, replica.chosen()).first->second;
    if (replica.chosen().value > seen.value + output.chosen.size()) {
      Expect(copied_.insert(key).second, "replica " + ToString(key) + " needs a second copy");
    }
    seen = replica.chosen();
  }

  void StartMove() {
    switch (kind_) {
      case BusyMoveKind::kRepair:
        return cluster_.node(3).Retire();
      case BusyMoveKind::kDiskMove: {
        const auto disk = Admin("GET", "shards").at_pointer("/shards/0/replicas/0");
        Admin("POST", "moves",
              {{"shard", 0},
               {"from", disk.at("node")},
               {"to", disk.at("node")},
               {"to_disk", disk.at("disk") == 0 ? 1 : 0}});
        return;
      }
      case BusyMoveKind::kSplit:
        Admin("POST", "shards/0:split");
        return;
      case BusyMoveKind::kHopelessBalance:
        Admin("PATCH", "settings", {{"rebalance", "on"}});
        return;
      default:
        Admin("POST", "nodes/3:drain");
    }
  }

  void ChangeLeader() {
    const MachineId before = cluster_.LeaderOf(ShardId{0}).value_or(1);
    const MachineId next = before == 1 ? 2 : 1;
    Admin("POST", "shards/0:transfer-leader", {{"to", next}});
    Expect(Await([&] { return cluster_.LeaderOf(ShardId{0}) == next; }), "the leader stays");
  }

  // The first move of a shard other than the placement group that is newer than `after`.
  boost::json::object FindMove(std::int64_t after) {
    boost::json::object first;
    const boost::json::value moves = Admin("GET", "moves");
    for (const boost::json::value& move : moves.at("moves").as_array()) {
      const std::int64_t id = move.at("id").as_int64();
      last_move_ = std::max(last_move_, id);
      if (id <= after || move.at("shard").is_string()) continue;
      if (first.empty() || id < first["id"].as_int64()) first = move.as_object();
    }
    return first;
  }

  void ExpectMoveEnds() {
    FindMove(0);
    const std::int64_t earlier = last_move_;
    StartMove();
    boost::json::object move;
    bool throttled = false;
    bool alarmed = false;
    int polls_of_copy = 0;
    Await([&] {
      move = FindMove(earlier);
      const bool midway = move["stage"] == "snapshot" && ++polls_of_copy == 5;
      if (midway && kind_ == BusyMoveKind::kLeaderChange) ChangeLeader();
      if (!move["write_limit_bytes_per_s"].is_null()) {
        throttled = true;
        const std::string alarms = serialize(Admin("GET", "cluster").at("alarms"));
        alarmed = alarmed || alarms.find("writes are limited to") != std::string::npos;
      }
      return move["stage"] == "done" || move["stage"] == "rolled_back";
    });
    const bool gives_up = kind_ == BusyMoveKind::kHopelessBalance;
    const bool says_why = serialize(move["error"]).find("is written at") != std::string::npos;
    Expect(move["stage"] == (gives_up ? "rolled_back" : "done") && says_why == gives_up,
           "the move is " + serialize(move));
    Expect(copied_.empty() == gives_up, "the number of copies is wrong");
    Expect(throttled == (kind_ == BusyMoveKind::kThrottledDrain),
           throttled ? "the writers were slowed" : "the writers were not slowed");
    Expect(alarmed == throttled, "no alarm names the slowed writers");
    if (gives_up) Admin("PATCH", "settings", {{"move_rate_bytes_per_s", 1'000'000}});
    std::string problem;
    Expect(cluster_.WaitSettled(60 * kSeconds, &problem), "the cluster does not come to rest");
  }

  // The rate limit does not apply to a voter, so a pause makes its copy long.
  void ExpectNodeCatchesUp() {
    cluster_.node(3).Crash();
    world_.RunFor(4 * kSeconds);
    bool copying = false;
    cluster_.network().on_send = [&copying](MachineId /*to*/, Frame& frame) {
      if (frame.kind != FrameKind::kRequest || !frame.bulk) return;
      const RpcRequest request = Decode<RpcRequest>(frame.bytes).value();
      copying = copying || (request.method == Method::kSnapshotRead && request.shard == ShardId{0});
    };
    cluster_.node(3).Boot();
    Expect(world_.RunUntil([&] { return copying; }, 10 * kSeconds), "no copy begins");
    cluster_.network().on_send = nullptr;
    cluster_.node(3).Pause(5 * kSeconds);
    world_.RunFor(5 * kSeconds);
    const auto caught_up = [&] {
      const auto ahead = cluster_.Status(1, ShardId{0});
      const auto returned = cluster_.Status(3, ShardId{0});
      return ahead && returned && returned->applied >= ahead->applied;
    };
    Expect(Await(caught_up) && copied_.size() == 1, "the node does not catch up with one copy");
  }

  const BusyMoveKind kind_;
  bool writing_ = true;
  std::uint64_t puts_ = 0;
  std::int64_t last_move_ = 0;
  std::map<ReplicaKey, Slot> chosen_;
  std::set<ReplicaKey> copied_;
  World world_;
  Cluster cluster_;
};

}  // namespace

std::string CheckBusyMove(std::uint64_t seed, BusyMoveKind kind) {
  constexpr std::array<const char*, kBusyMoveKinds> kNames = {
      "drain",          "repair",        "disk move",       "split",
      "returning node", "leader change", "throttled drain", "hopeless balancing"};
  const std::string problem = BusyMove(seed, kind).Check();
  if (problem.empty()) return {};
  return std::string("a busy move (") + kNames.at(static_cast<std::size_t>(kind)) + "): " + problem;
}

}  // namespace decree::sim
