#include "server/net/acceptor.h"

#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <limits>
#include <utility>

#include "kv/dial/private_socket.h"
#include "server/net/acceptor_impl.h"
#include "server/net/address.h"
#include "server/net/throttled_log.h"

namespace decree::net {
namespace {

constexpr Duration kPauseAfterError = 100ms;  // out of descriptors: others must close some first
constexpr Duration kRoundTrip = 10ms;  // for a TCP handshake, which we cannot observe
constexpr std::uint64_t kMaxConnections = 65'536;
constexpr std::uint64_t kMinConnections = 8;
constexpr std::uint64_t kOwnDescriptors = 64;  // event loops, listening sockets, links to peers

Result<tcp::endpoint> Resolve(Runtime& runtime, const std::string& address) {
  const auto parsed = ParseHostPort(address);
  if (!parsed) return parsed.error();
  boost::system::error_code error;
  const auto numeric = asio::ip::make_address(parsed->host, error);
  if (!error) return tcp::endpoint(numeric, parsed->port);
  tcp::resolver resolver(runtime.worker(0).io());
  const auto found =
      resolver.resolve(parsed->host, std::to_string(parsed->port), tcp::resolver::passive, error);
  if (error || found.empty()) {
    return Error(Errc::kIo, "cannot resolve '" + parsed->host + "': " + error.message());
  }
  return found.begin()->endpoint();
}

// For logs, and to count by. Whoever has one address of IPv6 has the 2^64 around it.
std::string AddressOf(const tcp::socket& socket) {
  boost::system::error_code error;
  const asio::ip::address address = socket.remote_endpoint(error).address();
  if (error || !address.is_v6()) return address.to_string();
  if (address.to_v6().is_v4_mapped()) {
    return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string();
  }
  auto bytes = address.to_v6().to_bytes();
  if (!address.is_loopback()) std::fill(bytes.begin() + 8, bytes.end(), 0);
  return asio::ip::address_v6(bytes).to_string();
}

// A connection until TLS is agreed on.
struct Handshake {
  Wire wire;
  std::shared_ptr<Seat> seat;  // null: it had to give it up
};

// The other side has sent what is no TLS, or shown a wrong certificate: it gets to read why, which
// closing with unread bytes would prevent.
void Dismiss(std::shared_ptr<Handshake> failed) {
  struct Rest {
    std::shared_ptr<Handshake> failed;
    std::array<char, 4096> bytes;
    static void Read(const std::shared_ptr<Rest>& rest) {
      rest->failed->wire.socket().async_read_some(
          asio::buffer(rest->bytes), [rest](boost::system::error_code error, std::size_t) {
            if (!error) Read(rest);
          });
    }
  };
  boost::system::error_code ignored;
  failed->wire.socket().shutdown(tcp::socket::shutdown_send, ignored);
  Rest::Read(std::make_shared<Rest>(Rest{std::move(failed), {}}));
}

}  // namespace

struct Acceptor::Impl : std::enable_shared_from_this<Acceptor::Impl> {
  Impl(Runtime& r, LogSink l, std::size_t most, Guard* g, Duration moment)
      : runtime(r),
        log(Throttled(std::move(l))),
        max_connections(most),
        guard(g),
        acceptor(r.worker(0).io()),
        seats(std::make_shared<Seats>(r, moment)) {}

  Status Listen(const tcp::endpoint& endpoint);
  void Accept();
  void OnReadable();
  void AcceptQueued();
  void Close();
  void RefuseNewConnections();
  void CloseAfterHandshakes(Instant deadline, std::function<void()> done);
  void OnSocket(Worker& worker, tcp::socket socket);
  void Admit(Worker& worker, tcp::socket socket, bool crowded);
  void Secure(Worker& worker, std::shared_ptr<const TlsContext> tls, tcp::socket socket,
              std::shared_ptr<Seat> seat, bool crowded);
  void OnError(const boost::system::error_code& error);
  void Tell(bool& told, const std::string& what);

