// Opens the TCP connections of one link, for nodes and clients alike. The addresses of a name are
// tried with staggered starts (as in RFC 8305), each with its own deadline, and the first to
// connect wins. Use on the executor's thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "decree/result.h"
#include "kv/base/executor.h"
#include "kv/dial/resolver.h"

namespace decree {

class Dialer {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using Done = std::function<void(Result<Socket>)>;

  // `executor` runs `io`. `timeout` applies separately to the lookup and to each address.
  Dialer(Executor& executor, boost::asio::io_context& io, std::shared_ptr<Resolver> resolver,
         Duration timeout);
  ~Dialer();
  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;

  // `done` runs once and never inside this call, unless Cancel or another Dial comes first. If the
  // lookup fails or is slow, the last known addresses are used.
  void Dial(const std::string& host, std::uint16_t port, Done done);
  void Cancel();

 private:
  class Attempt;

  Executor& executor_;
  boost::asio::io_context& io_;
  const std::shared_ptr<Resolver> resolver_;
  const Duration timeout_;
  std::shared_ptr<Attempt> attempt_;
  // Tried last by the next Dial: a host that accepts connections but then hangs must not hide the
  // other addresses.
  std::string last_connected_;
};

}  // namespace decree
