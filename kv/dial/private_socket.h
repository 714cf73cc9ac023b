// TCP sockets that no child process keeps open, after fork or exec. Asio's own are inherited.
#pragma once

#include <boost/asio/ip/tcp.hpp>

namespace decree {

// Both take an object that is not open.
boost::system::error_code OpenPrivately(boost::asio::ip::tcp::socket& socket,
                                        boost::asio::ip::tcp protocol);
boost::system::error_code OpenPrivately(boost::asio::ip::tcp::acceptor& acceptor,
                                        boost::asio::ip::tcp protocol);

// `acceptor` was opened privately. would_block: no connection is waiting.
boost::system::error_code AcceptPrivately(boost::asio::ip::tcp::acceptor& acceptor,
                                          boost::asio::ip::tcp::socket& socket);

}  // namespace decree
