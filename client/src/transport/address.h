// "host:port", as nodes tell where they are; an IPv6 address stands in brackets.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>

namespace decree::client {

// Without the brackets.
inline std::string HostOf(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

// 0: there is none.
inline std::uint16_t PortOf(const std::string& address) {
  std::uint16_t port = 0;
  const std::size_t begin = address.rfind(':') + 1;  // 0 without a colon
  std::from_chars(address.data() + begin, address.data() + address.size(), port);
  return port;
}

}  // namespace decree::client
