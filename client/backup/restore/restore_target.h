// What a restore reads from the cluster that it writes to. Blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "client/backup/restore/expiry_totals.h"
#include "client/bulk/cluster_time.h"
#include "client/bulk/progress.h"
#include "decree/backup.h"
#include "decree/client.h"

namespace decree::bulk {

struct RestoreTarget {
  Client& db;
  std::uint32_t roots;
  std::chrono::milliseconds timeout;  // of each request
  const ProgressSink& progress;
  ClusterTime time = ClusterTime::Ask(db, timeout);
  std::uint64_t origin_ms = time.NowMs();  // of every ExpiryTotals

  bool HasExpired(std::uint64_t expires_at_ms) const {
    return expires_at_ms != 0 && expires_at_ms <= time.NowMs();
  }
  // No read so far has missed a key that expires after this time.
  std::uint64_t CutoffMs() const { return time.NowMs() + kExpiryToleranceMs; }
};

// The nodes count and digest the rows, so that none crosses the network.
Result<RecordTotals> CountRows(const RestoreTarget& target);

// The smallest range of hashes that a shard can have. So the keys of a slice are in one shard of
// any backup, and in one of any cluster.
std::uint32_t SliceOf(std::string_view key);

struct ScannedRows {
  struct Slice {
    std::uint64_t rows = 0;
    RecordTotals lasting;
  };

  ExpiryTotals totals;
  std::vector<Slice> slices;
  std::uint64_t lowest_version = UINT64_MAX;
};
Result<ScannedRows> ScanRows(const RestoreTarget& target);

// Reads the cluster's rows for records of a backup, in batches.
class RowLookup {
 public:
  struct Wanted {
    std::string key;
    RecordSum sum;
    std::uint64_t expires_at_ms = 0;
    bool read = true;  // otherwise it only keeps its place in the order, and gets no row
  };
  // Gets the records in the order in which they were added, each with its row or null.
  using Visit = std::function<void(const Wanted&, const Value* row)>;

  RowLookup(const RestoreTarget& target, Visit visit) : target_(target), visit_(std::move(visit)) {}

  // False: a read has failed, and Finish will say why.
  bool Add(const BackupRecord& record, bool read = true);
  Status Finish();

 private:
  Status ReadBatch();

  const RestoreTarget& target_;
  const Visit visit_;
  std::vector<Wanted> batch_;
  std::size_t batch_bytes_ = 0;
  Status status_;
};

}  // namespace decree::bulk
