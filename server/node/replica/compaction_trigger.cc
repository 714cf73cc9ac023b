#include "server/node/replica/compaction_trigger.h"

#include <algorithm>
#include <cstdint>

#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr Duration kIdleAfter = 2s;
constexpr Duration kCheckInterval = 30s;
constexpr std::uint64_t kMinGarbageBytes = std::uint64_t{128} << 10;
// A deleted key slows scans down however small it was, so it counts as this much extra garbage.
constexpr std::uint64_t kTombstoneWeightBytes = 1024;

}  // namespace

void CompactionTrigger::OnApplied(const store::Removals& total, Instant now) {
  DECREE_CHECK(total.keys >= total_.keys && total.bytes >= total_.bytes);
  if (total.keys == total_.keys) return;
  total_ = total;
  idle_at_ = now + kIdleAfter;
  next_check_ = std::min(next_check_, now + kCheckInterval);
}

// A compaction rewrites the whole replica. Under a steady stream of removals it therefore needs
// half of the replica to be garbage, which bounds the extra write amplification.
void CompactionTrigger::CompactIfDue(Instant now) {
  if (now < deadline()) return;
  const bool idle = now >= idle_at_;
  next_check_ = kNever;
  if (idle) idle_at_ = kNever;
  std::uint64_t garbage = total_.bytes - compacted_.bytes;
  if (idle) garbage += (total_.keys - compacted_.keys) * kTombstoneWeightBytes;
  if (garbage < std::max(kMinGarbageBytes, engine_.ApproximateBytes() / (idle ? 8 : 2))) return;
  compacted_ = total_;
  engine_.Compact(nullptr);
}

Instant CompactionTrigger::deadline() const { return std::min(idle_at_, next_check_); }

}  // namespace decree::node
