#include "server/node/admin/admin_snapshots.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "kv/base/check.h"
#include "kv/json/admin_store.h"
#include "server/node/admin/admin_impl.h"
#include "server/node/read_snapshot/read_snapshot_steps.h"

namespace decree::node {
namespace {

struct SnapshotQuery {
  bool releases = false;
  std::optional<ShardId> shard;
  std::optional<std::uint64_t> viewer;
};

// An ignored filter would make a DELETE release more than its sender meant to.
Result<SnapshotQuery> ParseSnapshotQuery(const AdminRequest& request, const AdminTarget& target,
                                         const ShardMap& map) {
  SnapshotQuery query{.releases = request.method == "DELETE"};
  if (query.releases && !request.body.empty() && request.body != "{}") {
    return Error(Errc::kInvalidArgument, "this request has no body; it releases all snapshots");
  }
  for (const auto& [name, value] : target.query) {
    const std::optional<std::uint64_t> number = ParseNumber(value);
    if (name == kSnapshotViewer) {
      query.viewer = number.value_or(0);
    } else if (name != "shard" || query.releases) {
      return Error(Errc::kInvalidArgument, "unknown parameter '" + name + "'");
    } else if (!number) {
      return Error(Errc::kInvalidArgument, "'" + value + "' is not a shard number");
    } else if (*number >= kMaxShards || !map.Find({static_cast<std::uint32_t>(*number)})) {
      return Error(Errc::kNotFound, "shard " + value + " does not exist");
    } else {
      query.shard = ShardId{static_cast<std::uint32_t>(*number)};
    }
  }
  return query;
}

// One request: a round of calls that lists, and for a DELETE one that releases.
class SnapshotSurvey : public std::enable_shared_from_this<SnapshotSurvey> {
 public:
  SnapshotSurvey(const SnapshotQuery& query, std::uint64_t timeout_ms, NodeCaller call,
                 std::function<void(AdminResponse)> done)
      : query_(query),
        // A quarter of the time is left for the answer.
        round_ms_(std::max<std::uint64_t>(timeout_ms / 8 * (query.releases ? 3 : 6), 1)),
        call_(std::move(call)),
        done_(std::move(done)) {}

  void Start(const std::vector<NodeAddress>& nodes) {
    ReadSnapshotStep step{.kind = ReadSnapshotStep::Kind::kList};
    if (query_.shard) step.shards.push_back({*query_.shard});
    pending_ = nodes.size() + 1;
    for (const NodeAddress& address : nodes) {
      call_(address.node, MakeCall<Method::kReadSnapshotStep>({}, round_ms_, step),
            [self = shared_from_this(), node = address.node](const RpcResponse& response) {
              self->AddParts(node, response);
              self->OnListed();
            });
    }
    OnListed();
  }

 private:
  struct Snapshot {
    HeldSnapshot whole;  // the sum of its parts
    std::set<NodeId> nodes;
  };

  void AddParts(NodeId node, const RpcResponse& response) {
    auto parts = Decode<std::vector<HeldSnapshot>>(response.body);
    if (response.code != Errc::kOk || !parts) {
      unanswered_[node] = "did not answer";
      return;
    }
    for (const HeldSnapshot& part : *parts) {
      const auto [found, is_new] = snapshots_.try_emplace(part.lease.number, Snapshot{part, {}});
      found->second.nodes.insert(node);
      if (is_new) continue;
      HeldSnapshot& whole = found->second.whole;
      whole.age_ms = std::max(whole.age_ms, part.age_ms);
      whole.memory_bytes += part.memory_bytes;
      whole.keeps_old_data = whole.keeps_old_data || part.keeps_old_data;
      if (whole.lease.id.empty()) whole.lease.id = part.lease.id;
      if (whole.owner_name.empty()) whole.owner_name = part.owner_name;
    }
  }

  void OnListed() {
    DECREE_CHECK(pending_ > 0);
    if (--pending_ > 0) return;
    for (auto& [number, snapshot] : snapshots_) {
      for (const NodeId holder : snapshot.whole.lease.holders) {
        if (unanswered_.contains(holder)) snapshot.nodes.insert(holder);
      }
    }
    query_.releases ? ReleaseAll() : Answer(List());
  }

