// A listening port: bound at once, so that its number is known; accepts when started and spreads
// the connections over the workers, up to a bound. Where three quarters of it are taken, whoever
// comes gets the seat of the connection that has been idle for longest.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "decree/result.h"
#include "kv/base/log_sink.h"
#include "server/net/address.h"
#include "server/net/runtime.h"

namespace decree::net {

// How a process's descriptors are divided. Replicas would stop without theirs, so they get three
// quarters of the first 8,192 and a quarter of the rest. Two ports share what is left.
std::uint64_t DescriptorsForRows(std::uint64_t descriptors);
std::size_t ConnectionsPerPort(std::uint64_t descriptors);
std::size_t ConnectionsAllowed();  // the same of this process

class Guard;

class Acceptor {
 public:
  // kIo naming the address: in use, not this machine's; kInvalidArgument: no HOST:PORT.
  // `max_connections` 0: what this process's descriptor limit allows. A guard that has certificates
  // (it outlives the port): connections are handed over once TLS is agreed on. Who was idle for
  // only a `moment` keeps its seat.
  static Result<std::unique_ptr<Acceptor>> Bind(Runtime& runtime, const std::string& address,
                                                LogSink log, std::size_t max_connections = 0,
                                                Guard* guard = nullptr, Duration moment = 1s);
  ~Acceptor();
  const HostPort& bound() const;  // with the real port, where 0 was asked for

  struct Accepted;                                      // acceptor_impl.h
  void Start(std::function<void(Accepted)> on_accept);  // which runs on the accepted's worker
  // Refuses new connections and hands over those that have arrived, then closes the port.
  // Handshakes in progress get up to `grace` to finish, those of TCP at least 10 ms of it. `done`
  // runs on worker 0. Any thread.
  void Stop(Duration grace = Duration{0}, std::function<void()> done = {});

 private:
  struct Impl;
  explicit Acceptor(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace decree::net
