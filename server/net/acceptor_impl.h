// What an Acceptor hands over; apart from acceptor.h, which shows no Asio.
#pragma once

#include "kv/auth/wire.h"
#include "server/net/acceptor.h"
#include "server/net/auth/guard.h"
#include "server/net/seats.h"
#include "server/net/worker.h"

namespace decree::net {

struct Acceptor::Accepted {
  Worker& worker;
  Wire wire;
  std::shared_ptr<Seat> seat;  // kept while the connection lives
  bool crowded = false;        // one of the last quarter that the port takes
  Guard* guard = nullptr;      // of the port; null: everybody may do everything
  Visitor visitor = {};
};

}  // namespace decree::net
