// How a leader refuses a write for lack of disk space. Release 0.1.0 takes the code kNoSpace to
// mean that the outcome is unknown. So the response has a code that it takes as final, and the body
// tells later releases the real one.
#pragma once

#include "kv/api/rpc.h"
#include "kv/base/codec.h"

namespace decree {

inline RpcResponse AsNoSpaceRefusal(RpcResponse response) {
  response.code = Errc::kImpossible;
  response.body = Encode(Errc::kNoSpace);
  return response;
}

// The code to report for a final refusal.
inline Errc RefusalCode(const RpcResponse& response) {
  const bool no_space =
      response.code == Errc::kImpossible && response.body == Encode(Errc::kNoSpace);
  return no_space ? Errc::kNoSpace : response.code;
}

}  // namespace decree
