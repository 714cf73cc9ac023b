// The routes under /v1/admin/compact.
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "kv/json/admin_store.h"
#include "server/node/admin/admin_impl.h"

namespace decree::node {
namespace {

namespace json = boost::json;

constexpr std::size_t kRememberedCompactions = 8;

// Replicas of one node that have the same problem share an entry.
std::vector<admin::CompactionProblem> ProblemsOf(const ClusterCompaction& compaction) {
  using enum ReplicaCompaction::State;
  std::map<std::tuple<NodeId, bool, std::string>, std::vector<ShardId>> shards_by_problem;
  for (const ReplicaCompaction& replica : compaction.replicas()) {
    if (replica.state != kSkipped && replica.state != kFailed) continue;
    shards_by_problem[{replica.place.node, replica.state == kFailed, replica.problem}].push_back(
        replica.shard);
  }
  std::vector<admin::CompactionProblem> problems;
  for (auto& [problem, shards] : shards_by_problem) {
    const auto& [node, failed, detail] = problem;
    problems.push_back({node.value, failed ? "failed" : "skipped", std::move(shards), detail});
  }
  return problems;
}

json::value CompactionJson(const ClusterCompaction& compaction) {
  using enum ReplicaCompaction::State;
  const std::vector<ReplicaCompaction>& replicas = compaction.replicas();
  const auto count = [&replicas](ReplicaCompaction::State state) {
    return static_cast<std::uint64_t>(
        std::ranges::count(replicas, state, &ReplicaCompaction::state));
  };
  std::uint64_t bytes_before = 0;
  std::uint64_t bytes_after = 0;
  for (const ReplicaCompaction& replica : replicas) {
    bytes_before += replica.bytes_before;
    bytes_after += replica.bytes_after;
  }
  return ToJson(admin::Compaction{.id = compaction.id(),
                                  .state = compaction.running() ? "running" : "finished",
                                  .shards = compaction.shards(),
                                  .replicas_total = replicas.size() - count(kMoved),
                                  .replicas_done = count(kDone),
                                  .replicas_skipped = count(kSkipped),
                                  .replicas_failed = count(kFailed),
                                  .bytes_before = bytes_before,
                                  .bytes_after = bytes_after,
                                  .problems = ProblemsOf(compaction)});
}

// The shard as the query or the body names it; none for all shards.
Result<std::optional<std::string>> ShardToCompact(const AdminCall& call) {
  const Result<json::object> fields = call.Json();
  if (!fields) return fields.error();
  std::optional<std::string> shard;
  const auto in_query = call.target.query.find("shard");
  if (in_query != call.target.query.end()) shard = in_query->second;
  const json::value* in_body = fields->if_contains("shard");
  if (in_body == nullptr) return shard;
  if (shard) {
    return Error(Errc::kInvalidArgument, "'shard' is in both the query and the body; give it once");
  }
  shard = in_body->is_string() ? std::string(in_body->get_string()) : JsonExcerpt(*in_body);
  return shard;
}

}  // namespace

void AdminService::Impl::PostCompaction(AdminCall&& call) {
  const auto name = ShardToCompact(call);
  if (!name) return call.Fail(name.error());
  std::vector<ShardId> shards;
  if (*name) {
    AdminTarget target;
    target.item = **name;
    const Result<ShardId> shard = FindShard(target);
    if (!shard) return call.Fail(shard.error());
    shards.push_back(*shard);
  } else {
    for (const rebalance::ShardRecord& shard : port.state()->shards()) shards.push_back(shard.id);
  }
  ClusterCompaction& compaction = RunningCompaction();
  for (const ShardId shard : shards) compaction.Include(shard);
  AdminResponse response = AdminOk(CompactionJson(compaction), 202);
  response.location = "/v1/admin/compact/" + std::to_string(compaction.id());
  call.done(std::move(response));
}

// The ID is the start time, so that the next placement leader does not use it again.
ClusterCompaction& AdminService::Impl::RunningCompaction() {
  if (!compactions.empty() && compactions.back()->running()) return *compactions.back();
  const std::uint64_t previous = compactions.empty() ? 0 : compactions.back()->id();
  if (compactions.size() == kRememberedCompactions) compactions.pop_front();
  return *compactions.emplace_back(std::make_shared<ClusterCompaction>(
      port, std::max<std::uint64_t>(previous + 1, port.Time()),
      [this] { return leader.running() && port.state() != nullptr; },
      [this](const ReplicaPlace& place) { return WhyGone(port, leader, place); }));
}

void AdminService::Impl::GetCompaction(AdminCall&& call) {
  const std::string& item = call.target.item;  // empty: the latest one
  const std::optional<std::uint64_t> id = ParseNumber(item);
  if (!item.empty() && !id) {
    return call.Fail({Errc::kInvalidArgument, "'" + item + "' is not a compaction ID"});
  }
  const auto found = std::find_if(compactions.rbegin(), compactions.rend(),
                                  [&id](const auto& each) { return !id || each->id() == *id; });
  if (found != compactions.rend() && !(*found)->abandoned()) {
    return call.done(AdminOk(CompactionJson(**found)));
  }
  call.Fail(
      {Errc::kNotFound, (id ? "compaction " + item + " is unknown" : "no compaction is known") +
                            "; progress is lost when the placement leader changes. Start "
                            "one with POST /v1/admin/compact"});
}

}  // namespace decree::node
