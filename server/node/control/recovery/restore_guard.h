// Detects that a disk of this node was restored from an old snapshot, and keeps its replicas closed
// until the placement leader has replaced them. Also stores the stamps of other nodes, which are
// the evidence for their disks (disk_history.h). Control executor only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/node/common/node_rpc.h"
#include "server/node/control/state/map_cache.h"
#include "server/node/placement/disk_history.h"

namespace decree::node {

// kGetMap -> HistoryExchange. The empty `search` distinguishes it from a SearchCall, which has the
// same method.
struct HistoryCall {
  SearchCall search;
  HistoryExchange exchange;
  DECREE_FIELDS(search, exchange)
};

class RestoreGuard {
 public:
  // A replica of this node has become stale and must close, or is stale no longer.
  using OnStale = std::function<void(ReplicaKey, bool stale)>;

  RestoreGuard(ControlContext& node, Catalogs& catalogs, const MapCache& maps, OnStale on_stale)
      : node_(node), catalogs_(catalogs), maps_(maps), on_stale_(std::move(on_stale)) {}

  // ---- start, in this order ----
  void Load();
  // Asks the nodes of the map that were not asked yet. Calls `done`, if set, once every node that
  // was asked has responded or timed out. May be repeated.
  void AskPeers(std::function<void()> done);
  // Judges the evidence so far and begins a run. Until then this process reveals and stores nothing
  // about its disks, because it may be a duplicate.
  void Activate();

  // With each report. `progress` changes whenever a replica applies a slot.
  void Tick(std::uint64_t progress);
  HistoryExchange Exchange(NodeId peer, const HistoryExchange& theirs);

  // Logs an error if the replica's old rows may hold the only copy of acknowledged writes.
  void OnRowsReplaced(ReplicaKey key) const;

  bool IsStale(NodeId node, ReplicaKey key) const;
  // Of this node and its peers; only those that have something to say.
  const std::map<NodeId, RestoreReport>& reports() const { return reports_; }

 private:
  struct DiskState {
    Catalog* catalog = nullptr;
    DiskHistory history;
    DiskRuns durable;                 // saved by this process; only these are revealed
    std::vector<DiskStamp> evidence;  // not judged yet
    bool dirty = false;
    bool saving = false;
  };
  struct PeerState {
    std::uint64_t told = 0;  // the version_ that it has acknowledged
    bool calling = false;
  };

  bool AnyRestored() const;
  HistoryExchange Describe(NodeId peer) const;
  void TellPeers();
  void Call(NodeId peer);
  void Receive(NodeId peer, const HistoryExchange& theirs);
  bool Witness(NodeId peer, const HistoryExchange& theirs);
  void Judge(DiskState& disk);
  void Review();
  void FindMissing(DiskState& disk, const ShardMap& map);
  bool StaysStale(DiskState& disk, const StaleReplica& replica, const ShardMap& map);
  void Warn(const std::string& warning);
  void Publish();
  void Save(DiskState& disk);

  ControlContext& node_;
  Catalogs& catalogs_;
  const MapCache& maps_;
  const OnStale on_stale_;
  std::map<Incarnation, DiskState> disks_;
  std::map<NodeId, PeerState> peers_;
  std::map<NodeId, DiskStamps> witnessed_;
  std::map<NodeId, RestoreReport> reports_;
  // Of peers that may be copies. They only decide who resumes, which cannot wait for a placement
  // leader; nothing is replaced because of them.
  std::map<NodeId, RestoreReport> unconfirmed_;
  std::string warning_;
  std::function<void()> asked_;
  std::size_t calls_ = 0;
  std::uint64_t version_ = 1;  // of what this node has to tell
  std::uint64_t progress_ = 0;
  std::uint64_t newest_map_ = 0;    // version, at any peer
  std::uint64_t searched_map_ = 0;  // version, for missing replicas
  bool active_ = false;
};

}  // namespace decree::node
