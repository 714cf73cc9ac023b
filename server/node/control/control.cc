#include "server/node/control/control.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "server/node/admin/admin_json.h"

namespace decree::node {
namespace {

RpcResponse Refuse(Errc code, std::string detail = {}) {
  RpcResponse response;
  response.code = code;
  response.detail = std::move(detail);
  return response;
}

// The other questions are about the cluster, and for its placement leader.
bool AsksOneNode(const AdminTarget& target) {
  return target.collection == "nodes" && target.action == "inspect";
}

AdminResponse OnlyGet() {
  AdminResponse refused = AdminProblem({405, "Method not allowed", "method_not_allowed"},
                                       "this resource supports only GET");
  refused.allow = "GET";
  return refused;
}

ClockMonitor::Hooks ClockHooks(ControlContext& node) {
  const auto call = [&node](NodeId to, RpcRequest request, RpcReply reply) {
    node.control_worker().Call(to, Channel::kControl, std::move(request), std::move(reply));
  };
  const auto publish = [&node](const ClusterClock& clock, bool moved) {
    for (const auto& worker : node.workers) {
      worker->executor().Post([worker = worker.get(), clock, moved] {
        worker->SetClusterClock(clock);
        if (moved) worker->ForEach([](ShardHost& host) { host.OnClusterClockMoved(); });
      });
    }
  };
  return {call, publish, [&node](LogLevel level, std::string_view line) { node.Log(level, line); }};
}

std::string EncodeShortage(const std::vector<FullDisk>& full_disks,
                           const rebalance::PlacementState& state, const RestoreGuard& restores) {
  if (full_disks.empty()) return {};
  SpaceShortage shortage;
  for (const FullDisk& full : full_disks) shortage.full_disks.push_back(full.disk);
  for (const auto& [id, node] : state.nodes()) {
    for (const rebalance::DiskRecord& disk : node.disks) {
      const bool usable = state.WhyGone({.node = id, .disk = disk.incarnation}).empty();
      if (!usable) shortage.unusable_disks.push_back(disk.incarnation);
    }
  }
  for (const auto& [id, report] : restores.reports()) {
    for (const StaleReplica& stale : report.stale) shortage.stale_replicas.push_back(stale.key);
  }
  std::ranges::sort(shortage.stale_replicas);
  return Encode(shortage);
}

}  // namespace

Control::Control(ControlContext& node)
    : node_(&node),
      catalogs_(node.disks,
                [&control = node.control_executor()](Task task) { control.Post(std::move(task)); }),
      tokens_(node, catalogs_),
      format_(node, catalogs_),
      duplicates_(node),
      restores_(node, catalogs_),
      map_saver_(node, catalogs_, [this] { ServeIfReady(); }),
      relay_(node),
      link_(node),
      reporter_(node),
      relief_(node),
      search_(node),
      clocks_(node.control_executor(), ClockHooks(node)),
      desk_(node) {}

Control::~Control() = default;

bool Control::Owns(Method method) {
  switch (method) {
    case Method::kGetMap:
    case Method::kAdmin:
    case Method::kJoin:
    case Method::kReport:
    case Method::kCreateReplica:
    case Method::kDestroyReplica:
    case Method::kGather:
    case Method::kRelay:
    case Method::kRaiseFormat:
    case Method::kReportChanges:
    case Method::kReadClock:
      return true;
    default:
      return false;
  }
}

// ---- start ----

void Control::Start(std::function<void(Status)> ready) {
  ready_ = std::move(ready);
  std::make_shared<Boot>(*node_, catalogs_, [this](Result<BootResult> boot) {
    OnBooted(std::move(boot));
  })->Run();
}

void Control::OnBooted(Result<BootResult> boot) {
  if (node_->stopping) return;
  if (!boot) return FinishStart(boot.error());
  identity_ = boot->identity;
  node_->node_id = identity_.node.value;
  node_->cluster_id = identity_.cluster.value;
  format_.Use(boot->format_level);
  node_->transport->SetIdentity(identity_.cluster, identity_.node);
  tokens_.Start(std::move(boot->tokens));
  if (boot->map) OfferMap(std::move(*boot->map));
  restores_.Load();
  if (!boot->rejoined) return Admit();
  restores_.AskPeers(nullptr);
  duplicates_.CheckSelf([this](const Status& unique) {
    if (!unique) return FinishStart(unique);
    restores_.AskPeers([this] { Admit(); });  // a newer map may have named more nodes
  });
}

void Control::Admit() {
  restores_.Activate();
  admitted_ = true;
  NameMissingDisks();
  search_.Start();
  OpenReplicas();
}

void Control::OnDuplicate(const std::string& reason) {
  if (node_->stopping || std::exchange(duplicate_, true)) return;
  node_->serving = false;
  reporter_.Stop();
  search_.Stop();
  CloseWorkers(nullptr);
  if (!node_->config.on_removed) return node_->Log(LogLevel::kError, reason);
  node_->config.on_removed(reason, true);
}

void Control::SuspendReplica(ReplicaKey key) {
  Worker& worker = node_->WorkerOf(key.shard);
  worker.executor().Post([&worker, key] { worker.CloseReplica(key); });
}

void Control::ResumeReplica(ReplicaKey key) {
  for (Catalog* catalog : catalogs_.Working()) {
    const Result<std::optional<ReplicaShell>> shell = catalog->LoadShell(key);
    if (shell && *shell && !(*shell)->removed) StartAgain(catalog->disk(), key, nullptr);
  }
}

// Its shards may have no majority without them, and whoever forgot a mount should not have to
// guess.
void Control::NameMissingDisks() const {
  if (!map_) return;
  std::size_t missing = 0;
  const auto count = [&](const ShardEntry& shard) {
    for (const ReplicaPlace& place : shard.replicas) {
      const auto here = [&](const store::Disk* disk) { return disk->incarnation() == place.disk; };
      missing += place.node == identity_.node &&
                 std::none_of(node_->disks.begin(), node_->disks.end(), here);
    }
  };
  count(map_->placement);
  for (const ShardEntry& shard : map_->shards) count(shard);
  if (missing == 0) return;
  node_->Log(LogLevel::kError,
             std::to_string(missing) +
                 " replicas of this node are in a data directory that is missing or was emptied; "
                 "check that every --data directory is listed and its disk is mounted");
}

// A disk of which something does not open is taken out, with all of its replicas.
void Control::OpenReplicas() {
  std::vector<Resident> all;
  for (Catalog* catalog : catalogs_.Working()) {
    Result<std::vector<Resident>> residents = Catalogs::Load(*catalog);
    if (residents) {
      std::move(residents->begin(), residents->end(), std::back_inserter(all));
    } else {
      OnDiskFailed(catalog->disk(), residents.error());
    }
  }
  auto missing = std::make_shared<std::size_t>(all.size());
  for (const Resident& resident : all) {
    OpenReplica(resident, nullptr, nullptr,
                [this, missing, disk = &resident.catalog->disk()](const Status& opened) {
                  if (!opened && !node_->stopping) OnUnopened(*disk, opened.error());
                  if (--*missing == 0) OnReplicasOpened();
                });
  }
  if (all.empty()) OnReplicasOpened();
}

// Too few open files, or a Decree older than what lies there, are a mistake in the set-up: the
// start is refused, no disk is given up for it.
void Control::OnUnopened(store::Disk& disk, const Error& error) {
  const bool mistake = error == Errc::kBusy || error == Errc::kImpossible;
  mistake ? FinishStart(error) : OnDiskFailed(disk, error);
}

void Control::OnReplicasOpened() {
  opened_ = true;
  if (node_->stopping) return;
  // A founder has a map once its first decree is chosen, a node without one may find it (--join).
  const bool may_come = node_->FindPlacementHost() || !node_->config.join.empty();
  if (map_ || may_come) return ServeIfReady();
  FinishStart(Error(Errc::kUnavailable,
                    "cannot locate the cluster: no data directory has a saved shard map; pass the "
                    "addresses of other nodes with --join"));
}

// On the shard's worker; a host that is open stays as it is. A stale replica stays closed.
void Control::OpenReplica(const Resident& resident, std::shared_ptr<SpacePromise> room,
                          std::shared_ptr<store::Staging> received, Opened done) {
  if (restores_.IsStale(node_->node(), resident.shell.key)) return done({});
  Worker& worker = node_->WorkerOf(resident.shell.key.shard);
  store::Disk* disk = &resident.catalog->disk();
  opening_.insert(resident.shell.key);
  auto opened = [this, key = resident.shell.key, done = std::move(done)](const Status& status) {
    node_->control_executor().Post([this, key, done, status] {
      opening_.erase(opening_.find(key));
      if (restores_.IsStale(node_->node(), key)) SuspendReplica(key);
      done(status);
    });
  };
  worker.executor().Post([&worker, disk, shell = resident.shell, room = std::move(room),
                          received = std::move(received), opened = std::move(opened)]() mutable {
    worker.OpenReplica(*disk, shell.key, shell.genesis, std::move(room), std::move(received),
                       std::move(opened));
  });
}

// The next start takes a saved map for the proof that this node has served (boot.cc).
void Control::ServeIfReady() {
  if (!opened_ || !map_saver_.saved() || !ready_ || node_->stopping) return;
  node_->serving = true;
  reporter_.Start();
  relief_.Start();
  FinishStart({});
}

void Control::FinishStart(Status status) {
  std::function<void(Status)> ready = std::move(ready_);
  ready_ = nullptr;
  if (ready) ready(std::move(status));
}

void Control::ProposeBootstrap() {
  if (bootstrap_proposed_) return;
  bootstrap_proposed_ = true;
  rebalance::Bootstrap bootstrap{identity_.cluster, identity_.shards, identity_.replicas,
                                 DescribeNode(*node_, identity_.node)};
  const FormatLevel level = node_->format_level;
  rebalance::PlacementChange change = bootstrap;
  if (level > kFirstFormatLevel) change = rebalance::BootstrapAtLevel{std::move(bootstrap), level};
  desk_.Propose(std::move(change), [this](CommandResult result) {
    bootstrap_proposed_ = result.code == Errc::kOk;  // else again when this node leads again
  });
}

// ---- the map ----

void Control::OfferMap(ShardMap map) {
  if (map_ && map.version < map_->version) SOMETIMES(control_older_map_offered);
  if (map_ && map.version == map_->version) return;
  if (map_ && map.version < map_->version && !DECREE_BUG_MAP_VERSION_BACKWARDS) return;
  if (map.cluster != identity_.cluster) return;
  map_ = std::make_shared<const ShardMap>(std::move(map));
  node_->map_version = map_->version;
  node_->read_doors.Make(static_cast<std::uint32_t>(map_->shards.size()));
  if (node_->config.watch) node_->config.watch->MapChanged(identity_.node, map_->version);
  link_.OfferMap(map_);
  relay_.OfferMap(map_);
  SetAddresses();
  std::vector<NodeId> members;
  for (const NodeAddress& member : map_->nodes) members.push_back(member.node);
  clocks_.SetMembers(identity_.node, members);
  for (const auto& worker : node_->workers) {
    worker->executor().Post(
        [worker = worker.get(), map = map_] { worker->caller().OfferMap(map); });
  }
  map_saver_.Offer(map_);
}

NodeFigures Control::Figures() {
  NodeFigures figures = reporter_.figures();
  figures.placement = desk_.Figures();
  figures.ended_moves = desk_.ended_moves();
  figures.clock_skew_ms = clocks_.Report().skew_ms[identity_.node];
  figures.memory_budget_bytes = node_->config.memory.total_bytes;
  return figures;
}

void Control::SetAddresses() { node_->transport->SetAddresses(search_.Addresses(map_.get())); }

// ---- the placement group ----

std::shared_ptr<ShardHost> Control::PlacementLeaderHost() {
  if (node_->stopping) return nullptr;
  auto host = node_->FindPlacementHost();
  return host && host->leading() ? host : nullptr;
}

RpcResponse Control::PlacementRefusal() {
  const auto host = node_->FindPlacementHost();
  if (host) return host->Refusal();
  RpcResponse response = Refuse(Errc::kNotLeader, "this node is not in the placement group");
  if (link_.leader() != node_->node()) response.leader = link_.leader();
  return response;
}

// Two replicas may live here while the group moves between disks: what counts is the one that
// leads, whichever of them changed.
void Control::OnPlacementHost() {
  if (node_->stopping) return;
  desk_.OnHost();
  const rebalance::PlacementState* state = desk_.state();
  if (!state) return;
  if (state->bootstrapped()) {
    OfferMap(state->Map());
  } else if (identity_.founder && PlacementLeaderHost()) {
    ProposeBootstrap();
  }
}

// ---- calls ----

void Control::Handle(NodeId from, RpcRequest&& request, RpcReply&& reply) {
  if (node_->stopping) return reply(Refuse(Errc::kUnavailable, "this node is stopping"));
  if (request.method == Method::kGather) {
    if (duplicate_ || duplicates_.IsOwnProbe(request)) return reply(Refuse(Errc::kConflict));
    RpcResponse response;
    response.body = Encode(DescribeGatherer(*node_, identity_.cluster));
    if (!request.body.empty()) AppendEncoded(response.body, FoundingLevel(node_->config));
    return reply(std::move(response));
  }
  if (!identity_.cluster) {
    return reply(Refuse(Errc::kBusy, "this node does not belong to a cluster yet"));
  }
  switch (request.method) {
    case Method::kGetMap:
      return HandleMap(from, request, reply);
    case Method::kAdmin:
      return HandleAdmin(from, std::move(request), std::move(reply));
    case Method::kJoin:
      return HandleJoin(from, std::move(request), std::move(reply));
    case Method::kReport:
    case Method::kReportChanges:
      return HandleReport(std::move(request), std::move(reply));
    case Method::kReadClock:
      return reply(clocks_.Answer(from));
    case Method::kRaiseFormat:
      return format_.Handle(request, [this, reply = std::move(reply)](RpcResponse response) {
        reply(std::move(response));
        clocks_.Announce();  // idle shards may be able to store their clock offset now
      });
    case Method::kCreateReplica: {
      Result<CreateReplica> create = Decode<CreateReplica>(request.body);
      if (!create) return reply(Refuse(Errc::kInvalidArgument, "malformed request body"));
      return HandleCreate(*create, std::move(reply));
    }
    case Method::kDestroyReplica: {
      Result<DestroyReplica> destroy = Decode<DestroyReplica>(request.body);
      if (!destroy) return reply(Refuse(Errc::kInvalidArgument, "malformed request body"));
      return HandleDestroy(*destroy, std::move(reply));
    }
    case Method::kRelay: {
      Result<RelayedCall> call = Decode<RelayedCall>(request.body);
      if (!call || call->request.method == Method::kRelay) {
        return reply(Refuse(Errc::kInvalidArgument, "malformed request body"));
      }
      return relay_.CarryOn(std::move(*call), std::move(reply));
    }
    default:
      reply(Refuse(Errc::kInvalidArgument,
                   "unknown method " + std::to_string(static_cast<unsigned>(request.method))));
  }
}

// A node that finds nobody tells those it asks where it is, and who else there is
// (cluster_search.h).
void Control::HandleMap(NodeId from, const RpcRequest& request, const RpcReply& reply) {
  if (from && !request.body.empty()) {
    if (const auto call = Decode<HistoryCall>(request.body)) {
      RpcResponse response;
      response.body = Encode(restores_.Exchange(from, call->exchange));
      return reply(std::move(response));
    }
    Result<SearchCall> told = Decode<SearchCall>(request.body);
    if (!told) return reply(Refuse(Errc::kInvalidArgument, "malformed request body"));
    if (told->map) OfferMap(*std::move(told->map));
    search_.OnTold(from, told->address);
  }
  if (!map_) return reply(Refuse(Errc::kBusy, "this node is starting"));
  RpcResponse response;
  response.served_by = node_->node();
  response.map_version = map_->version;
  response.body = Encode(*map_);
  if (node_->format_level.load() >= kFormatLevel3) response.detail = kAtFormatLevel3;
  reply(std::move(response));
}

// The first node asked carries the request to the placement leader; a node that was asked by
// another node only answers for itself, so that requests do not run in circles.
void Control::HandleAdmin(NodeId from, RpcRequest&& request, RpcReply&& reply) {
  Result<AdminRequest> admin = Decode<AdminRequest>(request.body);
  if (!admin) return reply(Refuse(Errc::kInvalidArgument, "malformed request body"));
  if (const auto target = ParseAdminTarget(admin->target); target && AsksOneNode(*target)) {
    return Inspect(from, admin->method, *target, std::move(request), std::move(reply));
  }
  if (!PlacementLeaderHost()) return PassAdminOn(from, std::move(request), std::move(reply), false);
  admin->timeout_ms = request.timeout_ms;
  const Instant deadline = node_->control_executor().Now() + milliseconds(request.timeout_ms);
  const auto answered = [this, from, request = std::move(request), deadline,
                         reply = std::move(reply)](AdminResponse answer) mutable {
    const Duration left = deadline - node_->control_executor().Now();
    if (answer.ask_next_leader && left > Duration{}) {
      request.timeout_ms =
          static_cast<std::uint64_t>(std::chrono::ceil<milliseconds>(left).count());
      return PassAdminOn(from, std::move(request), std::move(reply), answer.status == 504);
    }
    RpcResponse response;
    response.served_by = node_->node();
    response.body = Encode(answer);
    reply(std::move(response));
  };
  desk_.Admin(std::move(*admin), answered);
}

// Whoever is asked has the node answer that is meant: it may be out of the client's reach.
void Control::Inspect(NodeId from, std::string_view method, const AdminTarget& target,
                      RpcRequest&& request, RpcReply&& reply) {
  const auto answer = [this, reply](const AdminResponse& response) {
    RpcResponse carried;
    carried.served_by = node_->node();
    carried.body = Encode(response);
    reply(std::move(carried));
  };
  if (method != "GET") return answer(OnlyGet());
  const std::uint64_t number = ParseNumber(target.item).value_or(0);
  const NodeId meant{static_cast<std::uint32_t>(number)};
  if (!target.query.empty()) {
    return answer(AdminProblem(Errc::kInvalidArgument, "this resource takes no query parameters"));
  }
  if (meant == node_->node() && node_->config.tell_of_itself) {
    return node_->config.tell_of_itself([answer](std::string body) {
      answer({200, {}, std::move(body), {}});
    });
  }
  if (from || meant == node_->node() || meant.value != number || !map_ || !map_->Address(meant)) {
    return answer(AdminProblem(
        Errc::kNotFound,
        "cannot inspect node " + target.item + ": it is unknown or does not support inspection"));
  }
  relay_.Call(meant, std::move(request), std::move(reply));
}

// `unsure`: it may have been carried out.
void Control::PassAdminOn(NodeId from, RpcRequest&& request, RpcReply&& reply, bool unsure) {
  if (from) return reply(unsure ? Refuse(Errc::kOutcomeUnknown, "") : PlacementRefusal());
  const Result<AdminRequest> admin = Decode<AdminRequest>(request.body);
  Repeat repeat = Repeat::kNotDone;
  if (admin && (admin->method == "PATCH" || admin->method == "PUT")) repeat = Repeat::kBrokenOff;
  if (admin && OnlyReads(admin->method, admin->target)) repeat = Repeat::kBrokenOff;
  if (admin && admin->method == "GET") repeat = Repeat::kUnanswered;  // it takes no time
  link_.Call(std::move(request), repeat, std::move(reply), unsure);
}

void Control::HandleJoin(NodeId from, RpcRequest&& request, RpcReply&& reply) {
  const auto join = DecodeWithLevel<JoinRequest>(request.body);
  if (!join) return reply(Refuse(Errc::kInvalidArgument, "malformed request body"));
  if (join->body.cluster && join->body.cluster != identity_.cluster) {
    return reply(Refuse(Errc::kWrongCluster,
                        "the joining node belongs to a different cluster; check --join"));
  }
  if (PlacementLeaderHost()) return RegisterJoiner(*join, std::move(reply));
  if (from) return reply(PlacementRefusal());
  link_.Call(std::move(request), Repeat::kUnanswered, std::move(reply));
}

void Control::RegisterJoiner(const WithLevel<JoinRequest>& join, RpcReply&& reply) {
  const FormatLevel level = desk_.state()->format_level();
  const FormatLevel supported = std::max(join.level, kFirstFormatLevel);
  if (supported < level && !DECREE_BUG_OLD_NODE_JOINS) {
    SOMETIMES(old_node_refused);
    return reply(Refuse(Errc::kImpossible, "the cluster uses format level " +
                                               std::to_string(level) + ", this node supports " +
                                               std::to_string(supported) + "; upgrade this node"));
  }
  const rebalance::RegisterNode plain{join.body.node};
  rebalance::PlacementChange change = plain;
  if (level > kFirstFormatLevel) change = rebalance::JoinAtLevel{plain, level};
  const FormatLevel told = std::min(join.level, level);
  desk_.Propose(std::move(change), [this, told, reply = std::move(reply)](CommandResult result) {
    const rebalance::PlacementState* state = desk_.state();
    if (result.code == Errc::kOk && !state) result.code = Errc::kUnavailable;
    RpcResponse response = Refuse(result.code, result.detail);
    if (result.code == Errc::kOk) {
      const NodeId id{static_cast<std::uint32_t>(result.version)};
      node_->Log(LogLevel::kInfo, "node " + ToString(id) + " joined the cluster");
      response.body = Encode(JoinAnswer{id, state->Map(), state->Tokens()});
      if (told != 0) AppendEncoded(response.body, told);
    }
    reply(std::move(response));
  });
}

void Control::HandleReport(RpcRequest&& request, RpcReply&& reply) {
  const rebalance::PlacementState* state = desk_.state();
  if (!PlacementLeaderHost() || !state) {
    SOMETIMES(control_report_to_no_leader);
    return reply(PlacementRefusal());
  }
  FormatLevel used = kFirstFormatLevel;
  Result<NodeReport> report = desk_.DecodeReport(request, &used);
  if (!report) return reply(Refuse(report.error().code(), report.error().detail()));
  const rebalance::NodeRecord* known = state->Node(report->node.id);
  const std::string claimed = report->node.rpc;
  const bool moved = known && !known->rpc.empty() && known->rpc != claimed;
  if (!moved || state->Members().size() == 1) return AcceptReport(*std::move(report), used, reply);
  duplicates_.CheckReport(
      *known, claimed,
      [this, used, probed = known->rpc, report = *std::move(report),
       reply = std::move(reply)](const Status& unique) {
        // Two processes must not both be refused, each for an address that the other has lost.
        const auto* now = desk_.state() ? desk_.state()->Node(report.node.id) : nullptr;
        if (!now || now->rpc != probed) return reply(Refuse(Errc::kBusy, "the address changed"));
        if (unique) return AcceptReport(report, used, reply);
        node_->Log(LogLevel::kWarn, "refused a second node " + ToString(report.node.id) + " at " +
                                        report.node.rpc + ": the first one is still running");
        reply(Refuse(unique.error().code(), unique.error().detail()));
      });
}

void Control::AcceptReport(NodeReport report, FormatLevel used, const RpcReply& reply) {
  const rebalance::PlacementState* state = desk_.state();
  if (!PlacementLeaderHost() || !state) return reply(PlacementRefusal());
  ReportAnswer answer;
  const NodeId reporter = report.node.id;
  if (map_ && map_->version > report.map_version) answer.map = *map_;
  if (state->tokens_version() > report.tokens) answer.tokens = state->Tokens();
  desk_.OnReport(std::move(report), used);
  answer.silent = desk_.Suspects();
  const rebalance::NodeRecord* known = state->Node(reporter);
  answer.removed = known && known->state == rebalance::NodeState::kRemoved;
  answer.move_rate_bytes_per_s = state->settings().move_rate_bytes_per_s;
  RpcResponse response;
  response.served_by = node_->node();
  response.detail = EncodeShortage(desk_.FullDisks(), *state, restores_);
  response.body = Encode(answer);
  reply(std::move(response));
}

}  // namespace decree::node
