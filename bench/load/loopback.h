// What the Valkey client and the floor program share. Any failure ends the process.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>
#include <string_view>

namespace decree::bench {

[[noreturn]] inline void Abort(std::string_view problem) {
  std::cerr << "error: " << problem << std::endl;
  std::_Exit(1);
}

inline void Require(bool condition, std::string_view problem) {
  if (!condition) Abort(problem);
}

// Returns the descriptor.
inline int ConnectToLoopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int descriptor = socket(AF_INET, SOCK_STREAM, 0);
  const int on = 1;
  if (descriptor < 0) Abort("failed to create a socket");
  Require(setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
              connect(descriptor, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0,
          "failed to connect to port " + std::to_string(port));
  return descriptor;
}

}  // namespace decree::bench
