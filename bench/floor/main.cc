// The baseline of large.py's row "floor": the least work that keeps three durable RocksDB replicas
// behind HTTP. One thread leads forever, and two follow over loopback. A put reads the old row, as
// a versioned write must. There are no shards, elections, sessions or recovery: this is not a
// store.
//
//   decree-bench-floor DIRECTORY PORT KEYS VALUE_BYTES
#include <rocksdb/write_batch.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <deque>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "bench/floor/floor_store.h"
#include "bench/load/loopback.h"

namespace decree::bench {
namespace {

using FrameSize = std::uint32_t;

std::uint64_t NumberAt(std::string_view text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// Blocks until all is sent. A client that has left is noticed by the next read.
void SendTo(int socket, std::string_view bytes) {
  send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
}

void ReceiveAll(int socket, void* into, std::size_t bytes) {
  Require(recv(socket, into, bytes, MSG_WAITALL) == static_cast<ssize_t>(bytes),
          "a replica's connection has ended");
}

int Listen(int port) {
  const sockaddr_in address{
      AF_INET, htons(static_cast<std::uint16_t>(port)), {htonl(INADDR_LOOPBACK)}};
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  if (listener < 0) Abort("failed to create a socket");
  const int on = 1;  // accepted sockets inherit TCP_NODELAY
  Require(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
              setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
              bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
              listen(listener, SOMAXCONN) == 0,
          "failed to listen on port " + std::to_string(port));
  return listener;
}

// Acknowledges each batch with one byte, once it is durable.
[[noreturn]] void Follow(FloorStore& store, int leader) {
  for (;;) {
    FrameSize size = 0;
    ReceiveAll(leader, &size, sizeof size);
    std::string batch(size, '\0');
    ReceiveAll(leader, batch.data(), size);
    store.Sync(batch);
    SendTo(leader, "+");
    store.Apply(std::move(batch));
  }
}

class FloorLeader {
 public:
  // The first two connections must be those of the followers.
  FloorLeader(FloorStore& store, int listener) : store_(store), listener_(listener) {
    Watch(listener_);
    for (Follower& follower : followers_) follower.socket = Accept();
  }

  [[noreturn]] void Run() {
    for (std::array<epoll_event, 128> events{};;) {
      const int ready = epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), -1);
      for (int i = 0; i < ready; ++i) OnReadable(events.at(i).data.fd);
      Commit();
      Replicate();
    }
  }

 private:
  static constexpr std::size_t kMaxBatchesInFlight = 2;
  struct Follower {
    int socket = -1;
    std::size_t acknowledged = 0;  // batches
  };
  struct Batch {
    std::string rows;
    std::vector<int> clients;
  };

  void Watch(int socket) const {
    epoll_event event{EPOLLIN, {.fd = socket}};
    Require(epoll_ctl(epoll_, EPOLL_CTL_ADD, socket, &event) == 0, "failed to watch a socket");
  }

  int Accept() const {
    const int socket = accept(listener_, nullptr, nullptr);
    Watch(socket);
    return socket;
  }

  void OnReadable(int socket) {
    if (socket == listener_) return unparsed_[Accept()].clear();
    const ssize_t got = read(socket, buffer_.data(), buffer_.size());
    const auto follower = std::ranges::find(followers_, socket, &Follower::socket);
    if (got <= 0) {
      Require(follower == followers_.end(), "a follower has left");
      Forget(socket);
    } else if (follower != followers_.end()) {
      follower->acknowledged += static_cast<std::size_t>(got);
    } else {
      std::string& request = unparsed_[socket].append(buffer_.data(), got);
      if (Serve(socket, request)) request.clear();
    }
  }

  // The next client may get the same descriptor, and must not get these responses.
  void Forget(int socket) {
    std::erase(next_clients_, socket);
    for (Batch& batch : in_flight_) std::erase(batch.clients, socket);
    close(socket);
  }

  // False: the request is not complete. Clients send one at a time, as wrk does.
  bool Serve(int client, std::string_view request) {
    constexpr std::size_t kKeyStart = std::string_view("PUT /v1/kv/").size();
    constexpr std::string_view kLength = "Content-Length: ";
    const std::size_t header_end = request.find("\r\n\r\n");
    if (header_end == std::string_view::npos) return false;
    const std::string_view body = request.substr(header_end + 4);
    const std::size_t length = request.substr(0, header_end).find(kLength);
    const bool is_put = length != std::string_view::npos;
    if (is_put && body.size() < NumberAt(request.substr(length + kLength.size()))) return false;
    const std::string_view key =
        request.substr(kKeyStart, request.find(' ', kKeyStart) - kKeyStart);
    const bool found = store_.Get(key, value_);
    if (is_put) {
      Require(next_rows_.Put({key.data(), key.size()}, {body.data(), body.size()}).ok(),
              "failed to add to a batch");
      next_clients_.push_back(client);
    } else if (found) {
      response_.assign("HTTP/1.1 200 OK\r\n").append(kLength).append(std::to_string(value_.size()));
      SendTo(client, response_.append("\r\n\r\n").append(value_));
    } else {
      SendTo(client, "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n");
    }
    return true;
  }

  void Commit() {
    while (committed_ < std::max(followers_[0].acknowledged, followers_[1].acknowledged)) {
      Batch& batch = in_flight_.front();
      for (const int client : batch.clients) {
        SendTo(client, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
      }
      store_.Apply(std::move(batch.rows));
      in_flight_.pop_front();
      ++committed_;
    }
  }

  void Replicate() {
    if (next_rows_.Count() == 0 || in_flight_.size() == kMaxBatchesInFlight) return;
    const std::string& rows = next_rows_.Data();
    const auto size = static_cast<FrameSize>(rows.size());
    const std::string frame = std::string(reinterpret_cast<const char*>(&size), sizeof size) + rows;
    for (const Follower& follower : followers_) SendTo(follower.socket, frame);
    store_.Sync(rows);
    in_flight_.push_back({rows, std::exchange(next_clients_, {})});
    next_rows_.Clear();
  }

  FloorStore& store_;
  const int listener_;
  const int epoll_ = epoll_create1(EPOLL_CLOEXEC);
  std::array<Follower, 2> followers_;
  std::unordered_map<int, std::string> unparsed_;
  rocksdb::WriteBatch next_rows_;
  std::vector<int> next_clients_;
  std::deque<Batch> in_flight_;
  std::size_t committed_ = 0;
  std::array<char, std::size_t{64} << 10> buffer_{};
  std::string value_;
  std::string response_;
};

}  // namespace
}  // namespace decree::bench

int main(int argc, char** argv) {
  using decree::bench::FloorStore;
  using decree::bench::NumberAt;
  decree::bench::Require(argc == 5 && NumberAt(argv[3]) > 0,
                         "usage: decree-bench-floor DIRECTORY PORT KEYS VALUE_BYTES");
  const auto port = static_cast<int>(NumberAt(argv[2]));
  std::deque<FloorStore> stores;
  for (const char* name : {"/leader", "/follower1", "/follower2"}) {
    stores.emplace_back(argv[1] + std::string(name), NumberAt(argv[3]), NumberAt(argv[4]));
  }
  const int listener = decree::bench::Listen(port);
  for (const std::size_t follower : {1, 2}) {
    const int link = decree::bench::ConnectToLoopback(port);
    std::thread(decree::bench::Follow, std::ref(stores[follower]), link).detach();
  }
  decree::bench::FloorLeader leader(stores.front(), listener);
  std::cout << "ready" << std::endl;
  leader.Run();
}
