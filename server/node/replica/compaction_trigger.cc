#include "server/node/replica/compaction_trigger.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr Duration kIdleAfter = 2s;
constexpr Duration kCheckInterval = 30s;
constexpr Duration kFullDiskCheckInterval = 1s;
constexpr std::uint64_t kMinGarbageBytes = std::uint64_t{128} << 10;
// A deleted key slows scans down however small it was, so it counts as this much extra garbage.
constexpr std::uint64_t kTombstoneWeightBytes = 1024;

}  // namespace

void CompactionTrigger::OnApplied(const store::Removals& total, Instant now) {
  DECREE_CHECK(total.keys >= total_.keys && total.bytes >= total_.bytes);
  if (total.keys == total_.keys) return;
  total_ = total;
  idle_at_ = now + kIdleAfter;
  const Duration interval = engine_.DiskFull() ? kFullDiskCheckInterval : kCheckInterval;
  next_check_ = std::min(next_check_, now + interval);
}

// A compaction rewrites the whole replica. Under a steady stream of removals it therefore needs
// half of the replica to be garbage, which bounds the extra write amplification. On a full disk
// the space matters more.
void CompactionTrigger::CompactIfDue(Instant now) {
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
  before_attempt_ = std::exchange(compacted_, total_);
  if (!full) return engine_.Compact(nullptr);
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

Instant CompactionTrigger::deadline() const { return std::min(idle_at_, next_check_); }

}  // namespace decree::node
