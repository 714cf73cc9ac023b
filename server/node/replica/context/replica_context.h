// What all parts of a ShardHost need to know: the replica's identity, its worker, and whether it is
// still open. Parts hold it by const reference; only the host changes it.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "consensus/replica.h"
#include "decree/result.h"
#include "kv/api/rpc.h"
#include "kv/api/shard_ranges.h"
#include "kv/base/scope.h"
#include "server/node/replica/context/host_env.h"

namespace decree::node {

class ReplicaContext {
 public:
  ReplicaContext(HostEnv& env, const store::Disk& disk, ReplicaKey key,
                 const consensus::Replica& replica)
      : env_(env), disk_health_(env.disk_health(disk)), key_(key), replica_(replica) {}
  ReplicaContext(const ReplicaContext&) = delete;
  ReplicaContext& operator=(const ReplicaContext&) = delete;

  void Close() { closed_ = true; }
  // X7. A twin hears its parent's group until it learns the Split, or hears from the child's group,
  // which only exists after it. False: the message, which names `group`, must be dropped.
  bool Hear(ShardId group);

  HostEnv& env() const { return env_; }
  const NodeConfig& config() const { return env_.config(); }
  const ReplicaKey& key() const { return key_; }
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
  DiskHealth& disk_health_;
  const std::shared_ptr<const void> reading_ = std::make_shared<char>();  // each read holds it
  const ReplicaKey key_;
  const consensus::Replica& replica_;
  Scope scope_;
  bool closed_ = false;
  enum class Heard : std::uint8_t { kNobody, kParent, kOwnGroup };
  Heard heard_ = Heard::kNobody;
};

// The calls that a part of a ShardHost may make back into its event loop.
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
  // Closes the host after a storage error. Damaged rows are repaired; other errors fail the disk.
  virtual void Fail(const Error& error) = 0;

 protected:
  ~HostLoop() = default;
};

}  // namespace decree::node
