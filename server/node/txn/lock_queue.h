// The reads and writes that wait at a shard's leader for locks to be released (T6), in the order of
// txn::WaitOrder. Apply checks a write's locks again, so writes wait here only to keep that order.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "kv/txn/lock_table.h"
#include "server/node/txn/transaction_recovery.h"
#include "server/node/write/pending_write.h"

namespace decree::node {

class LockQueue {
 public:
  LockQueue(const ReplicaContext& context, HostLoop& loop, const consensus::Replica& replica,
            const store::KvMachine& kv, WritePipeline& writes, TransactionRecovery& recovery)
      : context_(context),
        loop_(loop),
        replica_(replica),
        kv_(kv),
        writes_(writes),
        recovery_(recovery) {}

  // If true, no request has to wait.
  bool idle() const { return kv_.transactions().locks().empty() && waiters_.empty(); }
  // Passes the write to the pipeline, now or after its keys are released.
  void Write(PendingWrite&& write);
  // For a write that met a lock when it was applied.
  void Retry(PendingWrite&& write);
  bool BlocksRead(const txn::AccessSet& access) const;
  // Calls `read` in a turn in which none of its keys is locked, or refuses it.
  void WaitToRead(txn::AccessSet access, Duration timeout, std::function<void(RpcReply&&)> read,
                  RpcReply&& reply);

  void OnApplied();
  void RunIfDue();
  // Lets the waiters proceed whose keys are free, if anything has changed.
  void Pass();
  Instant deadline() const { return waiters_.empty() ? kNever : next_pass_; }
  void Refuse(const RpcResponse& answer);
  bool HasWaiting() const { return !waiters_.empty(); }
  std::uint32_t UsagePercent() const;  // of the limit on waiters

 private:
  using Place = std::pair<txn::Age, std::uint64_t>;
  struct Waiter {
    txn::AccessSet access;
    Instant arrived;
    Instant expires;
    std::optional<txn::AttemptId> prepare;  // it takes locks for this attempt
    // Either a write, or a read and its reply. Neither: a prepare that is being replicated.
    std::optional<PendingWrite> write;
    std::function<void(RpcReply&&)> read;
    RpcReply read_reply;

    bool waits() const { return write || read; }
    bool MayWait();  // asks the admission of a write
    void Refuse(const RpcResponse& answer) const;
  };

  txn::Age AgeOf(const Waiter& waiter);  // of one that is no part of a transaction
  std::string WhyLocked(const txn::AccessSet& access) const;
  void Expire(Place place);
  void Add(txn::Age age, Waiter waiter);
  void SchedulePass();
  void Proceed(Place place);

  const ReplicaContext& context_;
  HostLoop& loop_;
  const consensus::Replica& replica_;
  const store::KvMachine& kv_;
  WritePipeline& writes_;
  TransactionRecovery& recovery_;

  std::map<Place, Waiter> waiters_;  // oldest first
  // The ages of waiters that were refused lately, by a hash of their keys. A retry takes the age
  // over, or it would never get ahead of transactions that wait longer than it may.
  struct FormerAge {
    txn::Age age;
    Instant until;
  };
  std::map<std::uint64_t, FormerAge> former_ages_;
  std::uint64_t last_number_ = 0;
  bool pass_scheduled_ = false;
  Instant next_pass_;
};

}  // namespace decree::node
