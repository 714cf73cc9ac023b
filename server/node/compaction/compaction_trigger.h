// Decides when deletes, expiries and overwrites justify compacting a replica. RocksDB compacts only
// as writes arrive, so without this the space stays allocated and scans keep passing the deleted
// keys.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "kv/base/time.h"
#include "kv/engine/engine.h"
#include "kv/state/state_machine.h"
#include "server/node/compaction/file_growth.h"

namespace decree::node {

class CompactionTrigger {
 public:
  explicit CompactionTrigger(store::Engine& engine) : engine_(engine) {}

  // `total` counts all removals since the replica was opened.
  void OnApplied(const store::Removals& total, Instant now);
  void CompactIfDue(Instant now);
  Instant deadline() const;  // for CompactIfDue

 private:
  enum class Outcome : std::uint8_t { kRunning, kDone, kFailed };

  void SampleFiles();
  std::uint64_t OverwrittenOnDisk() const;
  bool GarbageThreatensSpace() const;
  bool AwaitsAttempt(Instant now);
  void Compact(Instant now);

  store::Engine& engine_;
  store::Removals total_;
  store::Removals compacted_;    // total_ at the last compaction
  Instant idle_at_ = kNever;     // when removals count as having stopped
  Instant next_check_ = kNever;  // if they do not stop
  Instant overwrites_idle_at_ = kNever;
  FileGrowth growth_;
  std::uint64_t next_sample_at_bytes_ = 0;  // of overwritten values
  // A compaction on a full disk, which is repeated until it has found the space.
  std::shared_ptr<std::atomic<Outcome>> attempt_;
  store::Removals before_attempt_;  // compacted_
};

}  // namespace decree::node
