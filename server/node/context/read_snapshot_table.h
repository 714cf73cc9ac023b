// The read snapshots of which a node holds views. An attempt first pins views, and the snapshots
// that it has confirmed then share them. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "kv/base/time.h"
#include "server/node/common/node_figures.h"
#include "server/node/context/pinned_view.h"

namespace decree::node {

// Per node. One token gets a quarter of the snapshots and half of the memory.
inline constexpr std::size_t kMaxReadSnapshots = 1024;
inline constexpr std::size_t kMaxBackupSnapshots = 8;  // besides those

struct SnapshotLease {
  std::uint64_t number = 0;
  std::string prefix;
  std::uint64_t owner = 0;  // 0: no token
  std::uint64_t ttl_ms = 0;
  bool for_backup = false;
  std::vector<NodeId> holders;
  std::string id;  // travels in ReadSnapshotStep::ids
  DECREE_FIELDS(number, prefix, owner, ttl_ms, for_backup, holders)
};

// One node's part of a snapshot, for operators.
struct HeldSnapshot {
  SnapshotLease lease;
  std::uint64_t age_ms = 0;
  std::uint64_t memory_bytes = 0;  // also what it shares with other snapshots
  bool keeps_old_data = false;     // a shard has been written since
  std::string owner_name;          // empty: this node knows no such token
  DECREE_FIELDS(lease, lease.id, age_ms, memory_bytes, keeps_old_data, owner_name)
};

class ReadSnapshotTable {
 public:
  // How often Maintain must be called while the table is not empty.
  static constexpr Duration kMaintenanceInterval = 100ms;

  // Call it before any other. The limit is for all that views keep in memory.
  void SetMemoryLimit(std::uint64_t bytes) { memory_limit_ = bytes; }

  // `cut` may be null. Views that are not kept end by themselves.
  void Pin(std::uint64_t attempt, std::shared_ptr<const PinnedView> view,
           std::shared_ptr<store::RowCut> cut, Instant now);
  // Ends the attempt, and gives its views to these snapshots. One result for each.
  std::vector<Status> Keep(std::uint64_t attempt, const std::vector<SnapshotLease>& leases,
                           Instant now);
  Status Admit(const SnapshotLease& lease);  // kBusy: a limit is reached

  // Renews the snapshot. Null: it has ended.
  std::shared_ptr<const PinnedViews> Use(std::uint64_t number, Instant now);
  std::shared_ptr<store::RowCut> TakeCut(std::uint64_t number, ShardId shard);  // or null
  void Renew(std::uint64_t number, Instant now);  // for a use at another node
  void Release(std::uint64_t number, const std::string& prefix);
  void EndViewsOf(const store::PendingRows& rows);
  void Clear();

  // Ends what has expired, keeps a full disk full or exceeds the memory limit. Returns the
  // snapshots whose other holders have to hear of a use.
  std::vector<SnapshotLease> Maintain(Instant now);
  bool empty() const;
  void CountPause(Duration length);
  ReadSnapshotFigures Figures(Instant now) const;
  // Without those of backups. With `shard`, only those that read it here.
  std::vector<HeldSnapshot> List(std::optional<ShardId> shard, Instant now) const;

 private:
  struct Entry {
    SnapshotLease lease;
    std::shared_ptr<PinnedViews> views = std::make_shared<PinnedViews>();  // constant once kept
    std::map<ShardId, std::shared_ptr<store::RowCut>> cuts;
    Instant taken;
    Instant expires;
    Instant announced;
    bool used = false;  // since then
  };
  using Entries = std::map<std::uint64_t, Entry>;

  void EndIf(const std::function<bool(const Entry&)>& ends);
  // These need the lock.
  Entry* FindAndRenew(std::uint64_t number, Instant now);
  Status CheckLimits(const SnapshotLease& lease);
  void CountMemory();
  SnapshotLimitPercents UsageOfLimits() const;
  std::vector<Entries::node_type> EnforceMemoryLimit();

  std::uint64_t memory_limit_ = 0;
  mutable std::mutex mutex_;
  Entries attempts_;
  Entries snapshots_;
  std::uint64_t bytes_ = 0;  // as of the last count
  std::map<std::uint64_t, std::uint64_t> bytes_by_owner_;
  Instant next_count_;
  int counts_over_limit_ = 0;  // in a row
  std::uint64_t pauses_ = 0;
  Duration paused_{};
};

}  // namespace decree::node
