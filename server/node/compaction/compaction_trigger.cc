#include "server/node/compaction/compaction_trigger.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr Duration kIdleAfter = 2s;
// Longer, because overwritten values slow nothing down.
constexpr Duration kOverwritesIdleAfter = 10s;
constexpr Duration kCheckInterval = 30s;
constexpr Duration kFullDiskCheckInterval = 1s;
constexpr std::uint64_t kMinGarbageBytes = std::uint64_t{128} << 10;
// A deleted key slows scans down however small it was, so it counts as this much extra garbage.
constexpr std::uint64_t kTombstoneWeightBytes = 1024;

}  // namespace

void CompactionTrigger::OnApplied(const store::Removals& total, Instant now) {
  DECREE_CHECK(total.keys >= total_.keys && total.bytes >= total_.bytes);
  const store::Removals before = std::exchange(total_, total);
  if (total.overwritten_bytes != before.overwritten_bytes) {
    overwrites_idle_at_ = now + kOverwritesIdleAfter;
    if (total.overwritten_bytes >= next_sample_at_bytes_) SampleFiles();
    if (GarbageThreatensSpace()) overwrites_idle_at_ = now;
  }
  if (total.keys == before.keys) return;
  idle_at_ = now + kIdleAfter;
  const Duration interval = engine_.DiskFull() ? kFullDiskCheckInterval : kCheckInterval;
  next_check_ = std::min(next_check_, now + interval);
}

void CompactionTrigger::SampleFiles() {
  next_sample_at_bytes_ = total_.overwritten_bytes + kMinGarbageBytes;
  const std::uint64_t all = engine_.ApproximateBytes();
  growth_.Observe(all - std::min(all, engine_.UnflushedBytes()));
}

std::uint64_t CompactionTrigger::OverwrittenOnDisk() const {
  return std::min(total_.overwritten_bytes - compacted_.overwritten_bytes, growth_.bytes());
}

// Left to RocksDB, garbage can grow as large as the live data.
bool CompactionTrigger::GarbageThreatensSpace() const {
  // These bound the write amplification. Compactions are futile if the growth is due to new keys.
  constexpr std::array kMinShares = {1.0 / 16, 1.0 / 8, 1.0 / 4};
  const double min_share =
      kMinShares.at(std::min<std::size_t>(growth_.futile_compactions(), kMinShares.size() - 1));
  const std::uint64_t garbage = OverwrittenOnDisk();
  const std::optional<double> limit =
      garbage < kMinGarbageBytes ? std::nullopt : engine_.GarbageLimit();
  return limit && static_cast<double>(garbage) >=
                      std::max(*limit, min_share) * static_cast<double>(engine_.ApproximateBytes());
}

// A compaction rewrites the whole replica. Under a steady stream of removals it therefore needs
// half of the replica to be garbage, which bounds the extra write amplification. On a full disk
// the space matters more. Overwrites count only once they have stopped: until then RocksDB compacts
// by itself, which also reveals the garbage in blob files.
void CompactionTrigger::CompactIfDue(Instant now) {
  if (now >= overwrites_idle_at_) {
    overwrites_idle_at_ = kNever;
    const std::uint64_t overwritten = total_.overwritten_bytes - compacted_.overwritten_bytes;
    const bool worthwhile =
        overwritten >= std::max(kMinGarbageBytes, engine_.ApproximateBytes() / 4) ||
        GarbageThreatensSpace();
    if (worthwhile && !AwaitsAttempt(now)) Compact(now);
  }
  if (now < deadline()) return;
  const bool idle = now >= idle_at_;
  next_check_ = kNever;
  if (idle) idle_at_ = kNever;
  if (AwaitsAttempt(now)) return;
  const bool full = engine_.DiskFull();
  std::uint64_t garbage = total_.bytes - compacted_.bytes;
  if (idle) garbage += (total_.keys - compacted_.keys) * kTombstoneWeightBytes;
  const std::uint64_t divisor = std::uint64_t{idle ? 8U : 2U} * (full ? 8U : 1U);
  if (garbage < std::max(kMinGarbageBytes, engine_.ApproximateBytes() / divisor)) return;
  Compact(now);
}

void CompactionTrigger::Compact(Instant now) {
  growth_.OnCompactionStarted(OverwrittenOnDisk());
  before_attempt_ = std::exchange(compacted_, total_);
  if (!engine_.DiskFull()) return engine_.Compact(nullptr);
  attempt_ = std::make_shared<std::atomic<Outcome>>(Outcome::kRunning);
  idle_at_ = std::min(idle_at_, now + kIdleAfter);
  engine_.Compact([attempt = attempt_](const Status& status) {
    *attempt = status ? Outcome::kDone : Outcome::kFailed;
  });
}

// True while the last attempt runs. After a failed one, its garbage counts again.
bool CompactionTrigger::AwaitsAttempt(Instant now) {
  const Outcome outcome = attempt_ ? attempt_->load() : Outcome::kDone;
  if (outcome == Outcome::kRunning) {
    idle_at_ = std::min(idle_at_, now + kIdleAfter);
    return true;
  }
  if (outcome == Outcome::kFailed) compacted_ = before_attempt_;
  attempt_.reset();
  return false;
}

Instant CompactionTrigger::deadline() const {
  return std::min({idle_at_, next_check_, overwrites_idle_at_});
}

}  // namespace decree::node
