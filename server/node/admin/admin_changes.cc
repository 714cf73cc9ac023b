// The requests that change something: each is a decree, or a call to a shard's leader.
#include <algorithm>
#include <cmath>
#include <sstream>

#include "kv/json/admin_store.h"
#include "rebalance/placement/display_text.h"
#include "rebalance/placement/zones.h"
#include "rebalance/planner/split_planner.h"
#include "server/node/admin/admin_impl.h"
#include "server/node/admin/stop_check.h"
#include "server/node/common/node_rpc.h"
#include "server/node/placement/key_count_mismatch.h"

namespace decree::node {
namespace {

namespace json = boost::json;
using Impl = AdminService::Impl;

constexpr std::uint64_t kTransferMs = 2000;
constexpr Duration kCancelPoll = 10ms;

// A field that may be missing; another kind of value than a small number is an error.
Result<std::optional<std::uint32_t>> ReadSmall(const json::object& fields, const char* name) {
  const json::value* value = fields.if_contains(name);
  if (!value) return std::optional<std::uint32_t>();
  boost::system::error_code bad;
  const auto number = value->is_number() ? value->to_number<std::uint32_t>(bad) : 0;
  if (!value->is_number() || value->is_double() || bad) {
    return Error(Errc::kInvalidArgument, std::string("'") + name +
                                             "' must be an unsigned 32-bit integer, found " +
                                             JsonExcerpt(*value));
  }
  return std::optional(number);
}

Result<std::optional<ShardId>> ReadShard(const json::object& fields) {
  const json::value* value = fields.if_contains("shard");
  const bool placement = value && value->is_string() && value->get_string() == "placement";
  if (placement) return std::optional(kPlacementShard);
  const auto number = ReadSmall(fields, "shard");
  if (!number) return number.error();
  if (!*number) return std::optional<ShardId>();
  return std::optional(ShardId{**number});
}

Result<Incarnation> FindDisk(const rebalance::PlacementState& state, NodeId node,
                             std::uint32_t index) {
  const rebalance::NodeRecord* record = state.Node(node);
  if (record && index < record->disks.size()) return record->disks[index].incarnation;
  return Error(Errc::kImpossible,
               "node " + ToString(node) + " has no disk " + std::to_string(index));
}

Error Impossible(std::string detail) { return Error(Errc::kImpossible, std::move(detail)); }
// What stopping a node under maintenance would do to the shards that have no other voter.
std::string SoleVoterNote(const rebalance::PlacementState& state, NodeId node, WallMs now) {
  const auto can_take_vote = [&](const ReplicaPlace& place) {
    const rebalance::NodeRecord* other = state.Node(place.node);
    return other != nullptr && other->state == rebalance::NodeState::kUp &&
           !other->maintained(now) && !state.WhyGone(place);
  };
  const auto votes_elsewhere = [&](const auto& place) { return place.voter && place.node != node; };
  bool sole = false;
  bool stuck = false;
  const auto check = [&](const rebalance::ShardRecord& shard) {
    if (std::ranges::any_of(shard.entry.replicas, votes_elsewhere)) return;
    sole = true;
    stuck = stuck || std::ranges::none_of(shard.entry.replicas, can_take_vote);
  };
  check(state.placement());
  std::ranges::for_each(state.shards(), check);
  if (!sole) return {};
  const std::string fact = "node " + ToString(node) + " is the only voter of some shards";
  if (!stuck && state.settings().drain && !state.moves_paused()) {
    return fact + "; stop it only after their votes have moved, which --wait reports";
  }
  return fact + ", which will be unavailable while it is stopped: " +
         (stuck                  ? "no other replica can take their votes"
          : state.moves_paused() ? "all moves are paused"
                                 : "the drain setting is off");
}

}  // namespace

void Impl::Propose(AdminCall&& call, rebalance::PlacementChange change,
                   std::function<AdminResponse(const CommandResult&)> answer, bool repeatable) {
  port.Propose(std::move(change), [call = std::move(call), answer = std::move(answer),
                                   repeatable](const CommandResult& result) {
    if (result.code == Errc::kOk) return call.done(answer(result));
    call.FailAfter(result, repeatable);
  });
}

void AdminCall::FailAfter(const CommandResult& result, bool repeatable) const {
  // These codes are internal. The caller sees this answer if no time is left to ask elsewhere.
  if (result.code == Errc::kNotLeader || result.code == Errc::kStaleMap) {
    return FailHere({Errc::kUnavailable, "the placement group leader changed"});
  }
  const bool again = repeatable && result.code == Errc::kOutcomeUnknown;
  const Error error(result.code, rebalance::DisplayText(result.detail));
  again ? FailHere(error) : Fail(error);
}

Result<rebalance::StartMove> Impl::ReadMove(const json::object& fields) const {
  const rebalance::PlacementState& state = *port.state();
  const auto shard_id = ReadShard(fields);
  if (!shard_id) return shard_id.error();
  const auto from = ReadSmall(fields, "from"), to = ReadSmall(fields, "to"),
             from_disk = ReadSmall(fields, "from_disk"), to_disk = ReadSmall(fields, "to_disk");
  for (const auto* field : {&from, &to, &from_disk, &to_disk}) {
    if (!*field) return field->error();
  }
  if (!*shard_id || !*to) return Error(Errc::kInvalidArgument, "a move requires 'shard' and 'to'");
  const rebalance::ShardRecord* shard = state.Shard(**shard_id);
  if (!shard) return Impossible("shard " + ToString(**shard_id) + " does not exist");
  rebalance::StartMove start;
  start.shard = **shard_id;
  start.epoch = shard->entry.epoch;
  start.to = NodeId{**to};
  if (!start.to) return Error(Errc::kImpossible, "node 0 does not exist");
  start.cause = rebalance::MoveCause::kOperator;
  start.reason = "asked for by an operator";
  if (*to_disk) {
    const Result<Incarnation> disk = FindDisk(state, start.to, **to_disk);
    if (!disk) return disk.error();
    start.to_disk = *disk;
  }
  if (!*from) return Placed(std::move(start));  // a fill-up
  Incarnation source_disk;
  if (*from_disk) {
    const Result<Incarnation> disk = FindDisk(state, NodeId{**from}, **from_disk);
    if (!disk) return disk.error();
    source_disk = *disk;
  }
  for (const ReplicaPlace& place : shard->entry.replicas) {
    const bool disk_fits = !source_disk || place.disk == source_disk;
    if (place.node == NodeId{**from} && disk_fits) start.source = place.replica;
  }
  if (!start.source) {
    std::string holders;
    for (const ReplicaPlace& place : shard->entry.replicas) {
      holders += (holders.empty() ? "node " : ", node ") + ToString(place.node);
    }
    return Impossible("node " + std::to_string(**from) + " holds no replica of shard " +
                      ToString(start.shard) +
                      (*from_disk ? " on disk " + std::to_string(**from_disk) : "") +
                      "; its replicas are on " + holders);
  }
  const std::string problem = WhyNotWhole(shard->entry, start.source);
  if (!problem.empty()) return Impossible(problem);
  return Placed(std::move(start));
}

// A Seal names voters that are there. Of those that are not, each is replaced first; if `source` is
// one of them, this is how.
std::string Impl::WhyNotWhole(const ShardEntry& entry, ReplicaId source) const {
  std::string problem;
  for (const ReplicaPlace& place : entry.replicas) {
    const std::string why = place.voter ? WhyGone(port, leader, place) : "";
    if (!why.empty() && place.replica == source) return {};
    if (why.empty() || !problem.empty()) continue;
    problem = "replica " + ToString(place.replica) +
              " must come back online or be replaced first: " + why;
  }
  return problem;
}

// With a disk of the target that has room for the shard: the emptiest, if none was named. What is
// wrong with the target otherwise, the decree says.
Result<rebalance::StartMove> Impl::Placed(rebalance::StartMove start) const {
  const rebalance::PlacementState& state = *port.state();
  const rebalance::NodeRecord* node = state.Node(start.to);
  const ShardEntry& entry = state.Shard(start.shard)->entry;
  const auto here = [&](const ReplicaPlace& place) { return place.node == start.to; };
  const auto held = std::find_if(entry.replicas.begin(), entry.replicas.end(), here);
  const bool held_here = held != entry.replicas.end();
  if (!node || (held_here && held->replica != start.source)) return start;
  const rebalance::ClusterView view = leader.View();
  const auto load = view.loads.find(start.shard);
  const std::uint64_t bytes = load == view.loads.end() ? 0 : load->second.space();
  const auto coming = [&](Incarnation disk) {  // by moves whose rows are not there yet
    std::uint64_t sum = 0;
    for (const rebalance::MoveRecord* move : state.ActiveMoves()) {
      const auto size = view.loads.find(move->shard);
      const bool on_its_way = move->target.disk == disk && move->stage < rebalance::Stage::kCatchUp;
      if (!on_its_way || size == view.loads.end()) continue;
      const auto progress = mover.Progress(move->id);  // what has come is in use already
      const std::uint64_t here = progress ? progress->bytes_done : 0;
      sum += size->second.space() - std::min(size->second.space(), here);
    }
    return sum;
  };
  const Incarnation named = start.to_disk;
  std::optional<std::pair<bool, double>> least;  // whether it is over its limit, and how full
  std::string figures;
  for (const rebalance::DiskRecord& disk : node->disks) {
    const bool other = named && disk.incarnation != named;
    const bool same = held_here && held->disk == disk.incarnation;
    const auto used = view.disk_used_bytes.find(disk.incarnation);
    const bool known = used != view.disk_used_bytes.end() && disk.capacity_bytes > 0;
    if (other || same || !known || !disk.takes_replicas()) continue;
    const std::uint64_t capacity = disk.capacity_bytes;
    const std::uint64_t after = used->second + bytes + coming(disk.incarnation);
    const std::uint64_t limit = rebalance::DiskLimits(state.settings(), capacity).ForTarget();
    const std::pair full(after > limit, static_cast<double>(after) / static_cast<double>(capacity));
    if (least && full >= *least) continue;
    least = full;
    start.to_disk = disk.incarnation;
    figures = rebalance::DescribeDiskUse(after, capacity) +
              " full after the move, above the limit of " +
              rebalance::DescribeDiskUse(limit, capacity);
  }
  if (!least || !least->first) return start;
  return Impossible("the disk of node " + ToString(start.to) + " would be " + figures +
                    "; free space or choose another target");
}

void Impl::PostMove(AdminCall&& call) {
  const Result<json::object> fields = call.Json();
  if (!fields) return call.Fail(fields.error());
  Result<rebalance::StartMove> start = ReadMove(*fields);
  if (!start) return call.Fail(start.error());
  Propose(std::move(call), std::move(*start), [](const CommandResult& result) {
    AdminResponse response = AdminOk(ToJson(admin::Accepted{.id = result.version}), 202);
    response.location = "/v1/admin/moves/" + std::to_string(result.version);
    return response;
  });
}

void Impl::SplitShard(AdminCall&& call) {
  const Result<ShardId> shard = FindShard(call.target);
  if (!shard) return call.Fail(shard.error());
  const Result<json::object> fields = call.Json();
  if (!fields) return call.Fail(fields.error());
  // `force` has no effect, but the command line of release 0.7.0 sends it.
  std::map<std::string, bool> flags = {{"force", false}, {"during_sweep", false}};
  for (auto& [name, flag] : flags) {
    const json::value* given = fields->if_contains(name);
    if (given != nullptr && !given->is_bool()) {
      return call.Fail({Errc::kInvalidArgument,
                        "'" + name + "' must be true or false, found " + JsonExcerpt(*given)});
    }
    flag = given != nullptr && *given == true;
  }
  if (const auto obstacle =
          rebalance::FindSplitObstacle(leader.View(), *shard, flags["during_sweep"])) {
    return call.Fail({obstacle->error.code(), rebalance::DisplayText(obstacle->error.detail())});
  }
  const rebalance::StartSplit start{*shard, port.state()->Shard(*shard)->entry.epoch,
                                    rebalance::MoveCause::kOperator, "asked for by an operator"};
  Propose(std::move(call), start, [this](const CommandResult& result) {
    AdminResponse response = AdminOk(ToJson(MoveOrItsId({result.version})), 202);
    response.location = "/v1/admin/moves/" + std::to_string(result.version);
    return response;
  });
}

void Impl::CancelMove(AdminCall&& call) {
  const Result<MoveId> move = FindMove(call.target);
  if (!move) return call.Fail(move.error());
  const rebalance::CancelMove cancel{*move, "cancelled by an operator"};
  const Instant deadline = port.executor().Now() + call.patience;
  port.Propose(
      cancel, [this, call = std::move(call), move = *move, deadline](CommandResult result) mutable {
        if (result.code != Errc::kOk) {
          return call.Fail({result.code, rebalance::DisplayText(result.detail)});
        }
        AwaitCancel(std::move(call), move, deadline);
      });
}

void Impl::PauseMove(AdminCall&& call) {
  const Result<MoveId> move = FindMove(call.target);
  if (!move) return call.Fail(move.error());
  const bool pause = call.target.action == "pause";
  rebalance::PauseMove change{*move, pause, pause ? "paused by an operator" : "resumed"};
  Propose(std::move(call), std::move(change),
          [this, id = *move](const CommandResult&) { return AdminOk(ToJson(MoveOrItsId(id))); });
}

void Impl::PauseAllMoves(AdminCall&& call) {
  if (const Status level = CheckLevel8(*port.state()); !level) return call.Fail(level.error());
  const bool paused = call.target.action == "pause";
  const auto answer = [paused](const CommandResult&) {
    return AdminOk(ToJson(admin::MovePause{paused}));
  };
  Propose(std::move(call), rebalance::PauseAllMoves{paused}, answer, /*repeatable=*/true);
}

// A cancelled move takes no forward decree before stage seal, so there the answer is certain. At
// stage seal a Seal may be on its way, and the shard's log decides: the answer waits for its word,
// whoever leads the placement group by then.
void Impl::AwaitCancel(AdminCall&& call, MoveId move, Instant deadline) {
  using rebalance::Stage;
  const rebalance::MoveRecord* record = port.state() ? port.state()->Move(move) : nullptr;
  if (record) {
    const bool back = record->stage == Stage::kRolledBack;
    if (back || record->stage < Stage::kSeal) return call.done(AdminOk(ToJson(MoveOrItsId(move))));
    if (record->stage > Stage::kSeal) {
      return call.Fail({Errc::kConflict, "cannot cancel move " + ToString(move) +
                                             ": its cutover is already committed"});
    }
  }
  const Instant now = port.executor().Now();
  if (now >= deadline) {
    return call.Fail({Errc::kOutcomeUnknown,
                      "the cancellation is recorded, but the cutover may have committed first; "
                      "check the stage of move " +
                          ToString(move)});
  }
  port.executor().RunAt(now + kCancelPoll,
                        [this, call = std::move(call), move, deadline]() mutable {
                          AwaitCancel(std::move(call), move, deadline);
                        });
}

Result<NodeId> Impl::FindNode(const std::string& id) const {
  const auto number = ParseNumber(id);
  const NodeId node{number && *number <= UINT32_MAX ? static_cast<std::uint32_t>(*number) : 0};
  if (!port.state()->Node(node)) return Error(Errc::kNotFound, "node " + id + " does not exist");
  return node;
}

void Impl::ChangeNode(AdminCall&& call) {
  using rebalance::NodeState;
  const Result<NodeId> found = FindNode(call.target.item);
  if (!found) return call.Fail(found.error());
  const NodeId id = *found;
  const rebalance::NodeRecord* node = port.state()->Node(id);
  const bool drains = node->drains();
  const Result<json::object> fields = call.Json();
  if (!fields) return call.Fail(fields.error());
  if (fields->contains("for_s")) return Maintain(std::move(call), id);
  if (call.target.action == "drain") return Drain(std::move(call), {id}, {.id = id.value});
  rebalance::SetNodeState change{id, NodeState::kUp, "asked for by an operator"};
  if (call.target.action == "remove") change.state = NodeState::kRemoved;
  if (change.state == NodeState::kUp && !drains && !node->maintained(port.Time())) {
    return call.Fail({Errc::kConflict, "node " + call.target.item + " is not being drained"});
  }
  // The steps of a rolling restart must not cancel a drain, even if the maintenance has run out.
  if (change.state == NodeState::kUp && drains && node->maintained_until_ms != 0) {
    return Propose(std::move(call), rebalance::Maintain{id, 0, change.reason}, [id](const auto&) {
      const char* const note = "its maintenance has ended; undrain it again to end its drain too";
      return AdminOk(ToJson(admin::Accepted{.id = id.value, .draining = true, .note = note}), 202);
    });
  }
  Propose(std::move(call), std::move(change), [id](const CommandResult&) {
    return AdminOk(ToJson(admin::Accepted{.id = id.value}), 202);
  });
}

// {"for_s": 600}: leaderships only, and no replacement meanwhile.
void Impl::Maintain(AdminCall&& call, NodeId node) {
  const Result<json::object> fields = call.Json();
  if (!fields) return call.Fail(fields.error());
  const auto seconds = ReadSmall(*fields, "for_s");
  if (!seconds) return call.Fail(seconds.error());
  if (!*seconds || **seconds == 0) {
    return call.Fail({Errc::kInvalidArgument, "maintenance requires 'for_s' greater than 0"});
  }
  if (**seconds > rebalance::kLongestMaintenanceMs / 1000) {
    return call.Fail({Errc::kInvalidArgument, "maintenance lasts a day at most"});
  }
  const Result<RiskOptions> options = ReadRiskOptions(call);
  if (!options) return call.Fail(options.error());
  const Duration max_wait = call.patience * 2 / 3;
  auto then = [this, call = std::move(call), node, for_ms = std::uint64_t{1000} * **seconds,
               options = *options]() mutable {
    ProposeMaintenance(std::move(call), node, for_ms, options);
  };
  AwaitFreshReports(port, leader, max_wait, std::move(then));
}

// Nodes that are in maintenance may stop at any moment.
void Impl::ProposeMaintenance(AdminCall&& call, NodeId node, std::uint64_t for_ms,
                              RiskOptions options) {
  if (!leader.running() || !port.state()) return call.FailHere(NoPlacementLeader());
  std::set<NodeId> stopped(entering_maintenance.begin(), entering_maintenance.end());
  for (const auto& [id, other] : port.state()->nodes()) {
    if (id == node || other.maintained(port.Time())) stopped.insert(id);
  }
  StopVerdict verdict = JudgeStop(port, leader, stopped);
  if (stopped.size() > 1) verdict.reason += ", counting those in maintenance";
  admin::Accepted answer{.id = node.value, .survives = verdict.survives};
  if (!verdict.groups.empty()) answer.warning = verdict.reason;
  if (AnswerInsteadOfChange(call, options, answer)) return;
  const auto entering = entering_maintenance.insert(node);
  auto then = [this, call = std::move(call), node, entering,
               answer](const CommandResult& result) mutable {
    entering_maintenance.erase(entering);
    if (result.code != Errc::kOk) return call.FailAfter(result, false);
    const std::string note = port.state() ? SoleVoterNote(*port.state(), node, port.Time()) : "";
    if (!note.empty()) answer.note = note;
    call.done(AdminOk(ToJson(answer), 202));
  };
  port.Propose(rebalance::Maintain{node, for_ms, "asked for by an operator"}, std::move(then));
}

void Impl::CheckStop(AdminCall&& call) {
  std::set<NodeId> stopped;
  for (const auto& [name, list] : call.target.query) {
    std::istringstream ids(list);
    for (std::string id; std::getline(ids, id, ',');) {
      const Result<NodeId> node = FindNode(id);
      if (!node) return call.Fail(node.error());
      stopped.insert(*node);
    }
  }
  if (stopped.empty()) {
    return call.Fail({Errc::kInvalidArgument, "'nodes' must list node IDs, such as nodes=1,2"});
  }
  const Duration max_wait = call.patience;
  AwaitFreshReports(port, leader, max_wait, [this, call = std::move(call), stopped] {
    if (!leader.running() || !port.state()) return call.FailHere(NoPlacementLeader());
    const StopVerdict verdict = JudgeStop(port, leader, stopped);
    const bool safe = verdict.groups.empty();
    call.done(AdminOk(ToJson(admin::StopCheck{safe, verdict.groups, verdict.reason})));
  });
}

void Impl::ChangeDisk(AdminCall&& call) {
  using rebalance::DiskUse;
  const Result<NodeId> node = FindNode(call.target.item);
  if (!node) return call.Fail(node.error());
  const auto index = ReadSmall(*call.Json(), "disk");
  if (!index) return call.Fail(index.error());
  if (!*index) return call.Fail({Errc::kInvalidArgument, "this request requires 'disk'"});
  const Result<Incarnation> disk = FindDisk(*port.state(), *node, **index);
  if (!disk) return call.Fail({Errc::kNotFound, disk.error().detail()});
  const DiskUse present = port.state()->Node(*node)->disks[**index].use;
  rebalance::SetDiskUse change{*node, **index, DiskUse::kInUse};
  if (call.target.action == "drain-disk") change.use = DiskUse::kDraining;
  if (call.target.action == "remove-disk") change.use = DiskUse::kRemoved;
  if (change.use == DiskUse::kInUse && present == DiskUse::kInUse) {
    return call.Fail({Errc::kConflict, "that disk is not being drained"});
  }
  admin::Accepted body{.id = node->value, .disk = change.disk};
  if (change.use == DiskUse::kDraining) body.note = WhyDrainsWait();
  const auto answer = [body](const CommandResult&) { return AdminOk(ToJson(body), 202); };
  if (change.use != DiskUse::kDraining || present != DiskUse::kInUse) {
    return Propose(std::move(call), change, answer);
  }
  const Instant deadline = port.executor().Now() + call.patience;
  OnceHeard(std::move(call), deadline, [this, change, answer, disk = *disk](AdminCall&& asked) {
    rebalance::ClusterView view = leader.View();
    view.also_draining_disk = disk;
    const std::string obstacle = DrainObstacle(view);
    if (!obstacle.empty()) return asked.Fail(Impossible(rebalance::DisplayText(obstacle)));
    Propose(std::move(asked), change, answer);
  });
}

void Impl::PatchSettings(AdminCall&& call) {
  Result<json::object> fields = call.Json();
  if (!fields) return call.Fail(fields.error());
  if (!port.state()) return call.Fail(NoPlacementLeader());
  const Result<RiskOptions> options = ReadRiskOptions(call);
  if (!options) return call.Fail(options.error());
  fields->erase("safe");
  const auto change = ReadSettings(*fields, *port.state());
  if (!change) return call.Fail(change.error());
  admin::Accepted risk;
  if (const json::value* replicas = fields->if_contains("replicas");
      replicas != nullptr && (*replicas == 1 || *replicas == 2) &&
      rebalance::CanSurviveAnyZone(*port.state(), {})) {
    risk.warning = "with fewer than 3 replicas, the loss of a zone would stop its shards";
  }
  if (AnswerInsteadOfChange(call, {.safe = options->safe}, risk)) return;
  const auto answer = [this](const CommandResult&) {
    const rebalance::PlacementState* state = port.state();
    return AdminOk(state ? ToJson(SettingsOf(*state)) : json::object());
  };
  Propose(std::move(call), *change, answer, true);
}

void Impl::TransferLeader(AdminCall&& call) {
  const Instant deadline = port.executor().Now() + call.patience;
  TransferBy(std::move(call), deadline);
}

void Impl::TransferBy(AdminCall&& call, Instant deadline) {
  if (!port.state()) return call.Fail(NoPlacementLeader());
  const Result<ShardId> shard = FindShard(call.target);
  if (!shard) return call.Fail(shard.error());
  const Result<json::object> fields = call.Json();
  if (!fields) return call.Fail(fields.error());
  const auto to = ReadSmall(*fields, "to");
  if (!to) return call.Fail(to.error());
  if (!*to) return call.Fail({Errc::kInvalidArgument, "a leader transfer requires 'to'"});
  const ShardEntry& entry = port.state()->Shard(*shard)->entry;
  const auto target = std::find_if(
      entry.replicas.begin(), entry.replicas.end(),
      [&](const ReplicaPlace& place) { return place.voter && place.node == NodeId{**to}; });
  if (target == entry.replicas.end()) {
    return call.Fail(Impossible("node " + std::to_string(**to) + " is not a voter of shard " +
                                ToString(*shard) + "; only a voter can become leader"));
  }
  const NodeId leads = LeaderOf(*shard);
  if (!leads) return TransferLater(std::move(call), deadline);
  const AdminResponse accepted =
      AdminOk(json::object{{"shard", ToJson(*shard)}, {"to", **to}}, 202);
  rebalance::NoteTransfer note{*shard, leads, target->node, "asked for by an operator"};
  const auto accept = [this, note = std::move(note), accepted](const AdminCall& asked) {
    leader.LeaderWasPlaced(note.shard);
    if (note.from != note.to) port.Propose(note, [](const CommandResult&) {});
    asked.done(accepted);
  };
  if (leads == target->node) return accept(call);
  ChangeMembers change;
  change.kind = ChangeKind::kTransferLeader;
  change.epoch = entry.epoch;
  change.member = {target->replica, target->node};
  RpcRequest request = MakeCall<Method::kChangeMembers>(*shard, kTransferMs, change);
  port.CallNode(leads, std::move(request),
                [this, call = std::move(call), deadline, accept](RpcResponse response) mutable {
                  if (response.code == Errc::kNotLeader)
                    return TransferLater(std::move(call), deadline);
                  if (response.code != Errc::kOk)
                    return call.Fail({response.code, response.detail});
                  accept(call);
                });
}

// Who leads is known by reports: after a switch or an election not at once, and not always rightly.
void Impl::TransferLater(AdminCall&& call, Instant deadline) {
  const Instant now = port.executor().Now();
  if (now >= deadline) return call.Fail({Errc::kUnavailable, "the shard has no leader"});
  port.executor().RunAt(now + kReportPoll, [this, call = std::move(call), deadline]() mutable {
    TransferBy(std::move(call), deadline);
  });
}

void Impl::CheckShard(AdminCall&& call) {
  const Result<ShardId> shard = FindShard(call.target);
  if (!shard) return call.Fail(shard.error());
  const Duration patience = call.patience;
  const auto answer = [call = std::move(call), &port = port](Result<CheckedShard> checked) {
    if (!checked && checked.error() == Errc::kNotLeader) {
      return call.FailHere({Errc::kUnavailable, checked.error().detail()});
    }
    if (!checked) return call.Fail(checked.error());
    admin::Check check{checked->shard, checked->slot.value, checked->equal()};
    for (const CheckedReplica& one : checked->replicas) {
      admin::CheckedReplica& replica = check.replicas.emplace_back();
      replica.node = one.place.node.value;
      replica.replica = one.place.replica.value;
      replica.reading = one.IsReading(port.executor().Now());
      if (one.HasDigest()) replica.digest = one.digest;
      const std::string& problem = one.HasDigest() || one.digest.empty() ? one.gone : one.digest;
      if (!problem.empty()) replica.problem = problem;
      if (!one.count) continue;
      replica.keys = one.count->keys;
      replica.rows = one.count->rows;
    }
    if (const auto found = FindKeyCountMismatch(*checked)) {
      check.key_count_mismatch = {found->detail, found->advice};
    }
    call.done(AdminOk(ToJson(check)));
  };
  checks.Run(*shard, LeaderOf(*shard), patience, answer);
}

void AdminService::Impl::FinalizeUpgrade(AdminCall&& call) {
  const FormatLevel before = port.state()->format_level();
  const Duration timeout = call.patience;
  upgrader.Finalize(timeout, [call = std::move(call), before](const Result<FormatLevel>& level) {
    if (level) {
      return call.done(AdminOk(ToJson(admin::Upgrade{*level, before})));
    }
    const Error& error = level.error();
    const bool deposed = error == Errc::kNotLeader || error == Errc::kOutcomeUnknown;
    deposed ? call.FailHere(error) : call.Fail(error);
  });
}

}  // namespace decree::node
