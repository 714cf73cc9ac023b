#include "server/net/http/http_parser.h"

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <utility>

#include "server/net/http/handlers/http_scan.h"
#include "server/net/request_memory.h"

namespace decree::net {
namespace {

namespace http = boost::beast::http;

Verb ToVerb(http::verb verb) {
  switch (verb) {
    case http::verb::get:
      return Verb::kGet;
    case http::verb::head:
      return Verb::kHead;
    case http::verb::put:
      return Verb::kPut;
    case http::verb::delete_:
      return Verb::kDelete;
    case http::verb::post:
      return Verb::kPost;
    case http::verb::patch:
      return Verb::kPatch;
    default:
      return Verb::kOther;
  }
}

// A field that comes twice is one list (RFC 9110, 5.3).
void AddTo(std::optional<std::string>& field, std::string text) {
  field = field ? *field + ", " + text : std::move(text);
}

// Checks only the bytes (RFC 3986, 3.2.2), because it runs for every request.
bool HasOnlyHostBytes(std::string_view host) {
  return std::all_of(host.begin(), host.end(), [](char c) {
    const bool alphanumeric =
        (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    return alphanumeric || std::string_view(".:-_[]~%!$&'()*+,;=").find(c) != std::string::npos;
  });
}

HttpResponse TooLarge(std::uint64_t limit) {
  return ErrorResponse(Errc::kTooLarge, "the body exceeds " + std::to_string(limit) + " bytes");
}

HttpResponse HeaderTooLarge(std::uint64_t limit) {
  return ToResponse({431, "too_large", "the header exceeds " + std::to_string(limit) + " bytes"});
}

}  // namespace

HttpParser::HttpParser(const HttpLimits& limits) : limits_(limits), body_bytes_(limits.body_bytes) {
  header_limit(limits.header_bytes);
  body_limit(boost::none);  // counted here, so that a long body can be drained
}

// The header alone first: Beast bounds what it is offered at a time, and not the sum.
HttpParser::Fed HttpParser::Feed(std::string_view bytes) {
  if (header_done_) return Parse(bytes);
  const Fed header = Parse(bytes);
  header_seen_ += header.used;
  if (header_seen_ > limits_.header_bytes) {  // whatever else is wrong with it, in any pieces
    error_code ignored;
    Refuse(HeaderTooLarge(limits_.header_bytes), ignored);
    return {State::kRefused, header.used};
  }
  const bool body_follows = header.state == State::kNeedMore && header_done_;
  if (!body_follows || header.used == bytes.size()) return header;
  const Fed body = Parse(bytes.substr(header.used));
  return {body.state, header.used + body.used};
}

HttpParser::Fed HttpParser::Parse(std::string_view bytes) {
  eager(header_done_);
  error_code error;
  const std::size_t used = put(asio::buffer(bytes.data(), bytes.size()), error);
  if (error && error != http::error::need_more) {
    if (!refused_) RefuseFor(error, bytes);
    return {State::kRefused, used};
  }
  return {is_done() ? State::kDone : State::kNeedMore, used};
}

void HttpParser::RefuseFor(const error_code& error, std::string_view bytes) {
  error_code ignored;
  if (error != http::error::header_limit) {
    return Refuse(BadRequest("malformed HTTP request: " + error.message()), ignored);
  }
  // Within the first line, it is the target that is too long.
  if (request_.method.empty() && bytes.find('\n') == std::string_view::npos) {
    return Refuse(ToResponse({414, "too_large",
                              "the request target exceeds " + std::to_string(limits_.target_bytes) +
                                  " bytes"}),
                  ignored);
  }
  Refuse(HeaderTooLarge(limits_.header_bytes), ignored);
}

void HttpParser::Refuse(HttpResponse response, error_code& error) {
  refused_ = true;
  refusal_ = std::move(response);
  refusal_.close = true;
  error = http::error::bad_value;
}

void HttpParser::on_request_impl(http::verb verb, string_view method, string_view target,
                                 int version, error_code& error) {
  request_.verb = ToVerb(verb);
  request_.method.assign(method.data(), method.size());
  request_.target.assign(target.data(), target.size());
  request_.http10 = version < 11;
  if (target.size() > limits_.target_bytes) {
    Refuse(ToResponse(
               {414, "too_large",
                "the request target exceeds " + std::to_string(limits_.target_bytes) + " bytes"}),
           error);
  }
}

void HttpParser::on_field_impl(Field field, string_view name, string_view value,
                               error_code& error) {
  if (header_done_) return;  // a trailer comes too late to ask for anything
  const auto text = [&value] { return std::string(value.data(), value.size()); };
  switch (field) {
    case Field::host:
      ++hosts_;
      request_.host = text();
      break;
    case Field::origin:
      origin_fields_.origin = text();
      break;
    case Field::accept:
      if (value.find("text/event-stream") != string_view::npos) request_.accepts_events = true;
      break;
    case Field::content_encoding:
      if (!value.empty() && !boost::beast::iequals(value, "identity")) {
        request_.content_encoding = text();
      }
      break;
    case Field::if_match:
      AddTo(request_.if_match, text());
      break;
    case Field::if_none_match:
      AddTo(request_.if_none_match, text());
      break;
    case Field::authorization:
      request_.authorization = text();
      break;
    case Field::content_range:
      Refuse(ToResponse({400, ErrcName(Errc::kInvalidArgument),
                         "Content-Range is not supported; send the whole value"}),
             error);
      break;
    case Field::content_type:
      request_.content_type = text();
      break;
    case Field::accept_encoding:
      AddTo(request_.accept_encoding, text());
      break;
    case Field::expect:
      expects_continue_ = boost::beast::iequals(value, "100-continue");
      if (!expects_continue_) {
        Refuse(ToResponse({417, ErrcName(Errc::kInvalidArgument),
                           "unsupported Expect header; only 100-continue is supported"}),
               error);
      }
      break;
    case Field::transfer_encoding:
      if (!boost::beast::iequals(value, "chunked")) {
        Refuse(ToResponse({501, "not_implemented",
                           "unsupported Transfer-Encoding; only chunked is supported"}),
               error);
      }
      break;
    default:
      OnExtensionField(name, value);
      break;
  }
}

void HttpParser::OnExtensionField(string_view name, string_view value) {
  const auto is = [name](string_view wanted) { return boost::beast::iequals(name, wanted); };
  if (is("Last-Event-ID")) request_.last_event_id = std::string(value);
  if (is("Idempotency-Key")) AddTo(request_.idempotency_key, std::string(value));
  if (is("Decree-Cluster")) AddTo(request_.expected_cluster, std::string(value));
  if (is("Sec-Fetch-Site")) origin_fields_.fetch_site = std::string(value);
  if (is("X-Requested-With")) origin_fields_.requested_with = true;
}

// For requests that the standards would have refused, but that release 0.1.0 served correctly.
void HttpParser::Warn(std::string_view text) {
  if (request_.warnings.find(text) != std::string::npos) return;
  request_.warnings.append("Warning: 299 decree \"").append(text).append("\"\r\n");
}

// The sender of "PUT /v1/kv/a#b" probably means the key "a#b", and must not overwrite "a".
void HttpParser::CheckFragment(error_code& error) {
  if (request_.target.find('#') == std::string::npos) return;
  const auto target = ParseTarget(request_.target);
  if (!request_.safe() && target && target->path.starts_with(kScanPath)) {
    return Refuse(BadRequest("the request target contains #; write a # in a key as %23"), error);
  }
  Warn("everything after # in the request target is ignored; write a literal # as %23");
}

// A page of another site may reach this port, as the user does, but must not change anything.
void HttpParser::CheckOrigin(error_code& error) {
  if (request_.safe() || !origin_fields_.origin || request_.from_cors_origin) return;
  if (const auto page = SameOriginPage(request_, origin_fields_)) {
    request_.page = *page;
    return;
  }
  Refuse(ToResponse({403, "forbidden",
                     "cross-origin request refused: Origin " + *origin_fields_.origin +
                         " does not match the Host header; behind a proxy, forward Host or send "
                         "an X-Requested-With header; to let that origin use the data API, add it "
                         "to decreed --cors-origins"}),
         error);
}

void HttpParser::on_header_impl(error_code& error) {
  header_done_ = true;
  limits_.cors_origins.Apply(origin_fields_.origin, &request_);
  const auto length = content_length();
  request_.has_length = length.has_value() || chunked();
  // HTTP/1.0 has neither chunks (RFC 9112, 6.1) nor interim responses (RFC 9110, 10.1.1).
  request_.keep_alive = keep_alive() && !(request_.http10 && chunked());
  if (request_.http10) expects_continue_ = false;
  if (hosts_ > 1 || (hosts_ == 0 && !request_.http10)) {
    return Refuse(BadRequest("HTTP/1.1 requires exactly one Host header"), error);
  }
  if (!HasOnlyHostBytes(request_.host)) Warn("the Host header is malformed");
  CheckFragment(error);
  if (!error) CheckOrigin(error);
  if (error) return;
  body_bytes_ = BodyLimit();
  if (!length || *length <= body_bytes_) return;
  request_.too_large = true;
  // Who waits for leave to send is told at once; who sends endlessly, too.
  if (expects_continue_ || *length > limits_.drained_bytes) {
    Refuse(TooLarge(body_bytes_), error);
  }
}

std::uint64_t HttpParser::BodyLimit() const {
  if (request_.verb != Verb::kPost) return limits_.body_bytes;
  const auto target = ParseTarget(request_.target);
  return target && target->path == kBatchPath ? limits_.batch_bytes : limits_.body_bytes;
}

// The connection enlarges the buffer of a large body once there is memory for it.
void HttpParser::on_body_init_impl(const boost::optional<std::uint64_t>& length, error_code&) {
  if (length && !request_.too_large) request_.body.reserve(std::min(*length, kSmallMessageBytes));
}

std::size_t HttpParser::on_body_impl(string_view bytes, error_code& error) {
  body_seen_ += bytes.size();
  if (body_seen_ > limits_.drained_bytes) {
    Refuse(TooLarge(body_bytes_), error);
  } else if (request_.too_large || body_seen_ > body_bytes_) {
    request_.too_large = true;
    std::string().swap(request_.body);
  } else {
    request_.body.append(bytes.data(), bytes.size());
  }
  return bytes.size();
}

std::size_t HttpParser::on_chunk_body_impl(std::uint64_t, string_view bytes, error_code& error) {
  return on_body_impl(bytes, error);
}

}  // namespace decree::net
