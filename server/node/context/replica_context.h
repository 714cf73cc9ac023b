// What all parts of a replica need to know: its identity, its state, its worker, and whether it is
// still open. Parts hold it by const reference; only the host changes it.
#pragma once

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "consensus/replica.h"
#include "decree/result.h"
#include "kv/api/rpc.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/scope.h"
#include "kv/state/state_machine.h"
#include "server/node/context/host_env.h"

namespace decree::node {

class ReplicaContext {
 public:
  ReplicaContext(HostEnv& env, store::Disk& disk, ReplicaKey key, const consensus::Replica& replica,
                 const store::StateMachine& machine)
      : env_(env),
        disk_(disk),
        disk_health_(env.disk_health(disk)),
        key_(key),
        replica_(replica),
        machine_(machine) {}
  ReplicaContext(const ReplicaContext&) = delete;
  ReplicaContext& operator=(const ReplicaContext&) = delete;

  void Close() { closed_ = true; }
  // X7. A twin hears its parent's group until it learns the Split, or hears from the child's group,
  // which only exists after it. False: the message, which names `group`, must be dropped.
  bool Hear(ShardId group);

  HostEnv& env() const { return env_; }
  const NodeConfig& config() const { return env_.config(); }
  const ReplicaKey& key() const { return key_; }
  store::Disk& disk() const { return disk_; }
  const consensus::Replica& replica() const { return replica_; }
  const store::MachineFacts& facts() const { return machine_.facts(); }  // as applied
  Depth depth() const { return facts().split.range.depth; }
  bool is_leader() const { return replica_.role() == consensus::Role::kLeader; }
  ShardId group() const;  // the id under which the replicas that it talks to are stored
  // HostLoop::Fail closes the host before it returns.
  bool closed() const { return closed_; }
  Instant Now() const { return env_.executor().Now(); }
  DiskHealth& disk_health() const { return disk_health_; }
  bool ReadsHang() const {
    return disk_health_.reads.StalledFor(Now()) >= StallTimeout(config().consensus);
  }
  bool awaits_read() const { return reading_.use_count() > 1; }
  bool follows() const { return replica_.leader() && replica_.leader()->id != key_.replica; }

  RpcResponse AnswerFrame() const;  // a success without a body
  RpcResponse Refusal() const;      // the response of a replica that does not lead
  RpcResponse Busy(const char* detail) const;
  RpcResponse SplitRefusal() const;  // for a request that was admitted before a split
  // X2: a replica serves a client's request only if both have the same view of the shard's range.
  // None: the request may go on. kUnavailable: the replica has yet to apply a split.
  std::optional<RpcResponse> CheckDepth(Depth assumed) const;

  // Call for every request that counts as load. `for_each_key` passes its keys to a visitor.
  template <class ForEachKey>
  void SampleKeys(std::uint64_t request, const ForEachKey& for_each_key) const {
    const auto* shard = HotTagDetector::Samples(request) ? env_.local_shard(key_.shard) : nullptr;
    if (shard == nullptr) return;
    std::vector<std::uint64_t> hashes;
    for_each_key([&hashes](std::string_view key) { hashes.push_back(HashOfKey(key)); });
    shard->hot_tag().Add(request, hashes);
  }

  // Wraps a callback that is called on this worker. `step` is skipped if the host is closed or
  // destroyed, so it may capture a part's `this`.
  template <class Step>
  auto Guard(Step step) const {
    return scope_.Guard([this, step = std::move(step)](auto&&... given) mutable {
      if (!closed_) step(std::forward<decltype(given)>(given)...);
    });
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

  // Like OnWorker, for a read from disk that begins now. It is pending while the result exists.
  template <class Step>
  auto AfterRead(Step step) const {
    return OnWorker([ticket = disk_health_.reads.Begin(), reading = reading_,
                     step = std::move(step)](auto&&... given) mutable {
      step(std::forward<decltype(given)>(given)...);
    });
  }

  // Runs a guarded `step` after the worker has sent its messages and before it serves its sockets,
  // so that a pass that the step asks for comes after those. A plain post would run before both.
  template <class Step>
  void InNextTurn(Step step) const {
    env_.executor().RunAt(Now(), Guard(std::move(step)));
  }

 private:
  HostEnv& env_;
  store::Disk& disk_;
  DiskHealth& disk_health_;
  const std::shared_ptr<const void> reading_ = std::make_shared<char>();  // each read holds it
  const ReplicaKey key_;
  const consensus::Replica& replica_;
  const store::StateMachine& machine_;
  Scope scope_;
  bool closed_ = false;
  enum class Heard : std::uint8_t { kNobody, kParent, kOwnGroup };
  Heard heard_ = Heard::kNobody;
};

// For the requests that a replica holds when it closes.
inline RpcResponse ClosingAnswer(Errc code) { return {code, "the replica is closing"}; }

// The calls that a part of a replica may make back into its event loop.
class HostLoop {
 public:
  // Has the host driven at the end of this turn.
  virtual void Mark() = 0;
  // Has the host tick at or soon after the instant. Call it whenever a part's deadline() moves
  // closer.
  virtual void WakeAt(Instant when) = 0;
  // Wakes the replica if it is asleep.
  virtual void WakeUp() = 0;
  // Wakes the replica and returns the response that sends a client to the leader.
  virtual RpcResponse Redirect() = 0;
  // True while an election is about to end. Requests then wait instead of being redirected.
  virtual bool AwaitsLeader() const = 0;
  // Applies all chosen slots, and waits for the disk if it has to.
  virtual void ApplyWaiting() = 0;
  // Closes the host after a storage error. Damaged rows are repaired; other errors fail the disk.
  virtual void Fail(const Error& error) = 0;

 protected:
  ~HostLoop() = default;
};

}  // namespace decree::node
