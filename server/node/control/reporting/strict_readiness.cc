#include "server/node/control/reporting/strict_readiness.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "kv/base/check.h"
#include "kv/json/admin_cluster.h"
#include "rebalance/move/move_members.h"

namespace decree::node {
namespace {

constexpr std::uint64_t kReadinessCallTimeoutMs = 800;
// A healthy follower hears of a chosen slot and applies it well within this time.
constexpr Duration kReadinessCatchUpTime = 400ms;
constexpr Duration kReadinessPollInterval = 50ms;
// The route needs no credentials, so rounds are spaced in proportion to their cost.
constexpr Duration kReadinessPausePerCall = std::chrono::microseconds(100);

// What the placement leader says.
struct ClusterDemands {
  std::size_t voters = 1;  // the largest odd number that exceeds neither `replicas` nor the nodes
  std::size_t placement_voters = rebalance::kPlacementCopies;  // at most
  std::optional<std::string> unusable_voter;                   // in one of this node's groups
};

std::optional<ClusterDemands> ParseDemands(const RpcResponse& response, NodeId self,
                                           ReadinessScope scope) {
  const Result<AdminResponse> admin = DecodeResponse<Method::kAdmin>(response);
  if (response.code != Errc::kOk || !admin || admin->status != 200) return std::nullopt;
  const auto cluster = ParseJson<admin::Cluster>(admin->body);
  if (!cluster) return std::nullopt;
  // A node that has died without replicas must not keep a new one waiting.
  const std::size_t nodes =
      scope == ReadinessScope::kNewNode ? cluster->nodes_up : cluster->nodes_total;
  ClusterDemands demands{
      rebalance::VotesOf(std::clamp<std::size_t>(nodes, 1, std::max(1U, cluster->replicas))),
      cluster->placement_replicas};
  const auto degraded = cluster->nodes_degraded.find(ToString(self));
  if (degraded != cluster->nodes_degraded.end()) demands.unusable_voter = degraded->second;
  return demands;
}

std::string ReadinessSubject(ShardId shard) {
  return shard == kPlacementShard ? "the placement group" : "shard " + ToString(shard);
}

}  // namespace

// Asks each voter for its position, and then waits until all have applied the highest slot that was
// chosen at that time. A fixed target lets a busy shard pass.
class StrictReadiness::Round : public std::enable_shared_from_this<Round> {
 public:
  explicit Round(StrictReadiness& owner) : owner_(&owner), node_(owner.node_) {}

  void Start() {
    if (!node_->serving || node_->stopping) return Fail("this node is starting or stopping");
    const AdminRequest cluster{"GET", "/v1/admin/cluster", {}};
    ++calls_;
    owner_->link_.Call(
        MakeCall<Method::kAdmin>(kPlacementShard, kReadinessCallTimeoutMs, cluster),
        Repeat::kUnanswered,
        [self = shared_from_this()](const RpcResponse& response) { self->OnCluster(response); });
  }

 private:
  struct Shard {
    std::map<NodeId, Slot> applied;  // by the replicas that must be up to date
    std::set<NodeId> optional;       // of those, the ones that are only asked for the target
    std::size_t spare_voters = 0;    // so many of these may fail to answer
    Slot target;
    bool has_leader = false;
  };

  void OnCluster(const RpcResponse& response) {
    const auto demands = ParseDemands(response, node_->node(), owner_->scope_);
    if (!demands) return Fail("no response from the placement group leader");
    const std::shared_ptr<const ShardMap> map = owner_->maps_.map();
    AddShard(*map, kPlacementShard, std::min(demands->voters, demands->placement_voters));
    for (const ShardId id : map->Ids()) AddShard(*map, id, demands->voters);
    if (owner_->scope_ == ReadinessScope::kAllVoters) unusable_voter_ = demands->unusable_voter;
    if (!ended_) AskReplicas();
  }

  // A node that lost its data comes back under a new ID, and has to take over the shards of its
  // predecessor at the same address. Any node may be needed by a shard with too few voters.
  void AddShard(const ShardMap& map, ShardId id, std::size_t wanted_voters) {
    Shard shard;
    std::size_t voters = 0;
    bool ours = owner_->scope_ == ReadinessScope::kNewNode;
    const bool all_voters = owner_->scope_ != ReadinessScope::kThisNode;
    for (const ReplicaPlace& place : map.Find(id)->replicas) {
      const NodeAddress* address = map.Address(place.node);
      const bool here = place.node == node_->node();
      const bool own = here || (address != nullptr && address->rpc == node_->config.advertise_rpc);
      ours = ours || own;
      voters += place.voter ? 1 : 0;
      if (place.voter || here) shard.applied.emplace(place.node, Slot{});
      if (!own && !all_voters) shard.optional.insert(place.node);
    }
    shard.spare_voters = (voters - 1) / 2;
    if (all_voters && voters < wanted_voters) {
      return Fail(ReadinessSubject(id) + " has " + std::to_string(voters) + " of " +
                  std::to_string(wanted_voters) + " voters");
    }
    if (ours) shards_.emplace(id, std::move(shard));
  }