  Runtime& runtime;
  const LogSink log;
  const std::size_t max_connections;
  Guard* const guard;
  tcp::acceptor acceptor;  // on worker 0
  HostPort bound;
  std::function<void(Accepted)> on_accept;
  const std::shared_ptr<Seats> seats;
  std::size_t next_worker = 0;
  std::atomic<std::size_t> handshakes = 0;  // connections accepted and not yet handed over
  // The same trouble is logged once.
  bool told_error = false;
  bool told_room = false;
  bool told_full = false;
};

Status Acceptor::Impl::Listen(const tcp::endpoint& endpoint) {
  boost::system::error_code error;
  const auto fail = [&](const char* what) {
    const HostPort address{endpoint.address().to_string(), endpoint.port()};
    return Error(Errc::kIo,
                 std::string("cannot ") + what + " " + ToString(address) + ": " + error.message());
  };
  error = OpenPrivately(acceptor, endpoint.protocol());
  if (error) return fail("open a socket for");
  acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(1024, error);
  if (error) return fail("listen on");
  const tcp::endpoint local = acceptor.local_endpoint();
  bound = {local.address().to_string(), local.port()};
  return {};
}

void Acceptor::Impl::Accept() {
  if (!acceptor.is_open()) return;
  acceptor.async_wait(tcp::acceptor::wait_read,
                      [self = shared_from_this()](boost::system::error_code error) {
                        if (!error) return self->OnReadable();
                        if (error != asio::error::operation_aborted) self->OnError(error);
                      });
}

void Acceptor::Impl::OnReadable() {
  if (!acceptor.is_open()) return;
  Worker& worker = runtime.worker(next_worker % runtime.size());
  tcp::socket socket(worker.io());
  const boost::system::error_code error = AcceptPrivately(acceptor, socket);
  if (error == asio::error::would_block) return Accept();
  if (error) return OnError(error);
  ++next_worker;
  OnSocket(worker, std::move(socket));
}

// A client whose connection is made does not know that nobody has taken it yet, and may have asked.
void Acceptor::Impl::AcceptQueued() {
  boost::system::error_code error;
  while (!error && on_accept) {
    Worker& worker = runtime.worker(next_worker++ % runtime.size());
    tcp::socket socket(worker.io());
    error = AcceptPrivately(acceptor, socket);
    if (!error) Admit(worker, std::move(socket), false);
  }
}

void Acceptor::Impl::Close() {
  AcceptQueued();
  boost::system::error_code error;
  // Frees the port even if a child that was started a moment ago still has the descriptor.
  if (acceptor.is_open()) ::shutdown(acceptor.native_handle(), SHUT_RDWR);
  acceptor.close(error);
}

// Closing a listening socket resets the connections in its queue, and their clients may have sent
// a request. A socket bound to an interface that does not exist keeps its queue and its handshakes,
// while the kernel refuses new connections. Before Linux 5.7 this fails without CAP_NET_RAW, and
// the port then accepts until it closes.
void Acceptor::Impl::RefuseNewConnections() {
  const int no_interface = std::numeric_limits<int>::max();
  ::setsockopt(acceptor.native_handle(), SOL_SOCKET, SO_BINDTOIFINDEX, &no_interface,
               sizeof no_interface);
}

void Acceptor::Impl::CloseAfterHandshakes(Instant deadline, std::function<void()> done) {
  Worker& worker = runtime.worker(0);
  worker.RunAt(std::min(deadline, worker.Now() + kRoundTrip),
               [self = shared_from_this(), &worker, deadline, done = std::move(done)] {
                 self->AcceptQueued();
                 if (self->handshakes > 0 && worker.Now() < deadline) {
                   return self->CloseAfterHandshakes(deadline, done);
                 }
                 self->Close();
                 if (done) done();
               });
}

// The next one is accepted once this one has its seat: so a crowd is counted right.
void Acceptor::Impl::OnSocket(Worker& worker, tcp::socket socket) {
  const std::size_t taken = seats->taken();
  if (taken < max_connections / 2) told_error = told_room = told_full = false;
  if (taken < max_connections - max_connections / 4) {
    Admit(worker, std::move(socket), false);
    return Accept();
  }
  const auto held = std::make_shared<tcp::socket>(std::move(socket));
  ++handshakes;
  seats->MakeRoom([self = shared_from_this(), &worker, held](bool made) {
    if (made) {
      self->Tell(self->told_room,
                 "is near its connection limit: each new connection closes the longest-idle one");
    }
    self->Admit(worker, std::move(*held), !made);
    --self->handshakes;
    self->Accept();
  });
}

void Acceptor::Impl::Admit(Worker& worker, tcp::socket socket, bool crowded) {
  if (seats->taken() >= max_connections) {
    return Tell(told_full, "has " + std::to_string(max_connections) +
                               " connections, none of them idle, and is rejecting new ones; raise "
                               "the open file limit (ulimit -n)");
  }
  auto held = std::make_shared<tcp::socket>(std::move(socket));
  ++handshakes;
  worker.Post([this, self = shared_from_this(), &worker, held = std::move(held),
               seat = std::make_shared<Seat>(seats, worker.index()), crowded]() mutable {
    auto tls = guard == nullptr ? nullptr : guard->tls();
    if (tls) return Secure(worker, std::move(tls), std::move(*held), std::move(seat), crowded);
    Visitor visitor;
    if (guard != nullptr && guard->closed()) visitor.address = AddressOf(*held);
    on_accept({worker, Wire(std::move(*held)), std::move(seat), crowded, guard, visitor});
    --handshakes;
  });
}

void Acceptor::Impl::Secure(Worker& worker, std::shared_ptr<const TlsContext> tls,
                            tcp::socket socket, std::shared_ptr<Seat> seat, bool crowded) {
  const std::string remote = AddressOf(socket);
  const auto begun =
      std::make_shared<Handshake>(Handshake{Wire(std::move(socket)), std::move(seat)});
  // Once the connection is handed over nobody holds this any more.
  worker.RunAt(worker.Now() + guard->handshake_timeout, [held = std::weak_ptr(begun)] {
    if (const auto late = held.lock()) late->wire.Close();
  });
  begun->seat->Offer([held = std::weak_ptr(begun)] {
    const auto idle = held.lock();
    if (!idle) return false;
    idle->wire.Close();
    idle->seat.reset();
    return true;
  });
  // One that is under way when the event loops go must not be the last to hold the port: its socket
  // is of another loop.
  begun->wire.StartTls(tls->NewAccepted(), true,
                       [this, port = weak_from_this(), &worker, begun, crowded,
                        remote](const boost::system::error_code& error) {
                         const auto self = port.lock();
                         if (!self) return;
                         if (!error && begun->seat) {
                           const Visitor visitor{begun->wire.identity(), remote};
                           on_accept({worker, std::move(begun->wire), std::move(begun->seat),
                                      crowded, guard, visitor});
                         }
                         --handshakes;
                         if (!error || !begun->seat) return;
                         if (log) {
                           log(LogLevel::kInfo, "TLS handshake failed with " + remote +
                                                    " on port " + std::to_string(bound.port) +
                                                    ": " + begun->wire.WhyNot(error));
                         }
                         Dismiss(begun);
                       });
}

void Acceptor::Impl::Tell(bool& told, const std::string& what) {
  if (std::exchange(told, true) || !log) return;
  log(LogLevel::kWarn, "port " + std::to_string(bound.port) + " " + what);
}

void Acceptor::Impl::OnError(const boost::system::error_code& error) {
  if (!std::exchange(told_error, true) && log)
    log(LogLevel::kError, "cannot accept a connection: " + error.message());
  Worker& worker = runtime.worker(0);
  worker.RunAt(worker.Now() + kPauseAfterError, [self = shared_from_this()] { self->Accept(); });
}

std::uint64_t DescriptorsForRows(std::uint64_t descriptors) {
  return descriptors / 4 + std::min<std::uint64_t>(descriptors, 8192) / 2;
}

std::size_t ConnectionsPerPort(std::uint64_t descriptors) {
  const std::uint64_t ours = descriptors - DescriptorsForRows(descriptors);
  const std::uint64_t ports = ours > kOwnDescriptors ? ours - kOwnDescriptors : 0;
  return std::clamp(ports / 2, kMinConnections, kMaxConnections);
}

std::size_t ConnectionsAllowed() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return kMinConnections;
  return ConnectionsPerPort(limit.rlim_cur);
}

