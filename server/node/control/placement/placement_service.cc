#include "server/node/control/placement/placement_service.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "rebalance/placement/founding.h"
#include "server/node/admin/admin_snapshots.h"
#include "server/node/admin/admin_view.h"
#include "server/node/control/startup/missing_disk_check.h"
#include "server/node/health/serving_check.h"

namespace decree::node {
namespace {

// Except for these two, requests are for the placement leader.
bool AsksOneNode(const AdminTarget& target) {
  return target.collection == "nodes" && target.action == "inspect";
}

bool AsksAboutSnapshots(const AdminTarget& target) {
  return target.collection == "snapshots" && target.item.empty() && target.action.empty();
}

AdminResponse OnlyGet() {
  AdminResponse refused = AdminProblem({405, "Method not allowed", "method_not_allowed"},
                                       "this resource supports only GET");
  refused.allow = "GET";
  return refused;
}

}  // namespace

RpcResponse PlacementService::NotLeader() {
  const auto replica = node_->FindPlacement();
  if (replica) return replica->context().Refusal();
  RpcResponse response =
      Refusal(Errc::kNotLeader, "this node is not in the placement group" +
                                    node_->control_worker().replicas().DescribeClosedDisks());
  if (link_.leader() != node_->node()) response.leader = link_.leader();
  return response;
}

// The first node asked carries the request to the placement leader; a node that was asked by
// another node only answers for itself, so that requests do not run in circles.
void PlacementService::HandleAdmin(NodeId from, RpcRequest&& request, RpcReply&& reply) {
  Result<AdminRequest> admin = DecodeRequest<Method::kAdmin>(request);
  if (!admin) return reply(Malformed());
  admin->timeout_ms = request.timeout_ms;
  const Result<AdminTarget> target = ParseAdminTarget(admin->target);
  if (target && AsksOneNode(*target)) {
    return Inspect(from, admin->method, *target, std::move(request), std::move(reply));
  }
  if (target && AsksAboutSnapshots(*target)) {
    return HandleSnapshots(from, *admin, *target, std::move(reply));
  }
  const bool leads = node_->LeadsPlacement();
  if (!leads) return PassAdminOn(from, std::move(request), std::move(reply), false);
  const Instant deadline = node_->control_executor().Now() + milliseconds(request.timeout_ms);
  const auto answered = [this, from, request = std::move(request), deadline,
                         reply = std::move(reply)](const AdminResponse& answer) mutable {
    const Duration left = deadline - node_->control_executor().Now();
    if (answer.ask_next_leader && left > Duration{}) {
      request.timeout_ms =
          static_cast<std::uint64_t>(std::chrono::ceil<milliseconds>(left).count());
      return PassAdminOn(from, std::move(request), std::move(reply), answer.status == 504);
    }
    reply(Success(Encode(answer), node_->node()));
  };
  desk_.Admin(std::move(*admin), answered);
}

// Whoever is asked has the node answer that is meant: it may be out of the client's reach.
void PlacementService::Inspect(NodeId from, std::string_view method, const AdminTarget& target,
                               RpcRequest&& request, RpcReply&& reply) {
  const auto answer = [this, reply](const AdminResponse& response) {
    reply(Success(Encode(response), node_->node()));
  };
  if (method != "GET") return answer(OnlyGet());
  const std::uint64_t number = ParseNumber(target.item).value_or(0);
  const NodeId meant{static_cast<std::uint32_t>(number)};
  if (!target.query.empty()) {
    return answer(AdminProblem(Errc::kInvalidArgument, "this resource takes no query parameters"));
  }
  if (meant == node_->node() && node_->config.tell_of_itself) {
    return node_->config.tell_of_itself(
        [answer](std::string body) { answer({200, {}, std::move(body), {}}); });
  }
  const auto map = maps_.map();
  if (from || meant == node_->node() || meant.value != number || !map || !map->Address(meant)) {
    return answer(AdminProblem(
        Errc::kNotFound,
        "cannot inspect node " + target.item + ": it is unknown or does not support inspection"));
  }
  desk_.CallNode(meant, std::move(request), std::move(reply));
}

// Any node answers, so this needs no placement leader.
void PlacementService::HandleSnapshots(NodeId from, const AdminRequest& request, AdminTarget target,
                                       RpcReply&& reply) {
  const auto map = maps_.map();
  if (!map) return reply(Refusal(Errc::kBusy, "this node is starting"));
  // A node does not say who has asked it.
  if (from && node_->config.guarded) target.query[kSnapshotViewer] = "0";
  const auto call = [this](NodeId to, RpcRequest sent, const RpcReply& done) {
    if (node_->stopping) return done(Refusal(Errc::kUnavailable));
    desk_.CallNode(to, std::move(sent), done);
  };
  auto answer = [self = node_->node(), reply = std::move(reply)](const AdminResponse& response) {
    reply(Success(Encode(response), self));
  };
  AnswerAboutSnapshots(request, target, *map, call, std::move(answer));
}

// `unsure`: it may have been carried out.
void PlacementService::PassAdminOn(NodeId from, RpcRequest&& request, RpcReply&& reply,
                                   bool unsure) {
  if (from) return reply(unsure ? Refusal(Errc::kOutcomeUnknown) : NotLeader());
  const Result<AdminRequest> admin = DecodeRequest<Method::kAdmin>(request);
  Repeat repeat = Repeat::kNotDone;
  if (admin && (admin->method == "PATCH" || admin->method == "PUT")) repeat = Repeat::kBrokenOff;
  if (admin && OnlyReads(admin->method, admin->target)) repeat = Repeat::kBrokenOff;
  if (admin && admin->method == "GET") repeat = Repeat::kUnanswered;  // it takes no time
  auto explain = [this, reply = std::move(reply)](RpcResponse response) {
    const auto map = response.code == Errc::kOk ? nullptr : maps_.map();
    std::string lost = map ? DescribeLostQuorums(*map, peers_) : "";
    if (!lost.empty()) response.detail = std::move(lost);
    reply(std::move(response));
  };
  link_.Call(std::move(request), repeat, std::move(explain), unsure);
}

void PlacementService::HandleJoin(NodeId from, RpcRequest&& request, RpcReply&& reply) {
  const auto join = Decode<WithLevel<JoinRequest>>(request.body);
  if (!join) return reply(Malformed());
  if (join->body.cluster && join->body.cluster != node_->cluster()) {
    return reply(Refusal(Errc::kWrongCluster,
                         "the joining node belongs to a different cluster; check --join"));
  }
  // A founder has its id already, and the placement group may have no quorum without it.
  const NodeId founder = FindFounder(*identity_.founding, join->body.node);
  const FormatLevel level = node_->format_level;
  if (founder && join->level >= node_->directory_level) {
    if (!maps_.map()) return reply(Refusal(Errc::kBusy, "this node is starting"));
    const JoinResponse answer{{founder, *maps_.map(), tokens_.known()}, level, identity_.founding};
    return reply(Success(Encode(answer)));
  }
  if (node_->LeadsPlacement()) return RegisterJoiner(*join, std::move(reply));
  if (from) return reply(NotLeader());
  link_.Call(std::move(request), Repeat::kUnanswered, std::move(reply));
}

void PlacementService::RegisterJoiner(const WithLevel<JoinRequest>& join, RpcReply&& reply) {
  const FormatLevel level = desk_.state()->format_level();
  if (level < kOldestLevel) return reply(Refusal(Errc::kBusy, "the cluster is being upgraded"));
  // This node would refuse the links of a member that supports less (U2).
  const FormatLevel needed = std::max(level, node_->directory_level);
  if (join.level < needed && !DECREE_BUG(OLD_NODE_JOINS)) {
    SOMETIMES(old_node_refused);
    return reply(Refusal(Errc::kImpossible, "the cluster uses format level " +
                                                std::to_string(needed) + ", this node supports " +
                                                std::to_string(join.level) +
                                                "; upgrade this node"));
  }
  if (const Status known = CheckJoinerLacksNoOnlyCopy(*desk_.state(), join.body.node); !known) {
    return reply(Refusal(known.error().code(), known.error().detail()));
  }
  rebalance::JoinAtLevel change{{join.body.node}, level};
  const FormatLevel told = std::min(join.level, level);
  desk_.Propose(std::move(change), [this, told, reply = std::move(reply)](CommandResult result) {
    const rebalance::PlacementState* state = desk_.state();
    if (result.code == Errc::kOk && !state) result.code = Errc::kUnavailable;
    RpcResponse response = Refusal(result.code, result.detail);
    if (result.code == Errc::kOk) {
      const NodeId id{static_cast<std::uint32_t>(result.version)};
      node_->Log(LogLevel::kInfo, "node " + ToString(id) + " joined the cluster");
      const JoinResponse answer{{id, state->Map(), state->Tokens()}, told, identity_.founding};
      response.body = Encode(answer);
    }
    reply(std::move(response));
  });
}

void PlacementService::HandleReport(NodeId from, const RpcRequest& request, RpcReply&& reply) {
  const rebalance::PlacementState* state = desk_.state();
  if (!node_->LeadsPlacement() || !state) {
    SOMETIMES(control_report_to_no_leader);
    return reply(NotLeader());
  }
  FormatLevel used = 0;
  Result<NodeReport> report = desk_.DecodeReport(from, request, &used);
  if (!report) return reply(Refusal(report.error()));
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
        if (!now || now->rpc != probed) return reply(Refusal(Errc::kBusy, "the address changed"));
        if (unique) return AcceptReport(report, used, reply);
        node_->Log(LogLevel::kWarn, "refused a second node " + ToString(report.node.id) + " at " +
                                        report.node.rpc + ": the first one is still running");
        reply(Refusal(unique.error()));
      });
}

