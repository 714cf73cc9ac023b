// GET /readyz, also with ?strict=true or ?caught_up=true.
#pragma once

#include "kv/base/executor.h"
#include "server/net/door.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"

namespace decree::net {

// Call on `home`. `done` runs there too, possibly inside this call.
void ServeReady(NodeDoor& door, Executor& home, const Target& target, const HttpDone& done);

}  // namespace decree::net
