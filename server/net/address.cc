#include "server/net/address.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cstring>
#include <memory>
#include <vector>

#include "kv/base/url.h"
#include "kv/dial/loopback.h"
#include "server/net/asio.h"

namespace decree::net {

Result<HostPort> ParseHostPort(std::string_view text) {
  const auto address = url::ParseAddress(text);
  if (address && !address->host.empty()) return HostPort{address->host, address->port};
  return Error(Errc::kInvalidArgument, std::string("'").append(text).append("' is not HOST:PORT"));
}

std::string ToString(const HostPort& address) {
  const bool v6 = address.host.find(':') != std::string::npos;
  const std::string port = std::to_string(address.port);
  std::string text(v6 ? "[" : "");
  return text.append(address.host).append(v6 ? "]:" : ":").append(port);
}

bool IsUnspecified(const HostPort& address) {
  return address.host == "0.0.0.0" || address.host == "::";
}

namespace {

bool IsOfOneLink(const asio::ip::address& address) {
  return address.is_v6()
             ? address.to_v6().is_link_local()
             : address.to_v4().to_bytes()[0] == 169 && address.to_v4().to_bytes()[1] == 254;
}

asio::ip::address ToIpAddress(const sockaddr& address) {
  tcp::endpoint endpoint;
  const bool v4 = address.sa_family == AF_INET;
  std::memcpy(endpoint.data(), &address, v4 ? sizeof(sockaddr_in) : sizeof(sockaddr_in6));
  return endpoint.address();
}

// Finds only IPv4 addresses, but needs no netlink socket.
std::vector<asio::ip::address> InterfaceAddressesByIoctl() {
  constexpr std::size_t kMaxInterfaces = 256;
  std::vector<asio::ip::address> addresses;
  const int fd = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return addresses;
  std::vector<ifreq> interfaces(kMaxInterfaces);
  ifconf list{};
  list.ifc_len = static_cast<int>(interfaces.size() * sizeof(ifreq));
  list.ifc_req = interfaces.data();
  const bool listed = ::ioctl(fd, SIOCGIFCONF, &list) == 0;
  interfaces.resize(listed ? static_cast<std::size_t>(list.ifc_len) / sizeof(ifreq) : 0);
  for (ifreq& each : interfaces) {
    sockaddr_in v4{};
    std::memcpy(&v4, &each.ifr_addr, sizeof v4);
    if (::ioctl(fd, SIOCGIFFLAGS, &each) != 0 || (each.ifr_flags & IFF_UP) == 0) continue;
    addresses.emplace_back(asio::ip::address_v4(ntohl(v4.sin_addr.s_addr)));
  }
  ::close(fd);
  return addresses;
}

// Of the interfaces that are up. getifaddrs uses netlink, which a sandbox may forbid.
std::vector<asio::ip::address> InterfaceAddresses() {
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return InterfaceAddressesByIoctl();
  const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> held(all, freeifaddrs);
  std::vector<asio::ip::address> addresses;
  for (const ifaddrs* each = all; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || (each->ifa_flags & IFF_UP) == 0) continue;
    const int family = each->ifa_addr->sa_family;
    if (family == AF_INET || family == AF_INET6) addresses.push_back(ToIpAddress(*each->ifa_addr));
  }
  return addresses;
}

}  // namespace

std::string OwnHost(const std::string& all_of) {
  std::string v6;
  for (const asio::ip::address& address : InterfaceAddresses()) {
    if (address.is_loopback() || IsOfOneLink(address)) continue;
    if (address.is_v4()) return address.to_string();
    if (v6.empty() && all_of == "::") v6 = address.to_string();
  }
  return v6.empty() ? "127.0.0.1" : v6;
}

bool IsLoopback(const HostPort& address) { return IsLoopbackHost(address.host); }

}  // namespace decree::net
