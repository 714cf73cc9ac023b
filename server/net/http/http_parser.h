// Turns bytes into requests, with Beast's parser: one object a request. Bodies over the limit are
// read and dropped, so that the client gets to read its 413.
#pragma once

#include "server/net/asio.h"
#include "server/net/http/handlers/http_batch.h"
#include "server/net/http/http_cors.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_origin.h"

namespace decree::net {

struct HttpLimits {
  std::size_t target_bytes = 8000;
  std::uint32_t header_bytes = 16 * 1024;
  std::uint64_t body_bytes = std::uint64_t{1} << 20;
  std::uint64_t drained_bytes = std::uint64_t{64} << 20;  // beyond: answered and closed at once
  std::uint64_t batch_bytes = kBatchBodyBytes;            // body_bytes of POST /v1/batch
  CorsOrigins cors_origins = {};
};

class HttpParser final : private boost::beast::http::basic_parser<true> {
 public:
  explicit HttpParser(const HttpLimits& limits);

  enum class State { kNeedMore, kDone, kRefused };
  struct Fed {
    State state;
    std::size_t used;  // bytes; what is left must be offered again, with more
  };
  Fed Feed(std::string_view bytes);

  bool header_done() const { return header_done_; }
  bool expects_continue() const { return expects_continue_ && !request_.too_large; }
  HttpRequest& request() { return request_; }  // without its body, once the header is done
  // The size that the body will reach; for a chunked body, the limit. Once the header is done.
  std::uint64_t MaxBodyBytes() const { return content_length().value_or(body_bytes_); }
  HttpRequest TakeRequest() { return std::move(request_); }
  const HttpResponse& refusal() const { return refusal_; }  // kRefused; then close

 private:
  using error_code = boost::beast::error_code;
  using string_view = boost::beast::string_view;
  using Field = boost::beast::http::field;

  void on_request_impl(boost::beast::http::verb verb, string_view method, string_view target,
                       int version, error_code& error) override;
  void on_response_impl(int, string_view, int, error_code&) override {}
  void on_field_impl(Field field, string_view name, string_view value, error_code& error) override;
  // Trailers are ignored. Recent versions of Beast require this callback. Older ones lack it, hence
  // no `override`, and pass trailers to on_field_impl.
#ifdef __clang__
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Winconsistent-missing-override"
#endif
  void on_trailer_field_impl(Field, string_view, string_view, error_code&) {}
#ifdef __clang__
#pragma clang diagnostic pop
#endif
  void on_header_impl(error_code& error) override;
  void on_body_init_impl(const boost::optional<std::uint64_t>& length, error_code&) override;
  std::size_t on_body_impl(string_view bytes, error_code& error) override;
  void on_chunk_header_impl(std::uint64_t, string_view, error_code&) override {}
  std::size_t on_chunk_body_impl(std::uint64_t left, string_view bytes, error_code& error) override;
  void on_finish_impl(error_code&) override {}

  Fed Parse(std::string_view bytes);
  void OnExtensionField(string_view name, string_view value);
  void CheckFragment(error_code& error);
  void CheckOrigin(error_code& error);
  void Warn(std::string_view text);
  void Refuse(HttpResponse response, error_code& error);
  void RefuseFor(const error_code& error, std::string_view bytes);

  std::uint64_t BodyLimit() const;  // of the target

  const HttpLimits& limits_;
  std::uint64_t body_bytes_;  // the limit of this body, once its header is there
  HttpRequest request_;
  HttpResponse refusal_;
  bool refused_ = false;
  bool header_done_ = false;
  std::size_t header_seen_ = 0;  // bytes
  bool expects_continue_ = false;
  int hosts_ = 0;
  OriginFields origin_fields_;
  std::uint64_t body_seen_ = 0;
};

}  // namespace decree::net
