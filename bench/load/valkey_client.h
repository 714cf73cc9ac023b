// A minimal client of a Valkey cluster on loopback: GET and SET, pipelined over one connection per
// primary. It follows MOVED, the only redirect that atomic slot migration causes.
#pragma once

#include <cstdint>
#include <cstdio>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace decree::bench {

// Thread-safe. Callbacks run on its own threads. A broken connection ends the process.
class ValkeyClient {
 public:
  using Done = std::function<void(std::string_view error)>;  // empty on success

  explicit ValkeyClient(int port);  // of any primary
  ~ValkeyClient();                  // No request may be in flight.

  // Without a value, this is a GET, for which a missing key is an error. Keys have no {tag}.
  void Send(std::string_view key, std::optional<std::string_view> value, Done done);

 private:
  struct Request {
    std::size_t slot = 0;
    std::string bytes;
    Done done;
  };
  struct Connection {
    std::FILE* stream = nullptr;  // for reading; writes use its descriptor
    std::deque<Request> pending;
    std::thread reader;
  };

  void Route(Request request, std::optional<int> moved_to);
  Connection& Connect(int port);
  void ReadReplies(Connection& connection);

  std::mutex mutex_;
  std::vector<int> port_of_slot_;
  std::map<int, Connection> connections_;
};

}  // namespace decree::bench
