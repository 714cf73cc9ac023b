// A minimal client of a Valkey cluster on loopback: GET and SET, pipelined over one connection per
// primary. It follows MOVED, the only redirect that atomic slot migration causes.
#pragma once

#include <cstdio>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

#include "bench/cluster/load/transport.h"

namespace decree::bench {

// Thread-safe. Callbacks run on its own threads. A broken connection ends the process.
class ValkeyClient {
 public:
  explicit ValkeyClient(int port);  // of any primary
  ~ValkeyClient();                  // No request may be in flight.

  // A KeyTransport without scans, whose replies carry no value. Keys must have no {tag}.
  void Send(const cli::KeyRequest& request, cli::KeyReply done);

 private:
  struct Request {
    std::size_t slot = 0;
    std::string bytes;
    cli::KeyReply done;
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
