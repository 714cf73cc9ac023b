// Tokens of the cluster. What was made stays with whoever made it: a hash comes in, and goes out
// only into backups.
#include <algorithm>

#include "kv/json/admin_store.h"
#include "rebalance/placement/display_text.h"
#include "server/node/admin/admin_impl.h"

namespace decree::node {
namespace {

namespace json = boost::json;
using Impl = AdminService::Impl;

admin::Token TokenResource(const TokenEntry& token) {
  return {token.name, std::string(RoleName(token.access.role)), token.access.prefix};
}

Result<std::string> ReadText(const json::object& fields, const char* name) {
  const json::value* value = fields.if_contains(name);
  if (!value) return std::string();
  if (value->is_string() && *value != "") return std::string(value->get_string());
  return Error(Errc::kInvalidArgument,
               std::string("'") + name + "' must be a string that is not empty, or be left out");
}

Result<TokenEntry> ReadToken(const AdminCall& call) {
  const Result<json::object> fields = call.Json();
  if (!fields) return fields.error();
  const auto role = ReadText(*fields, "role"), prefix = ReadText(*fields, "prefix"),
             text = ReadText(*fields, "hash");
  for (const auto* field : {&role, &prefix, &text}) {
    if (!*field) return field->error();
  }
  const Result<TokenHash> hash = ParseTokenHash(*text);
  if (!hash) return hash.error();
  TokenEntry token{call.target.item, {ParseRole(*role), *prefix}, *hash};
  const Status sound = CheckTokenInput(token);
  if (!sound) return sound.error();
  return token;
}

void AddNote(std::string& notes, const std::string& what, const std::vector<NodeId>& nodes) {
  if (nodes.empty()) return;
  std::string names;
  for (const NodeId node : nodes) names += (names.empty() ? "node " : ", node ") + ToString(node);
  notes += (notes.empty() ? "" : "; ") + what + names;
}

}  // namespace

void Impl::GetTokens(AdminCall&& call) {
  admin::Tokens listed;
  for (const auto& [name, token] : port.state()->tokens()) {
    listed.tokens.push_back(TokenResource(token));
  }
  call.done(AdminOk(ToJson(listed)));
}

void Impl::PutToken(AdminCall&& call) {
  const Result<TokenEntry> token = ReadToken(call);
  if (!token) return call.Fail(token.error());
  ChangeTokens(std::move(call), rebalance::SetToken{*token},
               ToJson(TokenResource(*token)).as_object(), true);
}

void Impl::DeleteToken(AdminCall&& call) {
  const std::string name = call.target.item;
  if (!port.state()->tokens().contains(name)) {
    return call.Fail({Errc::kNotFound, "no token has that name; see `decree token list`"});
  }
  ChangeTokens(std::move(call), rebalance::DropToken{name}, json::object{{"name", name}}, false);
}

// Whoever was told that a token counts may use it at any node, and one that was taken back is of no
// use at any: so the answer waits for the reports of all nodes that live.
void Impl::ChangeTokens(AdminCall&& call, rebalance::PlacementChange change, json::object body,
                        bool repeatable) {
  const Instant deadline = port.executor().Now() + call.patience;
  port.Propose(std::move(change), [this, call = std::move(call), body = std::move(body), repeatable,
                                   deadline](const CommandResult& result) mutable {
    if (result.code != Errc::kOk) return call.FailAfter(result, repeatable);
    const std::uint32_t status = result.created ? 201 : 200;
    AwaitNodes(std::move(call), {std::move(body), status, rebalance::DisplayText(result.detail)},
               deadline);
  });
}

void Impl::AwaitNodes(AdminCall&& call, TokenAnswer answer, Instant deadline) {
  const std::vector<NodeId> behind = WithOtherTokens();
  // Who has just begun to lead, or does not lead for a moment, has heard nobody.
  const bool deaf = !leader.running() || !port.state() || leader.AwaitsFirstReports();
  const bool awaited = deaf || std::any_of(behind.begin(), behind.end(),
                                           [this](NodeId node) { return leader.Alive(node); });
  const Instant now = port.executor().Now();
  if (awaited && now < deadline) {
    port.executor().RunAt(now + kReportPoll, [this, call = std::move(call),
                                              answer = std::move(answer), deadline]() mutable {
      AwaitNodes(std::move(call), std::move(answer), deadline);
    });
    return;
  }
  std::vector<NodeId> open;
  for (const auto& [node, heard] : leader.heard()) {
    if (!heard.report.guarded) open.push_back(node);
  }
  AddNote(answer.note, "the change may not yet have reached ", behind);
  AddNote(answer.note, "authentication is disabled (no --tls-ca or --auth-file) on ", open);
  if (!answer.note.empty()) answer.body["note"] = answer.note;
  call.done(AdminOk(answer.body, answer.status));
}

std::vector<NodeId> Impl::WithOtherTokens() const {
  std::vector<NodeId> nodes;
  const rebalance::PlacementState* const state = port.state();
  if (!state) return nodes;
  for (const auto& [id, node] : state->nodes()) {
    const auto heard = leader.heard().find(id);
    const bool same =
        heard != leader.heard().end() && heard->second.report.tokens == state->tokens_version();
    if (!same && node.state != rebalance::NodeState::kRemoved) nodes.push_back(id);
  }
  return nodes;
}

}  // namespace decree::node
