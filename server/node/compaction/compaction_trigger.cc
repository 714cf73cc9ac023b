#include "server/node/compaction/compaction_trigger.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kDeletesIdleAfter = 2s;
// Longer, because overwritten values slow nothing down.
constexpr Duration kOverwritesIdleAfter = 10s;
constexpr Duration kCheckInterval = 30s;
constexpr Duration kFullDiskCheckInterval = 1s;
// An embedding program may run for only a second. This lets the replica replay its log first.
constexpr Duration kSoleVoterAuditDelay = 100ms;
constexpr Duration kFirstRetryPause = 2s;
constexpr Duration kLongestRetryPause = 24h;
constexpr std::uint64_t kMinGarbageBytes = std::uint64_t{128} << 10;
// A deleted key slows scans down however small it was, so it counts as this much extra garbage.
constexpr std::uint64_t kTombstoneWeightBytes = 1024;

bool IsSoleMember(const consensus::Config& config) {
  return config.voters.size() + config.learners.size() == 1;
}

}  // namespace

// A replica of a larger group first catches up, and learns whether overwrites are going on.
CompactionTrigger::CompactionTrigger(const ReplicaContext& context, HostLoop& loop,
                                     store::PendingRows& rows, const store::KvMachine& kv,
                                     const DamageDetector& damage)
    : context_(context),
      loop_(loop),
      rows_(rows),
      kv_(kv),
      damage_(damage),
      opening_(IsSoleMember(kv.facts().config) && rows.ApproximateBytes() >= kMinGarbageBytes),
      deletes_(kDeletesIdleAfter),
      overwrites_(kOverwritesIdleAfter) {
  if (rows.ApproximateBytes() < kMinGarbageBytes) return;
  audit_at_ = context.Now() + (opening_ ? kSoleVoterAuditDelay : kCheckInterval);
}

void CompactionTrigger::OnApplied(Instant now) {
  const store::Removals before = std::exchange(total_, kv_.removals());
  DECREE_CHECK(total_.keys >= before.keys && total_.bytes >= before.bytes);
  const std::uint64_t deleted_keys = total_.keys - before.keys;
  const std::uint64_t overwritten_keys = total_.overwritten_keys - before.overwritten_keys;
  deletes_.Add(total_.bytes - before.bytes + deleted_keys * kRowOverheadBytes, now);
  overwrites_.Add(
      total_.overwritten_bytes - before.overwritten_bytes + overwritten_keys * kRowOverheadBytes,
      now);
  if (total_.overwritten_bytes >= space_sampled_bytes_ + kMinGarbageBytes) WatchSpace(now);
  if (deleted_keys == 0) return;
  const Duration interval = rows_.DiskFull() ? kFullDiskCheckInterval : kCheckInterval;
  next_delete_check_ = std::min(next_delete_check_, now + interval);
}

Instant CompactionTrigger::deadline() const {
  if (job_running_) return kNever;
  return std::min(
      {deletes_.ends_at(), overwrites_.ends_at(), next_delete_check_, audit_at_, space_check_at_});
}

void CompactionTrigger::RunIfDue(Instant now) {
  if (now < deadline()) return;
  const bool hurry = opening_ && now >= audit_at_;
  const bool deletes_are_due = DeletesAreDue(now);
  for (RemovalBurst* burst : {&deletes_, &overwrites_}) {
    if (now < burst->ends_at() && !hurry) continue;
    const std::uint64_t bytes = burst->End();
    reclaimable_ += bytes;
    unmeasured_ += bytes;
  }
  if (hurry) opening_ = false;
  const bool short_of_space = std::exchange(space_check_at_, kNever) != kNever;
  if (deletes_are_due) return Compact();
  const bool audit = AuditIsDue(now);
  if (!audit && !short_of_space && unmeasured_ < kMinGarbageBytes) return;
  // The counters leave out a split's foreign rows before those have left the files.
  if (kv_.HasForeignRows()) {
    audit_at_ = std::min(audit_at_, now + kCheckInterval);
  } else if (audit) {
    Measure(Measurement::kAudit);
  } else {
    Measure(unmeasured_ >= kMinGarbageBytes ? Measurement::kAfterBurst
                                            : Measurement::kShortOfSpace);
  }
}

// A compaction rewrites the whole replica. Under a steady stream of deletes it therefore needs half
// of the replica to be garbage, which bounds the extra write amplification. On a full disk the
// space matters more.
bool CompactionTrigger::DeletesAreDue(Instant now) {
  const bool idle = now >= deletes_.ends_at();
  if (!idle && now < next_delete_check_) return false;
  next_delete_check_ = kNever;
  std::uint64_t garbage = total_.bytes - compacted_.bytes;
  if (idle) garbage += (total_.keys - compacted_.keys) * kTombstoneWeightBytes;
  const std::uint64_t divisor = std::uint64_t{idle ? 8U : 2U} * (rows_.DiskFull() ? 8U : 1U);
  return garbage >= std::max(kMinGarbageBytes, rows_.ApproximateBytes() / divisor);
}

