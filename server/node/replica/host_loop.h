// The calls that a part of a ShardHost may make back into its event loop.
#pragma once

#include "decree/result.h"
#include "kv/api/rpc.h"

namespace decree::node {

class HostLoop {
 public:
  // Carries out the replica's pending output. Does nothing when called from within a pump.
  virtual void Pump() = 0;
  // Wakes the replica if it is asleep.
  virtual void WakeUp() = 0;
  // Wakes the replica and returns the response that sends a client to the leader.
  virtual RpcResponse Redirect() = 0;
  // True while an election is about to end. Requests then wait instead of being redirected.
  virtual bool AwaitsLeader() const = 0;
  // Closes the host permanently after a storage error (P8).
  virtual void Fail(const Error& error) = 0;

 protected:
  ~HostLoop() = default;
};

}  // namespace decree::node
