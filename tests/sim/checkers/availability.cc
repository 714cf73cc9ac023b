#include "tests/sim/checkers/availability.h"

#include <algorithm>
#include <set>

#include "kv/json/admin_cluster.h"
#include "rebalance/monitor/quorum.h"
#include "tests/sim/env/cluster.h"

namespace decree::sim {
namespace {

class AvailabilityCheck {
 public:
  explicit AvailabilityCheck(std::uint64_t seed)
      : world_(seed), cluster_(world_, {.shards = seed / 8 % 4 == 0 ? 1U : 8U}) {}

  AvailabilityRun Run() {
    if (Form()) {
      CrashSome();
      Compare();
      CompareAfterRestart();
    }
    if (!world_.failures().empty()) run_.problem = "availability: " + world_.failures().front();
    return run_;
  }

 private:
  // Shards sleep after some idle seconds, and their leaders then notice no crash.
  bool Form() {
    std::string problem = "a node does not start";
    bool formed = true;
    for (const auto nodes = world_.random().Between(4, 6); formed && cluster_.size() < nodes;) {
      cluster_.Add();
      formed = cluster_.WaitReady(10 * kSeconds);
    }
    world_.RunFor(15 * kSeconds);
    cluster_.Admin(1, "PATCH", "/v1/admin/settings", R"({"rebalance":"off"})");
    if (!formed || !cluster_.WaitSettled(60 * kSeconds, &problem)) world_.Fail(problem);
    if (world_.random().Chance(0.7)) world_.RunFor(20 * kSeconds);
    return world_.failures().empty();
  }

  void CrashSome() {
    std::vector<MachineId> running = cluster_.Members();
    for (auto left = world_.random().Between(1, 3); left > 0; --left) {
      const MachineId victim = running.at(world_.random().Below(running.size()));
      std::erase(running, victim);
      crashed_.insert(cluster_.node(victim).core().id());
      cluster_.node(victim).Crash();
    }
    asked_ = running.at(world_.random().Below(running.size()));
    world_.RunFor(20 * kSeconds);
  }

  AdminResponse Ask(const std::string& resource) {
    return cluster_.Admin(asked_, "GET", "/v1/admin/" + resource).value_or(AdminResponse{504});
  }

  // The reports are taken first, because a write would wake its shard.
  void Compare() {
    const AdminResponse summary = Ask("cluster");
    const AdminResponse listed = Ask("shards");
    std::vector<ShardId> stopped;
    for (const ShardAtDepth shard : cluster_.ranges().All()) {
      if (cluster_.Put(asked_, cluster_.KeyOf(shard.id), "v", 5s).code != Errc::kOk)
        stopped.push_back(shard.id);
    }
    run_.unavailable_shards = static_cast<std::uint32_t>(stopped.size());
    run_.lost_placement = 2 * CrashedVoters({kPlacementShard}).size() >
                          cluster_.atlas().Begun(kPlacementShard)->voters.size();
    if (run_.lost_placement) {
      stopped.push_back(kPlacementShard);
      return ExpectNamed(stopped, ParseJson<admin::Problem>(summary.body).value().detail);
    }
    if (summary.status != 200 || listed.status != 200) return world_.Fail(summary.body);
    CompareReports(ParseJson<admin::Cluster>(summary.body).value(),
                   ParseJson<admin::Shards>(listed.body).value(), stopped);
  }

  void CompareReports(const admin::Cluster& summary, const admin::Shards& listed,
                      const std::vector<ShardId>& stopped) {
    for (const admin::Shard& shard : listed.shards) {
      const bool writes = !std::ranges::contains(stopped, shard.id);
      if (shard.available == writes && shard.leader.has_value() == writes) continue;
      world_.Fail("shard " + ToString(shard.id) + (writes ? " takes" : " takes no") +
                  " write, but is not listed so");
    }
    if (summary.shards_unavailable != stopped.size() || summary.shards_leaderless != stopped.size())
      world_.Fail("the summary does not count " + std::to_string(stopped.size()) + " shards");
    const bool alarmed = !summary.alarms.empty() && summary.alarms[0].kind == "shards_unavailable";
    if (alarmed == stopped.empty()) return world_.Fail("the first alarm is wrong");
    if (alarmed) ExpectNamed(stopped, summary.alarms[0].reason);
  }

  std::set<NodeId> CrashedVoters(const std::vector<ShardId>& groups) {
    std::set<NodeId> nodes;
    for (const ShardId group : groups) {
      for (const consensus::Member& voter : cluster_.atlas().Begun(group)->voters) {
        if (crashed_.contains(voter.node)) nodes.insert(voter.node);
      }
    }
    return nodes;
  }

  void ExpectNamed(const std::vector<ShardId>& groups, const std::string& text) {
    const std::set<NodeId> needed = CrashedVoters(groups);
    if (needed.empty() || !text.contains(rebalance::NameGroups(groups)) ||
        !text.ends_with("bring back " + rebalance::NameNodes(needed)))
      world_.Fail(rebalance::NameGroups(groups) + " stopped, but the report is: " + text);
  }

  void CompareAfterRestart() {
    cluster_.BootAll();
    crashed_.clear();
    const AvailabilityRun during_outage = run_;
    world_.RunFor(15 * kSeconds);
    Compare();
    run_ = during_outage;
  }

  World world_;
  Cluster cluster_;
  std::set<NodeId> crashed_;
  MachineId asked_ = 1;
  AvailabilityRun run_;
};

}  // namespace

AvailabilityRun CheckReportedAvailability(std::uint64_t seed) {
  return AvailabilityCheck(seed).Run();
}

}  // namespace decree::sim
