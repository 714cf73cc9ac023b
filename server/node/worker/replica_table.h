// The replicas of one worker: it opens, finds, repairs and closes them. All calls are made there.
//
// A key has at most one open replica. A closed one stays in memory until no other thread reads its
// rows, and its key is not opened again before that.
#pragma once

#include <boost/container/flat_map.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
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

  // One of the disk's threads opens the rows and reads the log. A replica that is open stays as it
  // is. `room` may be null, and so may `received`: rows to take the place of those on the disk.
  // A damaged replica that has peers stays closed and is repaired, which counts as a success.
  void Open(store::Disk& disk, ReplicaKey key, const consensus::Config& genesis,
            std::shared_ptr<SpacePromise> room, std::shared_ptr<store::Staging> received,
            std::function<void(Status)> done);
  void Close(ReplicaKey key);  // also ends its read snapshots and its repair
  // The same for a replica that is being removed, but its views go on. True if it has any.
  bool Retire(ReplicaKey key);
  void CloseHost(ReplicaKey key) override;
  void CloseDisk(const store::Disk& disk);  // for good
  void CloseAll();

  // These see only open replicas, and return null if there is none.
  std::shared_ptr<ShardReplica> Find(ReplicaKey key) const;
  std::shared_ptr<ReplicaHost> FindHost(ReplicaKey key) const override;
  // A move between disks leaves a shard with two: they return the one that leads, else the older.
  std::shared_ptr<ShardReplica> FindShard(ShardId shard) const;
  std::shared_ptr<KvShard> FindKv(ShardId shard) const;
  std::shared_ptr<PlacementShard> FindPlacement() const;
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
  struct Opening {
    store::Disk* disk;
    ReplicaKey key;
    consensus::Config genesis;
    std::shared_ptr<SpacePromise> room;
    std::function<void(Status)> done;
  };

  void Send(std::vector<consensus::Envelope> envelopes) override { send_(std::move(envelopes)); }
  void HostChanged(ReplicaHost& host) override;
  void ReplaceRows(ReplicaHost& host, std::unique_ptr<store::Staging> rows) override;
  void HostDamaged(ReplicaHost& host, const Error& error) override;
  void HostFailed(ReplicaHost& host, const Error& error) override;

  template <class Shard>
  void Load(const Opening& opening, std::shared_ptr<store::Staging> received);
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
  std::vector<Closed> still_read_;
  Timer still_read_timer_;
  std::set<const store::Disk*> closed_disks_;
  std::map<const store::Disk*, ConcurrencyLimit> loads_;  // of replicas that are being opened
  Scope scope_;
  RepairService repairs_;
};

}  // namespace decree::node
