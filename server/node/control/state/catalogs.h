// The disks of a node and what they remember together: which replicas live here, which must never
// come back. A disk that failed is out for good: nothing is read from it or written to it any more
// (P8). Worker 0 only.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/node/control/state/catalog.h"

namespace decree::node {

struct Resident {
  Catalog* catalog = nullptr;
  ReplicaShell shell;
};

class Catalogs {
 public:
  // `post` runs a task on worker 0. The disks' threads call it, even after this object is gone.
  using OnFailed = std::function<void(store::Disk&, const Error&)>;
  Catalogs(const std::vector<store::Disk*>& disks, std::function<void(Task)> post,
           OnFailed on_failed = {});

  bool TakeOut(const store::Disk& disk);  // false: it was out already
  // Takes the disk out, and calls `on_failed` the first time.
  void Fail(store::Disk& disk, const Error& error) {
    if (TakeOut(disk) && on_failed_) on_failed_(disk, error);
  }
  bool Failed(const store::Disk& disk) const { return failed_.count(&disk) > 0; }
  bool AllWork() const { return failed_.empty(); }
  std::vector<Catalog*> Working();

  // ---- writing ----
  // Runs `job` on the disk's metadata thread, after those before it, and then `done` on worker 0.
  // The job may outlive the node. A disk that is taken out meanwhile reports kUnavailable.
  using Job = std::function<Status(Catalog&)>;
  void Write(Catalog& catalog, Job job, std::function<void(const Status&)> done);
  // The same on several disks at once. `done` is called when all have ended; at once for none.
  struct Outcome {
    Catalog* catalog = nullptr;
    Status status;
  };
  using Outcomes = std::vector<Outcome>;
  void WriteAll(const std::vector<Catalog*>& catalogs, const Job& job,
                std::function<void(const Outcomes&)> done);

  // ---- replicas ----
  // Its Create or Bury has not finished. Until then neither may be called for it again.
  bool Changing(ReplicaKey key) const { return changing_.contains(key); }
  // All that live on this disk. A removal that a crash cut off is finished first, and the log
  // forgets whoever is no replica of the disk any more (store/log.h).
  static Result<std::vector<Resident>> Load(Catalog& catalog);
  // Seal, step 2: the shell of a new replica on the named disk; one that lives there already is
  // fine. kImpossible: removed from this node before, there is no such working disk, or it does not
  // admit a new one.
  using Admit = std::function<Status(const store::Disk&)>;
  void Create(const ReplicaShell& shell, Incarnation disk, const Admit& admit,
              std::function<void(const Result<Resident>&)> done);
  // Seal, step 12: the replica never comes back. Durable when `done` is called; then its host is
  // closed and RemoveData called at the place that is named. Null: it has no shell here.
  using Buried = std::function<void(const Result<Catalog*>&)>;
  void Bury(ReplicaKey key, Buried done);
  // The rows and log records of a buried replica; may take as long as the disk. Any thread, while
  // no host has them open. DropShell follows it.
  static Status RemoveData(store::Disk& disk, ReplicaKey key, bool keep_rows = false);
  // The highest replica id of the shard that was ever removed from this node.
  ReplicaId Tombstone(ShardId shard);

 private:
  Result<std::optional<ReplicaShell>> CheckCreate(Catalog& catalog, ReplicaKey key,
                                                  const Admit& admit);
  void SaveTombstones(ReplicaKey key, Catalog* home, Buried done);

  const std::function<void(Task)> post_;
  const OnFailed on_failed_;
  std::vector<Catalog> all_;
  std::set<const store::Disk*> failed_;
  std::set<ReplicaKey> changing_;
};

}  // namespace decree::node