  // A node that did not list its snapshots may still release those that others know of.
  void ReleaseAll() {
    pending_ = 1;
    for (const auto& [number, snapshot] : snapshots_) {
      const ReleaseReadSnapshot release{number, snapshot.whole.lease.prefix};
      for (const NodeId node : snapshot.nodes) {
        ++pending_;
        call_(node, MakeCall<Method::kReleaseReadSnapshot>({}, round_ms_, release),
              [self = shared_from_this(), node](const RpcResponse& response) {
                if (response.code != Errc::kOk) self->unanswered_[node] = "did not answer";
                self->OnReleased();
              });
      }
    }
    OnReleased();
  }

  void OnReleased() {
    DECREE_CHECK(pending_ > 0);
    if (--pending_ == 0) Answer(admin::ReleasedSnapshots{snapshots_.size()});
  }

  bool Reveals(const Snapshot& snapshot) const {
    return !query_.viewer || (*query_.viewer != 0 && *query_.viewer == snapshot.whole.lease.owner);
  }

  admin::Snapshot Describe(const Snapshot& snapshot) const {
    const HeldSnapshot& whole = snapshot.whole;
    admin::Snapshot shown{.prefix = whole.lease.prefix,
                          .age_s = static_cast<double>(whole.age_ms) / 1000,
                          .ttl_s = static_cast<double>(whole.lease.ttl_ms) / 1000,
                          .memory_bytes = whole.memory_bytes,
                          .keeps_old_data = whole.keeps_old_data};
    if (Reveals(snapshot) && !whole.lease.id.empty()) shown.id = whole.lease.id;
    if (Reveals(snapshot) && whole.lease.owner != 0) {
      shown.owner = whole.owner_name.empty() ? "(unknown token)" : whole.owner_name;
    }
    for (const NodeId node : snapshot.nodes) shown.nodes.push_back(node.value);
    return shown;
  }

  admin::Snapshots List() const {
    std::vector<const Snapshot*> oldest_first;
    oldest_first.reserve(snapshots_.size());
    for (const auto& [number, snapshot] : snapshots_) oldest_first.push_back(&snapshot);
    std::ranges::sort(oldest_first, std::greater(), [](const Snapshot* snapshot) {
      return std::pair(snapshot->whole.age_ms, snapshot->whole.lease.number);
    });
    admin::Snapshots answer;
    for (const Snapshot* snapshot : oldest_first) {
      answer.snapshots.push_back(Describe(*snapshot));
      if (!Reveals(*snapshot)) answer.note = "to see all IDs and owners, use the role admin";
    }
    return answer;
  }

  template <class Resource>
  void Answer(Resource answer) const {
    for (const auto& [node, why] : unanswered_) {
      answer.unanswered.push_back({node.value, "node " + ToString(node) + " " + why});
    }
    done_(AdminOk(ToJson(answer)));
  }

  const SnapshotQuery query_;
  const std::uint64_t round_ms_;
  const NodeCaller call_;
  const std::function<void(AdminResponse)> done_;
  std::size_t pending_ = 0;  // calls of this round, plus one until all are sent
  std::map<std::uint64_t, Snapshot> snapshots_;
  std::map<NodeId, std::string> unanswered_;
};

}  // namespace

void AnswerAboutSnapshots(const AdminRequest& request, const AdminTarget& target,
                          const ShardMap& map, NodeCaller call,
                          std::function<void(AdminResponse)> done) {
  if (request.method != "GET" && request.method != "DELETE") {
    AdminResponse refused = AdminProblem({405, "Method not allowed", "method_not_allowed"},
                                         "allowed methods: GET, DELETE");
    refused.allow = "GET, DELETE";
    return done(std::move(refused));
  }
  const Result<SnapshotQuery> query = ParseSnapshotQuery(request, target, map);
  if (!query) return done(AdminProblem(query.error().code(), query.error().detail()));
  std::make_shared<SnapshotSurvey>(*query, request.timeout_ms, std::move(call), std::move(done))
      ->Start(map.nodes);
}

}  // namespace decree::node
