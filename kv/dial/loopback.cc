#include "kv/dial/loopback.h"

#include <boost/asio/ip/address.hpp>

namespace decree {

bool IsLoopbackHost(const std::string& host) {
  if (host == "localhost") return true;
  boost::system::error_code error;
  const auto address = boost::asio::ip::make_address(host, error);
  return !error && address.is_loopback();
}

}  // namespace decree
