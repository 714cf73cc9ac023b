// Keeps read snapshots from expiring while their IDs are held in this process.
//
// A renewal is a get from one holder, which tells the others. So it works with every node that has
// snapshots, and needs no other rights than the snapshot's reads do.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "kv/api/read_snapshot.h"
#include "kv/routing/operation_runner.h"

namespace decree {

class SnapshotRenewer {
 public:
  explicit SnapshotRenewer(OperationRunner& runner) : runner_(runner) {}

  // Renews it until the last copy of this pointer is gone, or no renewal has succeeded for a TTL.
  void Add(const std::shared_ptr<const ReadSnapshotId>& snapshot, Duration ttl);
  void Close() { leases_.clear(); }

 private:
  struct Lease {
    std::weak_ptr<const ReadSnapshotId> snapshot;
    Duration ttl{};
    Instant renewed;
    Timer timer;
  };

  void RenewAt(std::uint64_t id, Instant when);
  void Renew(std::uint64_t id);
  void OnRenewal(std::uint64_t id, Instant sent, Errc code);

  OperationRunner& runner_;
  std::map<std::uint64_t, Lease> leases_;
  std::uint64_t last_id_ = 0;
  std::size_t prune_above_ = 0;
};

}  // namespace decree
