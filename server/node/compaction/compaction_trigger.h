// Decides when a replica compacts itself. RocksDB compacts only as writes arrive, so without this
// the space of deleted, expired and overwritten rows stays allocated, and scans keep passing them.
//
// What the files hold decides. They are measured after the replica has opened, after a burst of
// removals, and after each compaction, which a snapshot or an error may have made futile. The
// counts of removals only say when to measure, and which garbage a running burst leaves to RocksDB.
// Many deletes need no measurement, because their tombstones slow scans before they reach a file.
#pragma once

#include <cstdint>
#include <optional>

#include "kv/base/time.h"
#include "kv/engine/pending_rows.h"
#include "kv/state/state_machine.h"
#include "server/node/compaction/garbage_estimate.h"
#include "server/node/compaction/removal_burst.h"
#include "server/node/context/damage_detector.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

class CompactionTrigger {
 public:
  CompactionTrigger(const ReplicaContext& context, HostLoop& loop, store::PendingRows& rows,
                    const store::KvMachine& kv, const DamageDetector& damage);
  CompactionTrigger(const CompactionTrigger&) = delete;
  CompactionTrigger& operator=(const CompactionTrigger&) = delete;

  void OnApplied(Instant now);
  void RunIfDue(Instant now);
  Instant deadline() const;  // for RunIfDue

 private:
  enum class Measurement : std::uint8_t {
    kAfterBurst,
    kAudit,  // nothing is known about the files
    kAfterCompaction,
    kShortOfSpace,
  };

  bool DeletesAreDue(Instant now);
  bool AuditIsDue(Instant now);
  std::optional<double> ShareThatThreatensSpace() const;
  void WatchSpace(Instant now);
  void Measure(Measurement why);
  void OnMeasured(Measurement why, const store::FileContents& files);
  bool ThreatensSpace(const store::FileContents& files, const GarbageEstimate& garbage) const;
  void Compact();
  void OnFailed(const Error& error);
  void AuditLater();
  void FinishJob();

  const ReplicaContext& context_;
  HostLoop& loop_;
  store::PendingRows& rows_;
  const store::KvMachine& kv_;
  const DamageDetector& damage_;

  bool job_running_ = false;  // a measurement or a compaction; nothing is decided meanwhile
  bool opening_;              // the first audit of a sole voter is due, and waits for no burst
  store::Removals total_;
  store::Removals compacted_;       // total_ when the last compaction began
  store::Removals before_attempt_;  // compacted_ before that, in case the compaction fails
  RemovalBurst deletes_;
  RemovalBurst overwrites_;
  Instant next_delete_check_ = kNever;  // if the deletes do not stop
  std::uint64_t reclaimable_ = 0;       // garbage that belongs to no running burst
  std::uint64_t unmeasured_ = 0;        // what was added to it since the last measurement

  Instant audit_at_ = kNever;
  Instant retry_at_;
  Duration retry_pause_{};                     // not zero: the last compaction has left its garbage
  store::PendingRows::HeldViews older_views_;  // than the last compaction

  Instant space_check_at_ = kNever;
  std::uint64_t space_checked_bytes_ = 0;  // total_.overwritten_bytes at that check
  std::uint64_t space_sampled_bytes_ = 0;  // the same when the disk was last asked
};

}  // namespace decree::node