// While all views from before a futile compaction last, the next one would be futile too. The
// oldest is the likeliest cause, whereas short ones may come and go beside it for hours.
bool CompactionTrigger::AuditIsDue(Instant now) {
  if (now < audit_at_) return false;
  const auto has_ended = [](const auto& view) { return view.expired(); };
  const bool due = older_views_.empty() || has_ended(older_views_.front()) ||
                   (now >= retry_at_ && std::ranges::any_of(older_views_, has_ended));
  audit_at_ = due ? kNever : now + kFirstRetryPause;
  return due;
}

// Left to RocksDB, the garbage of steady overwrites can grow as large as the live data. The least
// share bounds the write amplification.
std::optional<double> CompactionTrigger::ShareThatThreatensSpace() const {
  const std::optional<double> limit = rows_.GarbageLimit();
  if (!limit) return std::nullopt;
  return std::max(*limit, retry_pause_ == Duration::zero() ? 1.0 / 16 : 1.0 / 4);
}

void CompactionTrigger::WatchSpace(Instant now) {
  space_sampled_bytes_ = total_.overwritten_bytes;
  const std::optional<double> share = ShareThatThreatensSpace();
  if (!share) return;
  const double limit = *share * static_cast<double>(rows_.ApproximateBytes());
  const auto overwritten_since = [this](std::uint64_t bytes) {
    return static_cast<double>(total_.overwritten_bytes - bytes);
  };
  if (overwritten_since(compacted_.overwritten_bytes) < limit) return;
  if (overwritten_since(space_checked_bytes_) < limit / 4) return;
  space_checked_bytes_ = total_.overwritten_bytes;
  space_check_at_ = now;
}

// A value may be compressed, or be replaced while it is still in memory.
bool CompactionTrigger::ThreatensSpace(const store::FileContents& files,
                                       const GarbageEstimate& garbage) const {
  const std::optional<double> share = ShareThatThreatensSpace();
  const std::uint64_t bytes =
      std::min(garbage.suspected, total_.overwritten_bytes - compacted_.overwritten_bytes);
  const std::uint64_t all = std::max(files.bytes, rows_.ApproximateBytes());
  return share && bytes >= kMinGarbageBytes &&
         static_cast<double>(bytes) >= *share * static_cast<double>(all);
}

void CompactionTrigger::Measure(Measurement why) {
  DECREE_CHECK(!job_running_);
  job_running_ = true;
  unmeasured_ = 0;
  rows_.MeasureFiles(context_.OnWorker([this, why](const Result<store::FileContents>& files) {
    FinishJob();
    files ? OnMeasured(why, *files) : OnFailed(files.error());
    loop_.WakeAt(deadline());
  }));
}

// With a fifth of the replica as the limit, it takes at most 1.25 times its compacted size.
void CompactionTrigger::OnMeasured(Measurement why, const store::FileContents& files) {
  const GarbageEstimate garbage = EstimateGarbage(files, kv_.facts());
  std::uint64_t found = garbage.suspected;
  if (why == Measurement::kAfterBurst) {
    found = retry_pause_ == Duration::zero() ? garbage.at_least : 0;
  }
  if (why == Measurement::kShortOfSpace) found = 0;
  found = Excess(found, deletes_.bytes() + overwrites_.bytes());
  reclaimable_ = std::min(std::max(reclaimable_, found), garbage.at_most + rows_.UnflushedBytes());
  const bool due = reclaimable_ >= std::max(kMinGarbageBytes, rows_.ApproximateBytes() / 5);
  if (due && why == Measurement::kAfterCompaction) {
    SOMETIMES(compaction_left_its_garbage);
    reclaimable_ = 0;
    return AuditLater();
  }
  if (due || ThreatensSpace(files, garbage)) return Compact();
  if (why != Measurement::kAudit && why != Measurement::kAfterCompaction) return;
  retry_pause_ = {};
  older_views_.clear();
}

void CompactionTrigger::Compact() {
  DECREE_CHECK(!job_running_);
  if (damage_.damaged()) return AuditLater();
  job_running_ = true;
  before_attempt_ = std::exchange(compacted_, total_);
  deletes_.OnCompactionStarted();
  overwrites_.OnCompactionStarted();
  reclaimable_ = 0;
  audit_at_ = kNever;
  opening_ = false;
  older_views_ = rows_.held_views();
  rows_.Reclaim(context_.OnWorker([this](const Status& status) {
    FinishJob();
    if (status && !kv_.HasForeignRows()) return Measure(Measurement::kAfterCompaction);
    if (!status) compacted_ = before_attempt_;
    status ? AuditLater() : OnFailed(status.error());
    loop_.WakeAt(deadline());
  }));
}

void CompactionTrigger::FinishJob() {
  DECREE_CHECK(job_running_);
  job_running_ = false;
}

// On a full disk, fewer deletes are worth a compaction than an audit asks for. So they are judged
// again, as a burst that ends.
void CompactionTrigger::OnFailed(const Error& error) {
  older_views_.clear();
  if (error == Errc::kCancelled) return;
  AuditLater();
  if (rows_.DiskFull()) deletes_.Add(1, context_.Now());
}

// The pause doubles, because the cause may last.
void CompactionTrigger::AuditLater() {
  retry_pause_ = std::clamp(2 * retry_pause_, kFirstRetryPause, kLongestRetryPause);
  retry_at_ = context_.Now() + retry_pause_;
  audit_at_ = retry_at_;
  if (!older_views_.empty()) audit_at_ = std::min(audit_at_, context_.Now() + kCheckInterval);
}

}  // namespace decree::node
