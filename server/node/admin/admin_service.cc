#include "server/node/admin/admin_service.h"

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <limits>
#include <optional>

#include "kv/base/json_numbers.h"
#include "kv/base/mark.h"
#include "kv/base/utf8.h"
#include "server/node/admin/admin_impl.h"

namespace decree::node {
namespace {

namespace json = boost::json;

constexpr std::uint64_t kMostDecrees = 10'000;  // at once

// From which slot on the log holds so many decrees.
std::uint64_t SlotOfLast(const rebalance::PlacementState& state, std::uint64_t count) {
  auto it = state.decrees().end();
  for (; count > 0 && it != state.decrees().begin(); --count) --it;
  return it == state.decrees().end() ? std::numeric_limits<std::uint64_t>::max() : it->second.slot;
}

Error BadCountParameter(const std::string& name, const std::string& value) {
  return {Errc::kInvalidArgument, "'" + name + "' must be a non-negative integer, found " +
                                      JsonExcerpt(json::value(value))};
}

// What each resource takes: the routes of openapi.yaml.
struct Route {
  std::string_view collection;
  bool item;
  std::string_view action;
  std::string_view method;
  void (AdminService::Impl::*handler)(AdminCall&&);
  bool of_reports = false;
  std::string_view takes = {};  // parameters of a GET, fields of another's body; *: any
  bool also_in_query = false;   // the fields may be query parameters instead
};
using Impl = AdminService::Impl;
constexpr std::array<Route, 43> kRoutes = {{
    {"cluster", false, "", "GET", &Impl::GetCluster, true},
    {"nodes", false, "", "GET", &Impl::GetNodes, true},
    {"nodes", true, "drain", "POST", &Impl::ChangeNode, false, "for_s safe dry_run"},
    {"nodes", true, "undrain", "POST", &Impl::ChangeNode},
    {"nodes", true, "remove", "POST", &Impl::ChangeNode},
    {"nodes", true, "drain-disk", "POST", &Impl::ChangeDisk, false, "disk"},
    {"nodes", true, "undrain-disk", "POST", &Impl::ChangeDisk, false, "disk"},
    {"nodes", true, "remove-disk", "POST", &Impl::ChangeDisk, false, "disk"},
    {"nodes", false, "drain", "POST", &Impl::DrainNodes, false, "nodes safe dry_run"},
    {"nodes", false, "check-stop", "GET", &Impl::CheckStop, true, "nodes"},
    {"shards", false, "", "GET", &Impl::GetShards, true},
    {"shards", true, "", "GET", &Impl::GetShard, true},
    {"shards", true, "transfer-leader", "POST", &Impl::TransferLeader, false, "to"},
    {"shards", true, "check", "POST", &Impl::CheckShard},
    {"shards", true, "split", "POST", &Impl::SplitShard, true, "force during_sweep"},
    {"moves", false, "", "GET", &Impl::GetMoves, false, "ended"},
    {"moves", false, "", "POST", &Impl::PostMove, false, "shard from to from_disk to_disk"},
    {"moves", true, "", "GET", &Impl::GetMove},
    {"moves", true, "", "DELETE", &Impl::CancelMove},
    {"moves", true, "pause", "POST", &Impl::PauseMove},
    {"moves", true, "resume", "POST", &Impl::PauseMove},
    {"moves", false, "pause", "POST", &Impl::PauseAllMoves},
    {"moves", false, "resume", "POST", &Impl::PauseAllMoves},
    {"plan", false, "", "POST", &Impl::PostPlan},
    {"plan", true, "execute", "POST", &Impl::ExecutePlan},
    {"plan", false, "", "DELETE", &Impl::StopPlan},
    {"decrees", false, "", "GET", &Impl::GetDecrees, false, "from last limit"},
    {"settings", false, "", "GET", &Impl::GetSettings},
    {"settings", false, "", "PATCH", &Impl::PatchSettings, false, "*"},
    {"upgrade", false, "finalize", "POST", &Impl::FinalizeUpgrade},
    {"store", false, "", "GET", &Impl::GetStore},
    {"store", false, "begin-restore", "POST", &Impl::ChangeStore, false, "after backup automatic"},
    {"store", false, "end-restore", "POST", &Impl::ChangeStore, false,
     "attempt complete id generation settings"},
    {"store", false, "schedule", "POST", &Impl::ChangeStore, false,
     "location every_ms time content"},
    {"store", false, "shutdown", "POST", &Impl::ChangeShutdown, false, "saved"},
    {"tokens", false, "export", "GET", &Impl::GetStore},
    {"tokens", false, "", "GET", &Impl::GetTokens},
    {"tokens", true, "", "PUT", &Impl::PutToken, true, "role prefix hash"},
    {"tokens", true, "", "DELETE", &Impl::DeleteToken, true},
    {"placement", false, "", "GET", &Impl::GetPlacement, true},
    {"compact", false, "", "GET", &Impl::GetCompaction},
    {"compact", false, "", "POST", &Impl::PostCompaction, false, "shard", true},
    {"compact", true, "", "GET", &Impl::GetCompaction},
}};

bool Takes(const Route& route, std::string_view name) {
  if (route.takes == "*") return true;
  std::string_view rest = route.takes;
  while (!rest.empty()) {
    const std::string_view one = rest.substr(0, rest.find(' '));
    if (one == name) return true;
    rest.remove_prefix(std::min(one.size() + 1, rest.size()));
  }
  return false;
}

// An empty body is an empty object.
Result<json::object> ParseBodyObject(const std::string& body) {
  if (body.empty()) return json::object();
  boost::system::error_code bad;
  json::value value = json::parse(body, bad);
  if (bad || !value.is_object()) {
    return Error(Errc::kInvalidArgument,
                 "the request body must be a JSON object" + (bad ? ": " + bad.message() : ""));
  }
  return std::move(value.get_object());
}

// What nobody reads would be taken for done: a drain for ten minutes would be one for good.
Status CheckNames(const Route& route, const AdminCall& call) {
  const bool reads = route.method == "GET";
  for (const auto& [name, value] : call.target.query) {
    if ((reads || route.also_in_query) && Takes(route, name)) continue;
    return Error(Errc::kInvalidArgument, "unknown parameter '" + name + "'");
  }
  if (reads) return {};
  const Result<json::object> fields = ParseBodyObject(call.body);
  if (!fields) return fields.error();
  for (const auto& field : *fields) {
    if (!Takes(route, field.key())) {
      return Error(Errc::kInvalidArgument, "unknown field '" + std::string(field.key()) + "'");
    }
    if (field.key() == "for_s" && field.value().is_null()) {
      return Error(Errc::kInvalidArgument,
                   "for_s must be a number of seconds; omit it to drain the node permanently");
    }
  }
  return {};
}

}  // namespace

AdminResponse AdminOk(const json::value& body, std::uint32_t status) {
  AdminResponse response;
  response.status = status;
  response.body = PlainNumbers(ToUtf8(json::serialize(body)));
  return response;
}

AdminService::AdminService(PlacementPort& port, PlacementLeader& leader, MoveDriver& mover,
                           FormatUpgrader& upgrader)
    : impl_(std::make_shared<Impl>(Impl{port, leader, mover, upgrader})) {}
AdminService::~AdminService() = default;

void AdminService::Handle(AdminRequest request, std::function<void(AdminResponse)> done) {
  std::optional<AdminMemory::Done> first = impl_->memory.Admit(request, std::move(done));
  if (!first) return;
  AdminCall call;
  call.done = std::move(*first);
  call.body = std::move(request.body);
  call.patience = milliseconds(request.timeout_ms) * 9 / 10;  // the answer has a way to go
  auto target = ParseAdminTarget(request.target);
  if (!target) return call.Fail(target.error());
  call.target = std::move(*target);
  std::string allow;
  for (const Route& route : kRoutes) {
    const bool fits = route.collection == call.target.collection &&
                      route.item == !call.target.item.empty() && route.action == call.target.action;
    if (fits && route.method == request.method) {
      if (const Status known = CheckNames(route, call); !known) return call.Fail(known.error());
      return impl_->Run(route.handler, route.of_reports, std::move(call));
    }
    if (fits) allow += (allow.empty() ? "" : ", ") + std::string(route.method);
  }
  if (allow.empty()) return call.Fail({Errc::kNotFound, "no such admin route; see /openapi.json"});
  AdminResponse refused =
      AdminProblem({405, "Method not allowed", "method_not_allowed"}, "allowed methods: " + allow);
  refused.allow = allow;
  call.done(std::move(refused));
}

// These kinds have metrics of their own, whose alert rules wait a while before they page.
std::size_t AdminService::CountAlarms() const {
  static constexpr std::array kWithOwnMetric = {"zone_majority",      "all_shards_majority",
                                                "shard_limit",        "snapshot_limit",
                                                "certificate_expiry", "shards_unavailable"};
  const auto pages = [](const admin::Alarm& alarm) {
    return !std::ranges::contains(kWithOwnMetric, std::string_view(alarm.kind));
  };
  return static_cast<std::size_t>(std::ranges::count_if(FindAlarms(impl_->View()), pages));
}
ClusterCounts AdminService::CountCluster() const { return node::CountCluster(impl_->View()); }

void AdminCall::Fail(const Error& error) const { done(AdminProblem(error.code(), error.detail())); }

void AdminCall::FailHere(const Error& error) const {
  AdminResponse response = AdminProblem(error.code(), error.detail());
  response.ask_next_leader = true;
  done(std::move(response));
}

// A field that is null is not set.
Result<json::object> AdminCall::Json() const {
  Result<json::object> all = ParseBodyObject(body);
  if (!all) return all;
  json::object fields;
  for (auto& field : *all) {
    if (!field.value().is_null()) fields.emplace(field.key(), std::move(field.value()));
  }
  return fields;
}

void Impl::Run(void (Impl::*handler)(AdminCall&&), bool of_reports, AdminCall&& call) {
  if (!leader.running() || !port.state()) {
    return call.FailHere({Errc::kUnavailable, "this node is not the placement leader"});
  }
  if (of_reports && leader.AwaitsFirstReports() && call.patience >= kReportPoll) {
    SOMETIMES(admin_answer_waits_for_reports);
    call.patience -= kReportPoll;
    port.executor().RunAt(
        port.executor().Now() + kReportPoll,
        [this, handler, call = std::move(call)]() mutable { Run(handler, true, std::move(call)); });
    return;
  }
  (this->*handler)(std::move(call));
}

AdminView Impl::View() const {
  return {*port.state(), leader,          mover,              port.self(),
          port.Time(),   port.Findings(), port.ClockOffset(), port.Clocks(), port.Backup()};
}

// ---- reading ----

void Impl::GetCluster(AdminCall&& call) {
  admin::Cluster cluster = ClusterOf(View());
  cluster.upgrade_due = upgrader.UpgradeIsDue();
  call.done(AdminOk(ToJson(cluster)));
}
void Impl::GetNodes(AdminCall&& call) { call.done(AdminOk(ToJson(NodesOf(View())))); }
void Impl::GetShards(AdminCall&& call) { call.done(AdminOk(ToJson(ShardsOf(View())))); }
void Impl::GetPlacement(AdminCall&& call) {
  call.done(AdminOk(ToJson(ShardResource(View(), kPlacementShard))));
}
void Impl::GetSettings(AdminCall&& call) { call.done(AdminOk(ToJson(SettingsOf(*port.state())))); }

// 0: nobody.
NodeId Impl::LeaderOf(ShardId shard) const {
  return shard == kPlacementShard ? port.self() : leader.LeaderOf(shard);
}

Result<ShardId> Impl::FindShard(const AdminTarget& target) const {
  if (target.item == "placement") return kPlacementShard;
  const auto number = ParseNumber(target.item);
  const std::size_t count = port.state()->shards().size();
  if (!number) return Error(Errc::kInvalidArgument, "'" + target.item + "' is not a shard number");
  if (*number >= kMaxShards || !port.state()->Shard({static_cast<std::uint32_t>(*number)})) {
    const bool has_gaps = port.state()->shards().back().id.value >= count;
    return Error(Errc::kNotFound,
                 "shard " + target.item + " does not exist; " +
                     (has_gaps ? "see `decree shard list`"
                               : "shards are numbered 0 to " + std::to_string(count - 1)));
  }
  return ShardId{static_cast<std::uint32_t>(*number)};
}

Result<MoveId> Impl::FindMove(const AdminTarget& target) const {
  const auto number = ParseNumber(target.item);
  if (!number) return Error(Errc::kInvalidArgument, "'" + target.item + "' is not a move number");
  if (!port.state()->Move(MoveId{*number})) {
    return Error(Errc::kNotFound, "move " + target.item + " does not exist");
  }
  return MoveId{*number};
}

// This node may have lost its placement replica since the move's decree was chosen.
admin::Move Impl::MoveOrItsId(MoveId id) const {
  const rebalance::MoveRecord* move = port.state() ? port.state()->Move(id) : nullptr;
  return move ? MoveResource(View(), *move) : admin::Move{.id = id.value};
}

void Impl::GetShard(AdminCall&& call) {
  const Result<ShardId> shard = FindShard(call.target);
  if (!shard) return call.Fail(shard.error());
  call.done(AdminOk(ToJson(ShardResource(View(), *shard))));
}

void Impl::GetMove(AdminCall&& call) {
  const Result<MoveId> move = FindMove(call.target);
  if (!move) return call.Fail(move.error());
  call.done(AdminOk(ToJson(MoveOrItsId(*move))));
}

void Impl::GetMoves(AdminCall&& call) {
  std::uint64_t ended = rebalance::kKeptMoves;
  for (const auto& [name, value] : call.target.query) {
    const auto number = ParseNumber(value);
    if (!number || name != "ended") {
      return call.Fail(BadCountParameter(name, value));
    }
    ended = *number;
  }
  call.done(AdminOk(ToJson(MovesOf(View(), ended))));
}

void Impl::GetDecrees(AdminCall&& call) {
  std::uint64_t from = 0;
  std::uint64_t limit = kMostDecrees;
  for (const auto& [name, value] : call.target.query) {
    const auto number = ParseNumber(value);
    if (!number && !value.empty()) {
      return call.Fail(BadCountParameter(name, value));
    }
    if (!number) continue;  // empty: the usual one
    if (name == "limit") limit = *number;
    if (name == "from") from = std::max(from, *number);
    if (name == "last") from = std::max(from, SlotOfLast(*port.state(), *number));
  }
  limit = std::min(limit, kMostDecrees);
  call.done(AdminOk(ToJson(DecreesOf(*port.state(), from, limit, port.ClockOffset()))));
}

}  // namespace decree::node
