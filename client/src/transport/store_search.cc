#include "client/src/transport/store_search.h"

#include <algorithm>
#include <utility>

#include "kv/api/shard_map.h"
#include "kv/api/store_query.h"
#include "kv/base/check.h"

namespace decree::client {
namespace {

constexpr Duration kPauseBetweenRounds = 200ms;
constexpr std::uint64_t kStoreQueryTimeoutMs = 1000;

Relation RelationOf(const StoreIdentity& other, const StoreIdentity& own) {
  if (!other.status.admits_clients()) return Relation::kUndecided;
  if (other.store() != own.store()) return Relation::kOtherStore;
  return other.status.generation > own.status.generation ? Relation::kLater : Relation::kNotLater;
}

}  // namespace

void StoreSearch::Ask(const std::vector<const Link*>& foreign, const StoreIdentity& own) {
  DECREE_CHECK(!foreign.empty());
  if (unanswered_ != 0) return;
  own_ = own;
  unanswered_ = foreign.size();
  for (const Link* link : foreign) {
    loop_.RunAt(std::max(next_round_, loop_.Now()),
                scope_.Guard([this, address = link->address(), cluster = link->cluster()] {
                  Send(address, cluster);
                }));
  }
}

StoreSearch::Finding StoreSearch::Find(const Link& link) const {
  const auto found = findings_.find(link.address());
  const bool holds = found != findings_.end() && found->second.identity.cluster == link.cluster();
  return holds ? found->second : Finding();
}

void StoreSearch::Close() {
  scope_.Cancel();
  for (const auto& link : std::exchange(links_, {})) link->Close();
}

void StoreSearch::Send(const std::string& address, ClusterId cluster) {
  const auto shared = std::make_shared<LinkShared>(LinkShared{
      .keys = shared_->keys, .cluster = cluster, .has_map = true, .resolver = shared_->resolver});
  shared->keys.token.clear();
  shared->keys.token_file.clear();
  links_.push_back(std::make_shared<Link>(loop_, shared, address));
  links_.back()->Call({Method::kGetMap, {}, kStoreQueryTimeoutMs, std::string(kOnlyStore)},
                      scope_.Guard([this, address, cluster](const RpcResponse& response) {
                        OnAnswer(address, cluster, response);
                      }));
}

void StoreSearch::OnAnswer(const std::string& address, ClusterId cluster,
                           const RpcResponse& response) {
  Finding& finding = findings_[address];
  if (finding.identity.cluster != cluster) finding = {};
  finding.identity.cluster = cluster;
  if (response.code == Errc::kOk || response.code == Errc::kUnauthorized) {
    // Only a node of release 0.7.0 refuses, and its store is named after its cluster.
    const Result<ShardMap> map = Decode<ShardMap>(response.body);
    finding.identity.status = map ? map->store : StoreStatus();
    finding.relation = RelationOf(finding.identity, own_);
  } else if (finding.relation == Relation::kLater) {
    finding.relation = Relation::kUndecided;  // a cluster that is down is not followed
  }
  // Posted, because the link that answers is then closed.
  loop_.Post(scope_.Guard([this] {
    if (--unanswered_ == 0) EndRound();
  }));
}

void StoreSearch::EndRound() {
  Close();
  next_round_ = loop_.Now() + kPauseBetweenRounds;
  on_round_ended_();
}

}  // namespace decree::client
