#include "server/net/http/handlers/http_session.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "kv/api/implicit_session.h"
#include "kv/auth/token.h"
#include "kv/base/cluster_name.h"
#include "kv/base/hex.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/handlers/http_repeat_key.h"

namespace decree::net {
namespace {

// An ID has these hexadecimal parts. Without the checksum, a retry by another owner or at another
// cluster would open a second session and run again.
constexpr std::size_t kIssueTimeDigits = kHex64Digits;
constexpr std::size_t kNonceDigits = 24;
constexpr std::size_t kChecksumDigits = 8;
constexpr std::size_t kUncheckedDigits = kIssueTimeDigits + kNonceDigits;

struct SessionParameters {
  std::string id;
  std::uint64_t sequence = 0;
  std::uint64_t oldest = 0;
};

bool IsSessionId(std::string_view text) {
  return text.size() == kUncheckedDigits + kChecksumDigits &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

// A repeat releases no response, because the session's client may still wait for earlier ones.
Result<SessionParameters> TakeRepeatKey(Operation& write) {
  Result<RepeatedWrite> repeated = ParseRepeatKey(write);
  if (!repeated) return repeated.error();
  if (!IsSessionId(repeated->session))
    return Error(Errc::kInvalidArgument, "the Idempotency-Key is damaged");
  write.idempotency_key.clear();
  return SessionParameters{std::move(repeated->session), repeated->sequence, /*oldest=*/1};
}

Result<SessionParameters> ParseSessionParameters(const Target& target) {
  SessionParameters parsed;
  for (const auto& [name, value] : target.query) {
    if (name == "session") {
      if (!IsSessionId(value)) return BadParameter(name, value, "an ID from POST /v1/sessions");
      parsed.id = value;
    } else if (IsSessionParameter(name)) {
      std::uint64_t& number = name == "sequence" ? parsed.sequence : parsed.oldest;
      const char* const end = value.data() + value.size();
      if (std::from_chars(value.data(), end, number).ptr != end || number == 0) {
        return BadParameter(name, value, "a positive 64-bit integer");
      }
    }
  }
  if (parsed.id.empty() || parsed.sequence == 0) {
    return Error(Errc::kInvalidArgument,
                 "a write in a session needs both ?session= and ?sequence=");
  }
  if (parsed.oldest > parsed.sequence) {
    return BadParameter("oldest", std::to_string(parsed.oldest), "at most the value of ?sequence=");
  }
  if (parsed.oldest == 0) parsed.oldest = parsed.sequence;
  return parsed;
}

}  // namespace

bool IsSessionParameter(std::string_view name) {
  return name == "session" || name == "sequence" || name == "oldest";
}

HttpResponse HttpSessions::Create(const HttpRequest& request, const Target& target) const {
  if (request.verb != Verb::kPost) return MethodNotAllowed(request.method, "POST");
  if (!target.query.empty() || !request.body.empty() || request.too_large) {
    return BadRequest("this route accepts no query parameters and no body");
  }
  if (!node_.ready()) {
    return ErrorResponse(Errc::kUnavailable, "this node is starting or stopping; use another node");
  }
  return {.content_type = "application/json",
          .body = "{" + NewIdMember(executor_.WallNow()) + "}\n"};
}

std::optional<HttpResponse> HttpSessions::Attach(const Target& target, Operation* write) const {
  const auto of_session = [](const auto& parameter) { return IsSessionParameter(parameter.first); };
  const bool in_query = std::ranges::any_of(target.query, of_session);
  if (!in_query && !IsRepeatKey(write->idempotency_key)) return std::nullopt;
  const Result<SessionParameters> given =
      in_query ? ParseSessionParameters(target) : TakeRepeatKey(*write);
  if (!given) return ErrorResponse(given.error().code(), given.error().detail());
  if (!write->idempotency_key.empty()) {
    return BadRequest("a write takes either a session or an Idempotency-Key, not both");
  }
  if (!node_.cluster()) {
    return ErrorResponse(Errc::kUnavailable, "this node has not joined its cluster yet");
  }
  const std::optional<std::uint64_t> client = ClientOf(given->id);
  if (!client) {
    return ErrorResponse(Errc::kSessionExpired,
                         "the session was not issued for this token by this cluster",
                         NewIdMember(executor_.WallNow()));
  }
  write->session = {.client = *client,
                    .sequence = given->sequence,
                    .acked_below = given->oldest,
                    .opened = ImplicitlyOpened(*ParseHex64(given->id.substr(0, kIssueTimeDigits)))};
  return std::nullopt;
}

HttpResponse HttpSessions::Expired(const OperationResult& result) const {
  HttpResponse response = ErrorResponse(result.code, DetailOf(result.code, result),
                                        NewIdMember(result.command.version));
  AddPlace(result, &response);
  return response;
}

// Nodes of all releases must agree on it (docs/internals/storage-formats.md).
std::string HttpSessions::HashOf(std::string_view unchecked_id, bool by_prefix) const {
  const std::string owner = by_prefix ? "/" + prefix_ : ToHex(token_);
  return ToHex(HashToken(ClusterName(node_.cluster()).append(owner).append(unchecked_id)));
}

// Shards may still store sessions whose owner is a token, and their writes can be repeated.
std::optional<std::uint64_t> HttpSessions::ClientOf(std::string_view id) const {
  for (const bool by_prefix : {true, false}) {
    const std::string hash = HashOf(id.substr(0, kUncheckedDigits), by_prefix);
    if (!hash.ends_with(id.substr(kUncheckedDigits))) continue;
    return std::max<std::uint64_t>(*ParseHex64(std::string_view(hash).substr(0, kHex64Digits)), 1);
  }
  return std::nullopt;
}

// The nonce is hashed because the same generator picks the IDs of this node's own sessions.
std::string HttpSessions::NewIdMember(WallMs issued_ms) const {
  const std::string random = ToHex64(executor_.RandomWord()) + ToHex64(executor_.RandomWord());
  const std::string id = ToHex64(issued_ms) + ToHex(HashToken(random)).substr(0, kNonceDigits);
  const std::string hash = HashOf(id, /*by_prefix=*/true);
  return R"("session":")" + id + hash.substr(hash.size() - kChecksumDigits) + '"';
}

}  // namespace decree::net
