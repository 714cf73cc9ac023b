// The read path of a shard on its worker. A linearizable read runs at once if the ReadState allows
// it. Otherwise it waits until a quorum confirms it, then for replicated time to be current, and
// then for the locks on its keys. A follower can do only the first, and redirects the read if that
// is not enough. A stale read waits for nothing. Either then goes to the ReadExecutor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "consensus/replica.h"
#include "kv/api/read_many.h"
#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/group/replica_host.h"
#include "server/node/read/read_executor.h"
#include "server/node/txn/lock_queue.h"

namespace decree::node {

class ReadQueue {
 public:
  ReadQueue(ReplicaHost& host, const store::KvMachine& kv, LockQueue& locks, const LiveRows& rows,
            ReadExecutor& executor, const ReadState& state)
      : context_(host.context()),
        loop_(host),
        replica_(host.replica()),
        clock_(host.clock()),
        membership_(host.membership()),
        damage_(host.damage()),
        kv_(kv),
        locks_(locks),
        rows_(rows),
        executor_(executor),
        state_(state) {}
  ReadQueue(const ReadQueue&) = delete;
  ReadQueue& operator=(const ReadQueue&) = delete;

  const ReplicaContext& context() const { return context_; }
  // `timeout` is the sender's.
  void Read(ReadRequest&& request, RpcReply&& reply, Duration timeout = kDefaultTimeout);
  void ReadMany(ReadManyRequest&& request, RpcReply&& reply, Duration timeout = kDefaultTimeout);
  void ReadBatch(txn::ReadBatch&& request, RpcReply&& reply, Duration timeout = kDefaultTimeout);
  void Scan(ScanRequest&& request, RpcReply&& reply);
  void Scan(ShardScan&& scan, RpcReply&& reply);
  void Read(ReplicaRead&& read, RpcReply&& reply);
  // Runs `query` at the leader, once it has applied all that was chosen before the call. It waits
  // for neither locks nor time.
  void AfterBarrier(std::function<void(RpcReply&&)> query, RpcReply&& reply);
  void ReadSlot(RpcReply&& reply);
  // Nullopt: the read would have to wait, for a round, the time, a lock or the disk.
  std::optional<Result<ReadResult>> TryRead(const ReadRequest& request);
  // One round for all reads that have arrived since the last. False: there are none.
  bool StartRound();
  void OnRoundsDecided(const std::vector<consensus::ReadReady>& ready);
  // Runs or redirects the reads that were held during an election.
  void ResubmitHeld();
  // Runs the reads for which replicated time has become current. True: others need a new batch.
  bool ResumeCurrent();

  // The reads that have not gone on to a lock or to the disk.
  void Refuse(const RpcResponse& answer);
  bool HasWaiting() const;
  std::uint64_t operations() const { return operations_; }

 private:
  using Query = std::function<void(RpcReply&&)>;
  struct PendingRead {
    Query query;
    RpcReply reply;
    Instant arrived;
  };

  template <class Request>
  void Submit(Consistency consistency, Request&& request, RpcReply&& reply,
              Duration timeout = kDefaultTimeout);
  template <class Request>
  void ExecuteWhenReady(const Request& request, RpcReply&& reply, Duration timeout,
                        Instant arrived);
  // Whether the applied time hides the keys that had expired when a read arrived.
  bool IsCurrent(Instant arrived);
  template <class Request>
  bool IsCurrentFor(const Request& request, Instant arrived);
  void Enqueue(Query query, RpcReply&& reply);
  template <class Request>
  bool MayAnswer(const Request& request, Instant now) const;
  template <class Request>
  bool NeverExpires(const Request& request) const;
  bool MayRequestReadIndex(Instant now) const;
  void CountFollowerRead() const;
  void Count(std::string_view key);
  void Execute(bool allowed, const Query& query, RpcReply&& reply) const;

  const ReplicaContext& context_;
  HostLoop& loop_;
  consensus::Replica& replica_;
  LeaderClock& clock_;
  MembershipChanger& membership_;
  const DamageDetector& damage_;
  const store::KvMachine& kv_;
  LockQueue& locks_;
  const LiveRows& rows_;
  ReadExecutor& executor_;
  const ReadState& state_;

  std::vector<PendingRead> waiting_;                              // for the next round
  std::vector<PendingRead> waiting_for_index_;                    // the same at a follower
  std::map<consensus::ReadId, std::vector<PendingRead>> rounds_;  // requested, not yet decided
  std::vector<PendingRead> held_;                                 // while HostLoop::AwaitsLeader
  std::vector<PendingRead> awaiting_time_;
  consensus::ReadId last_round_ = 0;
  Instant next_round_at_;  // even under a lease
  std::uint64_t operations_ = 0;
};

}  // namespace decree::node
