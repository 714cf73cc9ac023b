#include "bench/load/http_pool.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "bench/load/loopback.h"

namespace decree::bench {
namespace {

constexpr std::size_t kPoolConnections = 240;

bool IsWholeResponse(const std::string& bytes) {
  constexpr std::string_view kLength = "\r\nContent-Length: ";
  const std::size_t head_end = bytes.find("\r\n\r\n");
  if (head_end == std::string::npos) return false;
  const std::size_t length = bytes.find(kLength);
  const std::size_t body =
      length < head_end ? std::stoul(bytes.substr(length + kLength.size(), 20)) : 0;
  return bytes.size() >= head_end + 4 + body;
}

}  // namespace

HttpPool::HttpPool(const std::vector<int>& ports) : poll_(epoll_create1(0)) {
  for (std::size_t i = 0; i < kPoolConnections; ++i) {
    Connection& connection = connections_.emplace_back();
    connection.descriptor = ConnectToLoopback(ports[i % ports.size()]);
    epoll_event event{EPOLLIN, {.ptr = &connection}};
    Require(epoll_ctl(poll_, EPOLL_CTL_ADD, connection.descriptor, &event) == 0,
            "failed to poll a connection");
    idle_.push_back(&connection);
  }
  reader_ = std::thread([this] { ReadResponses(); });
}

HttpPool::~HttpPool() {
  shutdown(connections_.front().descriptor, SHUT_RDWR);
  reader_.join();
  for (const Connection& connection : connections_) close(connection.descriptor);
  close(poll_);
}

void HttpPool::Send(std::string_view key, std::optional<std::string_view> value, Done done) {
  const std::string_view body = value.value_or("");
  std::string bytes = value ? "PUT /v1/kv/" : "GET /v1/kv/";
  bytes.append(key).append(" HTTP/1.1\r\nHost: localhost\r\nContent-Length: ");
  bytes.append(std::to_string(body.size())).append("\r\n\r\n").append(body);
  {
    const std::lock_guard lock(mutex_);
    waiting_.push_back({std::move(bytes), std::move(done)});
  }
  SendWaiting();
}

void HttpPool::SendWaiting() {
  std::unique_lock lock(mutex_);
  if (waiting_.empty() || idle_.empty()) return;
  Request request = std::move(waiting_.front());
  waiting_.pop_front();
  Connection& connection = *idle_.front();
  idle_.pop_front();
  connection.done = std::move(request.done);
  lock.unlock();
  const std::string& bytes = request.bytes;
  const ssize_t sent = send(connection.descriptor, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  Require(std::cmp_equal(sent, bytes.size()), "failed to send an HTTP request");
}

void HttpPool::ReadResponses() {
  std::array<epoll_event, kPoolConnections> events{};
  for (;;) {
    const int ready = epoll_wait(poll_, events.data(), static_cast<int>(events.size()), -1);
    for (int i = 0; i < ready; ++i) {
      if (!Read(*static_cast<Connection*>(events[static_cast<std::size_t>(i)].data.ptr))) return;
    }
  }
}

// False: the pool is closing.
bool HttpPool::Read(Connection& connection) {
  std::array<char, 4096> buffer{};
  const ssize_t got = read(connection.descriptor, buffer.data(), buffer.size());
  std::unique_lock lock(mutex_);
  if (got <= 0) {
    Require(&connection == &connections_.front() && idle_.size() == connections_.size(),
            "a node closed an HTTP connection");
    return false;
  }
  connection.received.append(buffer.data(), static_cast<std::size_t>(got));
  if (!IsWholeResponse(connection.received)) return true;
  const std::string response = std::exchange(connection.received, {});
  const Done done = std::exchange(connection.done, nullptr);
  idle_.push_back(&connection);
  lock.unlock();
  SendWaiting();
  done(response.starts_with("HTTP/1.1 2") ? std::string_view() : response);
  return true;
}

}  // namespace decree::bench
