// Keeps a replica's ReadState up to date, publishes it to other threads, and has the replica ask
// for a read lease while that pays.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "consensus/replica.h"
#include "kv/state/state_machine.h"
#include "server/node/context/local_shards.h"
#include "server/node/context/replica_context.h"
#include "server/node/context/tombstone_tracker.h"
#include "server/node/group/leader_clock.h"
#include "server/node/read/read_lease_demand.h"

namespace decree::node {

class ReadPublisher {
 public:
  ReadPublisher(const ReplicaContext& context, consensus::Replica& replica,
                const store::PendingRows& rows, const store::KvMachine& kv,
                const TombstoneTracker& tombstones, const LeaderClock& clock)
      : context_(context),
        replica_(replica),
        kv_(kv),
        clock_(clock),
        state_{.rows = &rows, .empty_ranges = &tombstones.ranges()} {}

  const ReadState& state() const { return state_; }
  // Call it after applying and before the responses, and before the replica's messages leave: peers
  // rely on readers having seen what it acknowledges, announces or releases.
  void Publish();
  void Withdraw();
  bool HasReaders() const;  // after Withdraw, the rows must stay until this is false

  // `writes` is the number applied so far. True: the replica may have output.
  bool UpdateDemand(std::uint64_t writes, bool damaged);
  bool wants_lease() const { return wants_lease_; }
  // So far: the reads of this node's clients that stay here whichever replica leads.
  std::uint64_t local_reads() const;
  std::uint64_t direct_reads() const { return shard() != nullptr ? shard()->direct_reads() : 0; }

 private:
  struct Totals {
    std::uint64_t reads = 0;
    std::uint64_t writes = 0;
  };
  struct Locks {
    Slot prepared;
    WallMs first_expiry = 0;  // of the keys that the transaction reads or writes
    std::shared_ptr<const WriteSet> keys;
  };

  LocalShard* shard() const { return context_.env().local_shard(context_.key().shard); }
  void UpdateLease();
  void UpdateUnapplied(Slot last);
  void UpdateLocks();

  const ReplicaContext& context_;
  consensus::Replica& replica_;
  const store::KvMachine& kv_;
  const LeaderClock& clock_;

  ReadState state_;
  // What the write sets in `state_` belong to.
  consensus::Ballot ballot_;
  Slot applied_;
  std::map<txn::AttemptId, Locks> locks_;

  ReadLeaseDemand demand_;
  std::optional<Totals> counted_;
  bool wants_lease_ = false;
  std::uint64_t staying_reads_ = 0;
};

}  // namespace decree::node
