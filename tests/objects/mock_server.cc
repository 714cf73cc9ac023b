#include "tests/objects/mock_server.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <ctime>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/host_process.h"

namespace decree::objects {

std::string MockPeer::ServerName() const {
  const char* const name = SSL_get_servername(session_, TLSEXT_NAMETYPE_host_name);
  return name == nullptr ? "" : name;
}

std::string MockPeer::Read(std::size_t size) {
  std::string bytes(size, '\0');
  for (std::size_t have = 0; have < size;) {
    const ssize_t count = session_ != nullptr
                              ? SSL_read(session_, &bytes[have], static_cast<int>(size - have))
                              : ::read(fd_, &bytes[have], size - have);
    if (count <= 0) return bytes.substr(0, have);
    have += static_cast<std::size_t>(count);
  }
  return bytes;
}

bool MockPeer::ReadHead() {
  for (head_.clear(); !head_.ends_with("\r\n\r\n");) {
    const std::string byte = Read(1);
    if (byte.empty()) return false;
    head_ += byte;
  }
  return true;
}

std::string MockPeer::ReadBody() {
  constexpr std::string_view kName = "content-length: ";
  return Has(kName) ? Read(std::stoul(head_.substr(head_.find(kName) + kName.size()))) : "";
}

bool MockPeer::Send(std::string_view bytes) {
  const ssize_t count = session_ != nullptr
                            ? SSL_write(session_, bytes.data(), static_cast<int>(bytes.size()))
                            : ::write(fd_, bytes.data(), bytes.size());
  return std::cmp_equal(count, bytes.size());
}

// Data that arrives after this resets the connection.
void MockPeer::Close() { ::shutdown(fd_, SHUT_RDWR); }

bool MockPeer::AwaitClose(int timeout_ms) {
  pollfd closed{fd_, POLLRDHUP, 0};
  return ::poll(&closed, 1, timeout_ms) != 0;
}

MockServer::MockServer(Handler handler, std::shared_ptr<const TlsContext> tls)
    : handler_(std::move(handler)),
      tls_(std::move(tls)),
      listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  DECREE_CHECK(::bind(listener_, generic, size) == 0 && ::listen(listener_, SOMAXCONN) == 0 &&
               ::getsockname(listener_, generic, &size) == 0);
  port_ = ntohs(address.sin_port);
  // The server's threads block SIGPIPE. The client's do not, so that it would end the test.
  acceptor_ = StartThread([this] { Accept(); });
}

MockServer::~MockServer() {
  ::shutdown(listener_, SHUT_RDWR);
  acceptor_.join();
  for (const int fd : sockets_) ::shutdown(fd, SHUT_RDWR);
  for (std::thread& thread : threads_) thread.join();
  for (const int fd : sockets_) ::close(fd);
  ::close(listener_);
}

void MockServer::Accept() {
  for (;;) {
    const int fd = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
    if (fd < 0) return;
    ++connections_;
    sockets_.push_back(fd);
    threads_.emplace_back([this, fd] { Serve(fd); });
  }
}

void MockServer::Serve(int fd) {
  const std::unique_ptr<SSL, decltype(&SSL_free)> session(tls_ ? tls_->NewAccepted() : nullptr,
                                                          SSL_free);
  if (session && (SSL_set_fd(session.get(), fd) != 1 || SSL_accept(session.get()) != 1)) return;
  MockPeer peer(fd, session.get());
  while (peer.ReadHead()) {
    ++requests_;
    handler_(peer);
    if (peer.AwaitClose(0)) return;
  }
}

std::string Response(int status, std::string_view body, std::string_view headers, int skew_s) {
  const std::time_t now = std::time(nullptr) + skew_s;
  std::tm parts{};
  std::array<char, 64> date{};
  std::strftime(date.data(), date.size(), "%a, %d %b %Y %H:%M:%S GMT", gmtime_r(&now, &parts));
  return "HTTP/1.1 " + std::to_string(status) + " Mock\r\nDate: " + date.data() +
         "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n" + std::string(headers) +
         "\r\n" + std::string(body);
}

}  // namespace decree::objects
