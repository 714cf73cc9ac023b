// A KeyTransport over a fixed number of HTTP connections, which are spread over the nodes. When a
// connection fails, its request goes to the next node, unless that could apply a write twice.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "bench/cluster/load/transport.h"
#include "client/src/transport/keys.h"

namespace decree::cli {

class HttpPool {
 public:
  struct Options {
    std::size_t connections = 240;  // further requests wait
    client::Keys keys;
    bool idempotent = false;  // puts carry an Idempotency-Key, so they can be repeated too
    bool per_node = false;    // each address gets that many connections
  };

  HttpPool(const std::vector<std::string>& addresses, const Options& options);
  ~HttpPool();  // No request may be in flight.

  void SetAddresses(const std::vector<std::string>& addresses);  // HOST:PORT; at least one
  KeyTransport transport();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace decree::cli