void PlacementService::AcceptReport(NodeReport report, FormatLevel used, const RpcReply& reply) {
  const rebalance::PlacementState* state = desk_.state();
  if (!node_->LeadsPlacement() || !state) return reply(NotLeader());
  ReportAnswer answer;
  const NodeId reporter = report.node.id;
  if (const auto map = maps_.map(); map && map->version > report.map_version) answer.map = *map;
  if (state->tokens_version() > report.tokens) answer.tokens = state->Tokens();
  desk_.OnReport(std::move(report), used);
  answer.silent = desk_.Suspects();
  const rebalance::NodeRecord* known = state->Node(reporter);
  // Unless a recovery has lost its record, an unknown node was ephemeral and has been forgotten.
  answer.removed = known ? known->state == rebalance::NodeState::kRemoved
                         : !state->recovered() && state->bootstrapped() &&
                               reporter < state->nodes().rbegin()->first;
  answer.move_rate_bytes_per_s = state->settings().move_rate_bytes_per_s;
  *answer.follower_reads = used >= kOldestLevel && state->settings().follower_reads &&
                           !desk_.IsUnhealthy(reporter) &&
                           !(known && known->maintained(desk_.Time()));
  RpcResponse response = Success(Encode(answer), node_->node());
  response.detail = desk_.EncodeShortage(*state);
  reply(std::move(response));
}

}  // namespace decree::node