  // Naming no replica lets an idle shard stay asleep.
  void AskReplicas() {
    DECREE_CHECK(unanswered_ == 0);
    for (const auto& [id, shard] : shards_) {
      for (const auto& [node, applied] : shard.applied) {
        if (catch_up_by_ && (applied >= shard.target || shard.optional.contains(node))) continue;
        ++calls_;
        ++unanswered_;
        node_->control_worker().Call(
            node, Channel::kControl,
            MakeCall<Method::kReplicaStatus>(id, kReadinessCallTimeoutMs,
                                             StatusRequest{{id, ReplicaId{}}}),
            [self = shared_from_this(), id = id, node = node](const RpcResponse& response) {
              self->OnStatus(id, node, response);
            });
      }
    }
    if (unanswered_ == 0) End({});
  }

  void OnStatus(ShardId id, NodeId node, const RpcResponse& response) {
    if (ended_) return;
    const auto status = DecodeResponse<Method::kReplicaStatus>(response);
    Shard& shard = shards_.at(id);
    if (response.code == Errc::kOk && status && status->exists) {
      shard.applied.at(node) = status->applied;
      shard.has_leader = shard.has_leader || status->leader;
      if (!catch_up_by_) shard.target = std::max(shard.target, status->chosen);
    } else if (shard.optional.contains(node) && shard.spare_voters > 0) {
      --shard.spare_voters;
    } else {
      return Fail("the replica of " + ReadinessSubject(id) + " on node " + ToString(node) +
                  " is unavailable");
    }
    if (--unanswered_ == 0) Evaluate();
  }

  void Evaluate() {
    Executor& executor = node_->control_executor();
    if (!catch_up_by_) catch_up_by_ = executor.Now() + kReadinessCatchUpTime;
    for (const auto& [id, shard] : shards_) {
      if (!shard.has_leader) return Fail(ReadinessSubject(id) + " has no leader");
    }
    const std::optional<std::string> lag = FindLag();
    if (!lag) return unusable_voter_ ? Fail(*unusable_voter_) : End({});
    if (executor.Now() >= *catch_up_by_) return Fail(*lag);
    node_->RunAfter(kReadinessPollInterval, [self = shared_from_this()] { self->AskReplicas(); });
  }

  std::optional<std::string> FindLag() const {
    for (const auto& [id, shard] : shards_) {
      for (const auto& [node, applied] : shard.applied) {
        if (applied >= shard.target || shard.optional.contains(node)) continue;
        return "node " + ToString(node) + " has not caught up with " + ReadinessSubject(id);
      }
    }
    return std::nullopt;
  }

  void Fail(std::string reason) { End(Error(Errc::kUnavailable, std::move(reason))); }
  void End(const Status& status) {
    if (!std::exchange(ended_, true)) owner_->OnRoundEnded(status, calls_);
  }

  StrictReadiness* owner_;
  ControlContext* node_;
  std::map<ShardId, Shard> shards_;
  std::optional<Instant> catch_up_by_;         // set once the targets are fixed
  std::optional<std::string> unusable_voter_;  // such as one on a full disk, which answers well
  std::size_t calls_ = 0;
  std::size_t unanswered_ = 0;
  bool ended_ = false;
};

void StrictReadiness::Check(Done done) {
  waiting_.push_back(std::move(done));
  ScheduleRound();
}

void StrictReadiness::ScheduleRound() {
  if (waiting_.empty() || std::exchange(busy_, true)) return;
  Executor& executor = node_->control_executor();
  executor.RunAt(std::max(next_round_, executor.Now()), [this] {
    served_ = std::exchange(waiting_, {});
    std::make_shared<Round>(*this)->Start();
  });
}

void StrictReadiness::OnRoundEnded(const Status& status, std::size_t calls) {
  DECREE_CHECK(busy_);
  busy_ = false;
  next_round_ =
      node_->control_executor().Now() + kReadinessPausePerCall * static_cast<std::int64_t>(calls);
  for (const Done& done : std::exchange(served_, {})) done(status);
  ScheduleRound();
}

}  // namespace decree::node
