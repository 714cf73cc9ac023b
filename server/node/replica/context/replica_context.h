// What all parts of a ShardHost need to know: the replica's identity, its worker, and whether it is
// still open. Parts hold it by const reference; only the host changes it.
#pragma once

#include <memory>
#include <utility>

#include "consensus/replica.h"
#include "decree/result.h"
#include "kv/api/rpc.h"
#include "server/node/replica/context/host_env.h"

namespace decree::node {

class ReplicaContext {
 public:
  ReplicaContext(HostEnv& env, ReplicaKey key, const consensus::Replica& replica)
      : env_(env), key_(key), replica_(replica) {}
  ReplicaContext(const ReplicaContext&) = delete;
  ReplicaContext& operator=(const ReplicaContext&) = delete;

  // `owner` contains this context and the parts. Call once, before any callback is created.
  void SetOwner(const std::shared_ptr<const void>& owner);
  void Close() { closed_ = true; }

  HostEnv& env() const { return env_; }
  const NodeConfig& config() const { return env_.config(); }
  const ReplicaKey& key() const { return key_; }
  // A reply or a call to the HostLoop may close the host before it returns.
  bool closed() const { return closed_; }
  Instant Now() const { return env_.executor().Now(); }

  RpcResponse AnswerFrame() const;  // a success without a body
  RpcResponse Refusal() const;      // the response of a replica that does not lead
  RpcResponse Busy(const char* detail) const;

  // Wraps a callback that is called on this worker. `step` is skipped if the host is closed or
  // destroyed, and the host stays alive while it runs, so it may capture a part's `this`.
  template <class Step>
  auto Guard(Step step) const {
    return [weak = self_, step = std::move(step)](auto&&... given) mutable {
      const auto self = weak.lock();
      if (self && !self->closed_) step(std::forward<decltype(given)>(given)...);
    };
  }

  // Like Guard, for a callback that is called once, on any thread: it posts `step` to this worker.
  template <class Step>
  auto OnWorker(Step step) const {
    return [executor = &env_.executor(), guarded = Guard(std::move(step))](auto... given) mutable {
      executor->Post([guarded = std::move(guarded), ... given = std::move(given)]() mutable {
        guarded(std::move(given)...);
      });
    };
  }

  // Runs a guarded `step` after the worker has sent its messages and served its sockets and timers.
  // A plain post would run before those.
  template <class Step>
  void InNextTurn(Step step) const {
    env_.executor().PostLast(OnWorker(std::move(step)));
  }

 private:
  HostEnv& env_;
  const ReplicaKey key_;
  const consensus::Replica& replica_;
  std::weak_ptr<const ReplicaContext> self_;  // shares the owner's reference count
  bool closed_ = false;
};

// The calls that a part of a ShardHost may make back into its event loop.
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
