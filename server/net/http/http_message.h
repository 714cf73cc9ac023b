// One HTTP request as the doors see it, and one answer.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/api/restore.h"
#include "kv/base/ids.h"
#include "kv/base/token_entry.h"

namespace decree::net {

// What a port serves: administration may have one of its own.
enum class HttpPart { kAll, kData, kAdmin };

enum class Verb { kGet, kHead, kPut, kDelete, kPost, kPatch, kOther };

struct HttpRequest {
  Verb verb = Verb::kOther;
  std::string method;  // as it was written
  std::string target;
  std::string host = {};  // the Host header
  std::optional<std::string> if_match;
  std::optional<std::string> if_none_match;
  std::optional<std::string> last_event_id;
  std::optional<std::string> idempotency_key;
  std::optional<std::string> accept_encoding;
  std::optional<std::string> content_type;
  std::optional<std::string> authorization;
  std::string page = {};  // host and port of the page in a browser that wants a change; or empty
  HttpPart part = HttpPart::kAll;       // of the port that it came to
  std::string only_prefix = {};         // of keys, the only ones that whoever asks may touch
  std::optional<TokenHash> token = {};  // by which he is known
  std::string body;
  bool has_length = false;  // Content-Length or chunked
  bool too_large = false;   // the body was read and dropped
  bool keep_alive = true;
  bool http10 = false;
  bool read_only = false;       // the credentials allow no write; the batch handler enforces it
  bool below_admin = false;     // the credentials have a lower role than admin
  bool accepts_events = false;  // Accept names text/event-stream
  std::string warnings = {};    // Warning header lines for the response
  std::string content_encoding = {};  // unless it is "identity"
  std::string cors_fields = {};       // header lines for the response (http_cors.h)
  bool from_cors_origin = false;      // a page of another origin that may use this route
  std::optional<std::string> expected_cluster = {};  // Decree-Cluster
  bool safe() const { return verb == Verb::kGet || verb == Verb::kHead; }
};

class HttpStream;

struct HttpResponse {
  int status = 200;
  std::string fields;  // "Name: value\r\n"...
  std::string content_type;
  std::string body;
  bool close = false;
  // Follows instead of a body, and the connection ends with it (http_stream.h).
  std::shared_ptr<HttpStream> stream = nullptr;

  void AddField(std::string_view name, std::string_view value);
};
using HttpDone = std::function<void(HttpResponse)>;  // once

// problem+json (RFC 9457) with code, retryable and outcome.
struct Problem {
  int status = 500;
  std::string_view code;
  std::string detail;
  bool retryable = false;
  std::string_view outcome = "not_applied";
  std::string more = {};  // further members, as JSON: "op":2,"version":null
};
HttpResponse ToResponse(const Problem& problem);
// With the status that fits the code; `more` as in Problem.
HttpResponse ErrorResponse(Errc code, std::string detail, std::string more = {});
HttpResponse BadRequest(std::string detail);
HttpResponse MethodNotAllowed(std::string_view method, std::string_view allow);
HttpResponse NotFoundRoute(std::string_view path);

// A 200 with the headers of server-sent events.
HttpResponse EventStreamResponse();

std::string_view StatusText(int status);

struct Framing {
  bool head = false;  // the answer to HEAD has the length of the body, but no body
  bool keep_alive = true;
  bool http10 = false;
  std::string_view date;  // IMF-fixdate
  ClusterId cluster = {};  // 0: the node has none yet
  StoreStatus store = {};
};
void AppendResponse(std::string& out, const HttpResponse& response, const Framing& framing);

// "Sun, 06 Nov 1994 08:49:37 GMT"
std::string HttpDate(std::uint64_t wall_ms);

}  // namespace decree::net
