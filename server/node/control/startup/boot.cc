#include "server/node/control/startup/boot.h"

#include <algorithm>
#include <utility>

#include "kv/base/histogram.h"
#include "kv/base/mark.h"
#include "rebalance/placement/display_text.h"
#include "rebalance/placement/founding.h"
#include "server/node/control/startup/metadata_check.h"

namespace decree::node {
namespace {

constexpr Duration kJoinPause = 200ms;

consensus::Config Genesis(const ShardEntry& shard) {
  consensus::Config genesis;
  genesis.epoch = shard.epoch;
  genesis.start = Slot{1};
  for (const ReplicaPlace& place : shard.replicas) {
    genesis.voters.push_back({place.replica, place.node});
  }
  return genesis;
}

// Creates the voters that the founding assigns to this disk, which has no identity yet. They cannot
// have voted: no replica opens on such a disk, and emptying a disk changes its incarnation.
Status SaveFirstShells(Catalog& catalog, const rebalance::Founding& founding, NodeId node) {
  const rebalance::FoundingDisk here =
      FindFoundingDisk(founding, {catalog.disk().incarnation(), catalog.disk().path()});
  if (here.node != node) return {};
  const Result<ShardMap> map = FirstMap(founding);
  if (!map) return map.error();
  std::vector<ReplicaShell> shells;
  const auto add = [&](ShardId id) {
    const ShardEntry& shard = *map->Find(id);
    for (const ReplicaPlace& place : shard.replicas) {
      if (place.disk == here.disk) shells.push_back({{id, place.replica}, Genesis(shard), {}});
    }
  };
  add(kPlacementShard);
  for (const ShardId id : map->Ids()) add(id);
  return catalog.SaveShells(shells);
}

// Founders need each other's addresses before the placement group can choose its first decree.
std::optional<ShardMap> ProvisionalMap(const Identity& identity) {
  Result<ShardMap> map = FirstMap(*identity.founding);
  if (!map || !map->Address(identity.node)) return std::nullopt;
  return *std::move(map);
}

// Everything a disk holds that no identity stands for.
Status Clear(Catalog& catalog) {
  store::Disk& disk = catalog.disk();
  const Result<std::vector<ReplicaShell>> shells = catalog.LoadShells();
  if (!shells) return shells.error();
  const Result<std::vector<ReplicaKey>> rows = disk.ListRows();
  if (!rows) return rows.error();
  Status done;
  for (std::size_t i = 0; done && i < rows->size(); ++i) done = disk.RemoveRows((*rows)[i]);
  for (std::size_t i = 0; done && i < shells->size(); ++i) {
    SOMETIMES(unfinished_founding_cleared);
    done = catalog.DropShell((*shells)[i].key);
  }
  return done;
}

}  // namespace

rebalance::NodeRecord DescribeNode(const ControlContext& node, const Catalogs& catalogs,
                                   NodeId id) {
  rebalance::NodeRecord record;
  record.id = id;
  record.name = node.config.name;
  record.rpc = node.config.advertise_rpc;
  record.http = node.config.advertise_http;
  record.zone = node.config.zone;
  for (const store::Disk* disk : node.disks) {
    const bool failed = catalogs.Failed(*disk);
    record.disks.push_back({disk->incarnation(), disk->path(), disk->space().capacity_bytes,
                            failed ? rebalance::DiskState::kFailed : rebalance::DiskState::kOk});
  }
  return record;
}

Boot::Boot(ControlContext& node, Catalogs& catalogs, Done done)
    : node_(&node),
      catalogs_(&catalogs),
      done_(std::move(done)),
      lost_disk_(node.config.lost_disk) {}

void Boot::Finish(Result<BootResult> result) {
  if (result) result->created = created_;
  Done done = std::move(done_);
  done_ = nullptr;
  if (done) done(std::move(result));
}

void Boot::Run() {
  const Result<std::optional<Identity>> identity = LoadIdentity();
  if (!identity) return Finish(identity.error());
  if (*identity) return Rejoin(**identity);
  created_ = true;
  Begin();
}

// A disk that refuses is taken out; the node goes on with the others.
void Boot::OnEachDisk(const std::function<Status(Catalog&)>& step) {
  for (Catalog* catalog : catalogs_->Working()) {
    const Status done = step(*catalog);
    if (done) continue;
    lost_disk_ = done.error();
    catalogs_->Fail(catalog->disk(), done.error());
  }
}

// All disks of a node belong to the same node of the same cluster.
Result<std::optional<Identity>> Boot::LoadIdentity() {
  std::optional<Identity> found;
  std::string found_at;
  std::optional<Error> stranger;
  OnEachDisk([&](Catalog& catalog) -> Status {
    const Result<std::optional<Identity>> identity = catalog.LoadIdentity();
    if (!identity) return identity.error();
    const std::string& path = catalog.disk().path();
    if (found && *identity && !(**identity == *found)) {
      stranger =
          Error(Errc::kWrongCluster, "data directories " + path + " and " + found_at +
                                         " belong to different nodes or clusters; check --data");
    } else if (*identity) {
      found = *identity;
      found_at = path;
    }
    return {};
  });
  if (stranger) return *stranger;
  return found;
}

void Boot::Rejoin(const Identity& identity) {
  std::optional<ShardMap> newest;
  OnEachDisk([&](Catalog& catalog) -> Status {
    Result<std::optional<ShardMap>> map = catalog.LoadMap();
    if (!map) return map.error();
    if (*map && (!newest || newest->version < (*map)->version)) newest = std::move(*map);
    return {};
  });
  const bool served = newest.has_value();
  // A disk may be missing only if the node served before: else it may be a founder whose shells lie
  // on that disk.
  if (lost_disk_ && (!served || catalogs_->Working().empty())) return Finish(*lost_disk_);
  if (!newest) newest = ProvisionalMap(identity);
  const NodeLevels stored = LoadLevels();
  if (catalogs_->Working().empty()) return Finish(*lost_disk_);
  const NodeLevels levels = RaisedLevels(stored, node_->config.newest_format_level);
  if (levels == stored || stored.directories == node_->config.newest_format_level || !newest) {
    return Resume(identity, std::move(newest), served, levels);
  }
  CheckNoOldPeerRuns(*node_, *newest, identity.node, stored,
                     [=, self = shared_from_this()](const Status& alone) {
                       if (!alone) return self->Finish(alone.error());
                       self->Resume(identity, newest, served, levels);
                     });
}

void Boot::Resume(const Identity& identity, std::optional<ShardMap> map, bool served,
                  NodeLevels levels) {
  if (node_->stopping) return Finish(Error(Errc::kShuttingDown, "stopped while starting"));
  SaveLevels(levels);
  OnEachDisk([&](Catalog& catalog) { return Adopt(catalog, identity, served); });
  if (catalogs_->Working().empty()) return Finish(*lost_disk_);
  Finish(BootResult{identity, std::move(map), {}, levels, true});
}

// The highest of any disk, because some may be new or have missed a change. A disk without an
// identity has no say: it may be left over from an interrupted start in another cluster.
NodeLevels Boot::LoadLevels() {
  NodeLevels levels;
  OnEachDisk([&](Catalog& catalog) -> Status {
    const Result<std::optional<Identity>> identity = catalog.LoadIdentity();
    const Result<FormatLevel> level = catalog.LoadFormatLevel();
    if (!identity || !level) return identity ? level.error() : identity.error();
    if (!*identity) return {};
    levels.directories = std::max(levels.directories, catalog.disk().format_level());
    levels.cluster = std::max(levels.cluster, *level);
    return {};
  });
  return levels;
}

void Boot::SaveLevels(NodeLevels levels) {
  if (const FormatLevel stored = LoadLevels().cluster; stored < levels.cluster) {
    node_->Log(LogLevel::kInfo, "raising the data from format level " + std::to_string(stored) +
                                    "; only a backup can undo that");
  }
  OnEachDisk([&](Catalog& catalog) { return catalog.disk().RaiseFormatLevel(levels.directories); });
  OnEachDisk([&](Catalog& catalog) { return catalog.SaveFormatLevel(levels.cluster); });
}

// A new disk of a node that has served holds nothing of it.
Status Boot::Adopt(Catalog& catalog, const Identity& identity, bool served) {
  const Result<std::optional<Identity>> known = catalog.LoadIdentity();
  if (!known) return known.error();
  if (*known) return {};
  if (const Status unused = CheckIdentityCoversLog(catalog); !unused) return unused.error();
  if (served) {
    const Status cleared = Clear(catalog);
    if (!cleared) return cleared;
  }
  const Status saved = SaveFirstShells(catalog, *identity.founding, identity.node);
  return saved ? catalog.SaveIdentity(identity) : saved;
}

// ---- a node that never was ----

// Without an identity nothing on the disks was ever acknowledged: it is what a founder left that
// was cut off. It must go before this node becomes another one, or its shells would be opened.
void Boot::Begin() {
  if (lost_disk_) return Finish(*lost_disk_);
  for (Catalog* catalog : catalogs_->Working()) {
    const Status unused = CheckIdentityCoversLog(*catalog);
    if (!unused) return Finish(unused.error());
  }
  for (Catalog* catalog : catalogs_->Working()) {
    const Status cleared = Clear(*catalog);
    if (!cleared) return Finish(cleared.error());
  }
  if (node_->config.join.empty()) return Found(FoundingLevel(node_->config));
  if (node_->config.join_timeout > Duration{0}) {
    join_by_ = node_->control_executor().Now() + node_->config.join_timeout;
  }
  if (node_->config.bootstrap_expect > 0) return Gather();
  Join(0);
}

// Shells first, identity last: a crash in between leaves a directory without identity.
Status Boot::Initialize(const Identity& identity, FormatLevel level,
                        const rebalance::Founding& founding) {
  for (Catalog* catalog : catalogs_->Working()) {
    if (Status saved = SaveFirstShells(*catalog, founding, identity.node); !saved) return saved;
    if (Status saved = catalog->SaveFormatLevel(level); !saved) return saved;
  }
  for (Catalog* catalog : catalogs_->Working()) {
    const Status saved = catalog->SaveIdentity(identity);
    if (!saved) return saved;
  }
  return {};
}

// The other founders learn of the cluster only once it is durable here, by joining it.
void Boot::Found(FormatLevel level, const std::vector<rebalance::NodeRecord>& others) {
  const NodeConfig& config = node_->config;
  if (config.backup.restore_if_new && !config.backup.location.empty() && level < kFormatLevel8) {
    return Finish(Error(Errc::kImpossible,
                        "restore-if-new needs a new cluster at format level 8; upgrade every "
                        "node, and do not set format-level"));
  }
  const ClusterId cluster{node_->control_executor().RandomWord() | 1};
  rebalance::Founding founding{cluster, config.shards, config.replicas, level, others};
  founding.nodes.insert(founding.nodes.begin(), DescribeNode(*node_, *catalogs_, NodeId{}));
  Identity identity{cluster, NodeId{1}, config.shards, config.replicas, true};
  if (!others.empty()) *identity.founding = founding;
  const Status saved = Initialize(identity, level, founding);
  if (!saved) return Finish(saved.error());
  Finish(BootResult{identity, ProvisionalMap(identity), {}, {level, level}});
}

void Boot::Gather() {
  const auto gathered = [self = shared_from_this()](Result<Gathering::Outcome> outcome) {
    if (!outcome) return self->Finish(outcome.error());
    if (outcome->member) return self->Join(*outcome->member);
    self->Found(outcome->format_level, outcome->other_founders);
  };
  std::make_shared<Gathering>(*node_, join_by_.value_or(kNever), gathered)->Run();
}

// ---- joining ----

void Boot::Join(std::size_t next) {
  const auto& join = node_->config.join;
  CheckLevelOfCluster(*node_, join[next % join.size()],
                      [self = shared_from_this(), next](const Status& recent) {
                        recent ? self->SendJoin(next) : self->Finish(recent.error());
                      });
}

void Boot::SendJoin(std::size_t asked) {
  if (node_->stopping) return Finish(Error(Errc::kShuttingDown, "stopped while joining"));
  const auto& join = node_->config.join;
  const WithLevel<JoinRequest> call{{DescribeNode(*node_, *catalogs_, NodeId{}), ClusterId{}},
                                    node_->config.newest_format_level};
  RpcRequest request{Method::kJoin, kPlacementShard, 2000, Encode(call)};
  node_->transport->CallAddress(node_->control_executor(), join[asked % join.size()],
                                std::move(request),
                                [self = shared_from_this(), asked](RpcResponse response) {
                                  self->OnJoinAnswer(asked, response);
                                });
}

void Boot::OnJoinAnswer(std::size_t asked, const RpcResponse& response) {
  if (node_->stopping) return Finish(Error(Errc::kShuttingDown, "stopped while joining"));
  Result<JoinResponse> answer = DecodeExtended<JoinResponse>(response);
  if (response.code == Errc::kImpossible || response.code == Errc::kWrongCluster) {
    return Finish(Error(response.code, rebalance::DisplayText(response.detail)));
  }
  if (!answer) return OnRefusal(asked, response);
  JoinAnswer& joined = answer->body;
  const FormatLevel level = answer->level;
  if (level < kOldestLevel) {
    return Finish(ClusterTooOld(node_->config.join[asked % node_->config.join.size()], level));
  }
  const Identity identity{joined.map.cluster, joined.node, 0, 0, false, answer->extension};
  const Status saved = Initialize(identity, level, *identity.founding);
  if (!saved) return Finish(saved.error());
  // A founder's disk may be a copy or a snapshot from before it joined, which its peers can tell.
  const bool founder = joined.node.value <= identity.founding->nodes.size();
  Finish(BootResult{
      identity, std::move(joined.map), std::move(joined.tokens), {level, level}, founder});
}

void Boot::OnRefusal(std::size_t asked, const RpcResponse& response) {
  const std::string& address = node_->config.join[asked % node_->config.join.size()];
  const std::string refusal = address + ": " + Error(response.code, response.detail).ToString();
  if (refusals_.insert(refusal).second) {
    node_->Log(LogLevel::kInfo, "waiting to join: " + refusal);
  }
  if (join_by_ && node_->control_executor().Now() >= *join_by_) {
    return Finish(Error(Errc::kUnavailable, "failed to join the cluster within " +
                                                FormatDuration(node_->config.join_timeout.count()) +
                                                " (" + refusal + "); check the join addresses"));
  }
  SOMETIMES(boot_join_asked_again);
  node_->RunAfter(kJoinPause, [self = shared_from_this(), asked] { self->Join(asked + 1); });
}

}  // namespace decree::node
