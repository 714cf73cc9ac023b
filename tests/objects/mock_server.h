// An HTTP server on loopback that sends whatever a test tells it to.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "kv/auth/tls_context.h"

namespace decree::objects {

// The server's end of a connection, after the head of a request has arrived.
class MockPeer {
 public:
  MockPeer(int fd, ssl_st* session) : fd_(fd), session_(session) {}

  const std::string& head() const { return head_; }
  bool Has(std::string_view part) const { return head_.find(part) != std::string::npos; }
  std::string ServerName() const;  // from the TLS handshake

  bool ReadHead();
  std::string ReadBody();
  bool Send(std::string_view bytes);
  void Close();
  // True if the client closes the connection within the time; -1 is without limit.
  bool AwaitClose(int timeout_ms = -1);

 private:
  std::string Read(std::size_t size);

  const int fd_;
  ssl_st* const session_;
  std::string head_;
};

class MockServer {
 public:
  using Handler = std::function<void(MockPeer&)>;

  explicit MockServer(Handler handler, std::shared_ptr<const TlsContext> tls = nullptr);
  ~MockServer();
  MockServer(const MockServer&) = delete;
  MockServer& operator=(const MockServer&) = delete;

  std::uint16_t port() const { return port_; }
  int connections() const { return connections_; }
  int requests() const { return requests_; }

 private:
  void Accept();
  void Serve(int fd);

  const Handler handler_;
  const std::shared_ptr<const TlsContext> tls_;
  const int listener_;
  std::uint16_t port_ = 0;
  std::atomic<int> connections_{0};
  std::atomic<int> requests_{0};
  std::vector<int> sockets_;  // these two belong to `acceptor_` until it has ended
  std::vector<std::thread> threads_;
  std::thread acceptor_;
};

// With Content-Length, and with the present Date plus `skew_s`. Each of `headers` ends in CRLF.
std::string Response(int status, std::string_view body = {}, std::string_view headers = {},
                     int skew_s = 0);

}  // namespace decree::objects
