// The replicas of one worker: it opens, finds, repairs and closes them. All calls are made there.
//
// A key has at most one open replica. A closed one stays in memory until no other thread reads its
// rows, and its key is not opened again before that. The openings of a key run one at a time.
#pragma once

#include <boost/container/flat_map.hpp>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/node/common/concurrency_limit.h"
#include "server/node/context/worker_env.h"
#include "server/node/repair/repair_service.h"
#include "server/node/transfer/checkpoint_server.h"
#include "server/node/worker/kv_shard.h"
#include "server/node/worker/placement_shard.h"
#include "server/node/worker/worker_listener.h"

namespace decree::node {

class ReplicaTable final : public HostTable, private HostOwner {
 public:
  using Sender = std::function<void(std::vector<consensus::Envelope>)>;
  // `transfers` holds checkpoints of these replicas.
  ReplicaTable(WorkerEnv& env, WorkerListener& listener, CheckpointServer& transfers, Sender send);
  ReplicaTable(const ReplicaTable&) = delete;
  ReplicaTable& operator=(const ReplicaTable&) = delete;

  struct Opening {
    store::Disk* disk;
    ReplicaKey key;
    consensus::Config genesis;
    bool restarts = false;                     // otherwise a replica that is open stays as it is
    std::shared_ptr<SpacePromise> room;        // may be null
    std::shared_ptr<store::Staging> received;  // if set, it replaces the rows on the disk
    std::function<void(Status)> done;
  };
  // Closes the replica, flushes the log, and has one of the disk's threads read both rows and log.
  // A damaged replica that has peers stays closed and is repaired, which counts as a success.
  void Open(Opening opening);
  void Close(ReplicaKey key);  // also ends its read snapshots and its repair
  // The same for a replica that is being removed, but its views go on. True if it has any.
  bool Retire(ReplicaKey key);
  void CloseHost(ReplicaKey key) override;
  void CloseAndFlush(store::Disk& disk, ReplicaKey key,
                     std::function<void(const Status&)> done) override;
  void CloseDisk(const store::Disk& disk, const Error& error);  // for good
  void CloseAll();

  // These see only open replicas, and return null if there is none.
  std::shared_ptr<ShardReplica> Find(ReplicaKey key) const;
  std::shared_ptr<ReplicaHost> FindHost(ReplicaKey key) const override;
  // A move between disks leaves a shard with two: they return the one that leads, else the older.
  std::shared_ptr<ShardReplica> FindShard(ShardId shard) const;
  std::shared_ptr<KvShard> FindKv(ShardId shard) const;
  std::shared_ptr<PlacementShard> FindPlacement() const;
  std::string WhyAbsent(ShardId shard) const;  // for a request that finds no open replica
  std::string DescribeClosedDisks() const;     // empty, or clauses that each begin with "; "
  bool IsClosedByDamage(ShardId shard) const;
  void ForEach(const std::function<void(ShardReplica&)>& visit) const;
  void ForEachHost(const std::function<void(ReplicaHost&)>& visit) const;
  void ForEachKv(const std::function<void(KvShard&)>& visit) const;

  RepairService& repairs() { return repairs_; }
  void NoteChanged(ReplicaHost& host) { driver_.NoteChanged(host); }  // for TakeChanged
  // The replicas that opened, closed or did anything since the last call, in no particular order.
  std::vector<ReplicaKey> TakeChanged() { return driver_.TakeChanged(); }

 private:
  struct Entry {
    explicit Entry(const std::shared_ptr<KvShard>& shard) : replica(shard), kv(shard.get()) {}
    explicit Entry(const std::shared_ptr<PlacementShard>& shard)
        : replica(shard), placement(shard.get()) {}

    std::shared_ptr<ShardReplica> replica;
    // One of these points to it.
    KvShard* kv = nullptr;
    PlacementShard* placement = nullptr;
  };
  // A closed replica that is still being read.
  struct Closed {
    bool HasViews() const { return views && *views != 0; }

    ReplicaKey key;
    const store::Disk* disk;
    ViewCount views;
    bool retired;  // it is being removed; otherwise its views are about to end
    std::shared_ptr<store::PendingRows> rows;  // set once only views need it
    std::shared_ptr<ShardReplica> replica;     // until then
  };

  void Send(std::vector<consensus::Envelope> envelopes) override { send_(std::move(envelopes)); }
  void HostChanged(ReplicaHost& host) override;
  void ReplaceRows(ReplicaHost& host, std::unique_ptr<store::Staging> rows) override;
  void HostDamaged(ReplicaHost& host, const Error& error) override;
  void HostFailed(ReplicaHost& host, const Error& error) override;

  void BeginOpening(ReplicaKey key);
  void LoadOnceUnread(ReplicaKey key);
  void EndOpening(ReplicaKey key, const Status& status);
  template <class Shard>
  void Load(Opening& opening);
  template <class Shard>
  Status OnLoaded(const Opening& opening, Result<StoredReplica<typename Shard::Machine>> stored);
  Status OnOpened(const Opening& opening, const Status& opened, bool transferred);
  const Entry* FindBest(ShardId shard) const;
  void TakeOut(ReplicaKey key, bool retired);
  void KeepWhileRead(const std::shared_ptr<ShardReplica>& replica, bool retired);
  void EndViewsOf(const ViewCount& views, const store::PendingRows& rows);
  void DestroyUnread();

  WorkerEnv& env_;
  WorkerListener& listener_;
  CheckpointServer& transfers_;
  const Sender send_;
  ReplicaDriver driver_;
  boost::container::flat_map<ReplicaKey, Entry> entries_;
  std::map<ReplicaKey, std::list<Opening>> openings_;  // the first of each is under way
  std::set<ReplicaKey> has_run_;  // in this process, so the log may have queued records of them
  std::vector<Closed> still_read_;
  Timer still_read_timer_;
  std::map<const store::Disk*, Error> closed_disks_;
  std::map<const store::Disk*, ConcurrencyLimit> loads_;  // of replicas that are being opened
  Scope scope_;
  RepairService repairs_;
};

}  // namespace decree::node
