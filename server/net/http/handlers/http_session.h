// Sessions over HTTP: POST /v1/sessions, and the parameters session, sequence and oldest of a
// write.
//
// Nodes store nothing about an ID. Shards know its session (kv/api/implicit_session.h) by a hash of
// the ID, the cluster and an owner, so no request can name the session of another owner or of a
// native client. The owner is the token's key prefix, as for idempotency keys, so a session
// survives a change of tokens.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "kv/base/executor.h"
#include "kv/routing/operation.h"
#include "server/net/door.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kSessionsPath = "/v1/sessions";

bool IsSessionParameter(std::string_view name);

// The sessions of one request's sender. Use it on the executor's thread only.
class HttpSessions {
 public:
  HttpSessions(const NodeDoor& node, Executor& executor, const HttpRequest& request)
      : node_(node),
        executor_(executor),
        token_(request.token.value_or(TokenHash{})),
        prefix_(request.only_prefix) {}

  HttpResponse Create(const HttpRequest& request, const Target& target) const;
  // Sets the write's session if the request names one. Returns the response if it must not run.
  std::optional<HttpResponse> Attach(const Target& target, Operation* write) const;
  // The response to a write that ended with kSessionExpired. It offers a new session.
  HttpResponse Expired(const OperationResult& result) const;

 private:
  std::string HashOf(std::string_view unchecked_id, bool by_prefix) const;  // hexadecimal
  std::optional<std::uint64_t> ClientOf(std::string_view id) const;         // none: another owner's
  std::string NewIdMember(WallMs issued_ms) const;                          // "session":"..."

  const NodeDoor& node_;
  Executor& executor_;
  TokenHash token_;
  std::string prefix_;
};

}  // namespace decree::net
