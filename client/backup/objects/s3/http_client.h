// A blocking HTTP/1.1 client for one server. It is thread-safe, and keeps connections alive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "client/backup/objects/s3/settings.h"
#include "kv/auth/tls_context.h"
#include "kv/base/time.h"
#include "kv/dial/resolver.h"

namespace decree::objects {

struct HttpTimeouts {
  Duration connect = 10s;  // for each of the name lookup, the connection and the TLS handshake
  Duration idle = 30s;     // without a byte in either direction
  // An exchange may take `grace`, and one more second for each `min_bytes_per_s` that it has moved.
  Duration grace = 60s;
  std::uint64_t min_bytes_per_s = 8192;
};

struct HttpRequest {
  std::string method;
  std::string target;
  std::map<std::string, std::string> headers;  // without Content-Length
  std::string_view body;
  std::size_t max_response_bytes = 0;
};

struct HttpResponse {
  unsigned status = 0;
  std::string date;  // these four are headers; empty if missing
  std::string content_range;
  std::string bucket_region;
  std::string retry_after;
  std::string body;
  bool has_length = false;  // false: the connection's end was the body's, so it may be cut short
};

class HttpClient {
 public:
  // `tls` is null for plain HTTP.
  HttpClient(Endpoint endpoint, std::shared_ptr<const TlsContext> tls, HttpTimeouts timeouts,
             std::shared_ptr<Resolver> resolver);
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // The request must be safe to repeat: it is sent again if a kept connection turns out to be
  // closed. kUnavailable: another try may succeed. kImpossible: it will not. kCancelled: see
  // Interrupted().
  Result<HttpResponse> Send(const HttpRequest& request);

 private:
  class Connection;

  std::unique_ptr<Connection> TakeIdle();
  Result<HttpResponse> SendOnAnyConnection(const HttpRequest& request);
  void Keep(std::unique_ptr<Connection> connection);

  const Endpoint endpoint_;
  const std::shared_ptr<const TlsContext> tls_;
  const HttpTimeouts timeouts_;
  const std::shared_ptr<Resolver> resolver_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<Connection>> idle_;  // the most recently used is last
};

// What HttpClient needs as `tls`: null for plain HTTP. An empty `ca_file` means the system's CAs.
Result<std::shared_ptr<const TlsContext>> LoadTlsFor(const Endpoint& endpoint,
                                                     const std::string& ca_file);

}  // namespace decree::objects