Acceptor::Acceptor(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Acceptor::~Acceptor() = default;

Result<std::unique_ptr<Acceptor>> Acceptor::Bind(Runtime& runtime, const std::string& address,
                                                 LogSink log, std::size_t max_connections,
                                                 Guard* guard, Duration moment) {
  const auto endpoint = Resolve(runtime, address);
  if (!endpoint) return endpoint.error();
  if (max_connections == 0) max_connections = ConnectionsAllowed();
  auto impl = std::make_shared<Impl>(runtime, std::move(log), max_connections, guard, moment);
  const Status listening = impl->Listen(*endpoint);
  if (!listening) return listening.error();
  return std::unique_ptr<Acceptor>(new Acceptor(std::move(impl)));
}

const HostPort& Acceptor::bound() const { return impl_->bound; }

void Acceptor::Start(std::function<void(Accepted)> on_accept) {
  impl_->on_accept = std::move(on_accept);
  impl_->runtime.worker(0).Post([impl = impl_] { impl->Accept(); });
}

void Acceptor::Stop(Duration grace, std::function<void()> done) {
  impl_->runtime.worker(0).Post([impl = impl_, grace, done = std::move(done)] {
    impl->RefuseNewConnections();
    if (grace > Duration{0}) {
      return impl->CloseAfterHandshakes(impl->runtime.worker(0).Now() + grace, done);
    }
    impl->Close();
    if (done) done();
  });
}

}  // namespace decree::net
