#include "kv/dial/private_socket.h"

#include <sys/socket.h>

#include <cerrno>

#include "kv/base/host_process.h"

namespace decree {
namespace {

using boost::asio::ip::tcp;

template <class Socket>
boost::system::error_code AssignDescriptor(Socket& socket, tcp protocol, int descriptor) {
  if (descriptor < 0) return {errno, boost::system::system_category()};
  boost::system::error_code error;
  socket.assign(protocol, descriptor, error);
  if (error) CloseForThisProcess(descriptor);
  return error;
}

int NewSocket(tcp protocol, int flags) {
  return OpenForThisProcess(
      [&] { return ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC | flags, 0); });
}

}  // namespace

boost::system::error_code OpenPrivately(tcp::socket& socket, tcp protocol) {
  return AssignDescriptor(socket, protocol, NewSocket(protocol, 0));
}

boost::system::error_code OpenPrivately(tcp::acceptor& acceptor, tcp protocol) {
  return AssignDescriptor(acceptor, protocol, NewSocket(protocol, SOCK_NONBLOCK));
}

boost::system::error_code AcceptPrivately(tcp::acceptor& acceptor, tcp::socket& socket) {
  for (;;) {
    sockaddr_storage peer{};
    socklen_t size = sizeof peer;
    const int descriptor = OpenForThisProcess([&] {
      return ::accept4(acceptor.native_handle(), reinterpret_cast<sockaddr*>(&peer), &size,
                       SOCK_CLOEXEC);
    });
    if (descriptor < 0 && (errno == ECONNABORTED || errno == EPROTO || errno == EINTR)) continue;
    return AssignDescriptor(socket, peer.ss_family == AF_INET6 ? tcp::v6() : tcp::v4(), descriptor);
  }
}

}  // namespace decree
