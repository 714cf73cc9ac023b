#include "server/net/http/handlers/http_ready.h"

#include <algorithm>
#include <optional>

namespace decree::net {
namespace {

// A misspelled value must not weaken the check that guards a rollout.
bool AsksForCheck(const Target& target, std::string_view name) {
  return std::ranges::any_of(target.query, [name](const auto& parameter) {
    return parameter.first == name && parameter.second != "false" && parameter.second != "0";
  });
}

HttpResponse ReadinessResponse(const Status& status) {
  if (!status) return ErrorResponse(Errc::kUnavailable, status.error().detail());
  HttpResponse response;
  response.body = "ok\n";
  response.content_type = "text/plain";
  return response;
}

}  // namespace

void ServeReady(NodeDoor& door, Executor& home, const Target& target, const HttpDone& done) {
  if (!door.ready()) {
    return done(ErrorResponse(Errc::kUnavailable, "this node is starting or stopping"));
  }
  std::optional<node::ReadinessScope> scope;  // the strictest one that is asked for
  if (AsksForCheck(target, "serving")) scope = node::ReadinessScope::kServing;
  if (AsksForCheck(target, "caught_up")) scope = node::ReadinessScope::kThisNode;
  if (AsksForCheck(target, "strict")) scope = node::ReadinessScope::kAllVoters;
  // The control plane knows the last error, and gives it as the result of any check.
  if (!scope && !door.WhyRefusesClients().empty()) scope = node::ReadinessScope::kServing;
  if (!scope) return done(ReadinessResponse({}));
  door.CheckStrictReadiness(*scope, [&home, done](const Status& status) {
    home.Post([done, status] { done(ReadinessResponse(status)); });
  });
}

}  // namespace decree::net
