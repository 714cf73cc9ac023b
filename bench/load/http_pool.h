// Gets and puts over a pool of HTTP connections to several nodes on loopback, which are used in
// turn. It costs little CPU time, because the load shares its cores with the servers.
#pragma once

#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace decree::bench {

// Thread-safe. Callbacks run on its own thread. A broken connection ends the process.
class HttpPool {
 public:
  using Done = std::function<void(std::string_view error)>;  // empty on success

  explicit HttpPool(const std::vector<int>& ports);
  ~HttpPool();  // No request may be in flight.

  // Without a value, this is a get, for which a missing key is an error. The key is not encoded.
  void Send(std::string_view key, std::optional<std::string_view> value, Done done);

 private:
  struct Request {
    std::string bytes;
    Done done;
  };
  struct Connection {
    int descriptor = -1;
    std::string received;
    Done done;
  };

  void SendWaiting();
  void ReadResponses();
  bool Read(Connection& connection);

  int poll_ = -1;
  std::mutex mutex_;
  std::deque<Connection> connections_;
  std::deque<Connection*> idle_;
  std::deque<Request> waiting_;
  std::thread reader_;
};

}  // namespace decree::bench
