#include "server/node/health/round_trips.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr std::size_t kMinRoundTripSamples = 4;
constexpr Duration kRoundTripKeptFor = 4s;
// Less than TCP's shortest retransmission timeout, and more than the period of a CPU quota.
constexpr Duration kDelayOfACall = 150ms;
constexpr Duration kDelayKeptFor = 12s;

}  // namespace

void RoundTrips::Add(Instant sent, Instant now, bool answered) {
  DECREE_CHECK(sent <= now);
  const Duration took = now - sent;
  const bool counted =
      std::exchange(silent_, !answered) || (!delays_.empty() && sent < delays_.back());
  if (!counted && took > Lowest().value_or(took) + kDelayOfACall) delays_.push_back(now);
  while (!delays_.empty() && now - delays_.front() > kDelayKeptFor) delays_.pop_front();

  // A peer that has never answered in time is at least that far away.
  if (!answered && (!samples_.empty() || took < kDelayOfACall)) return;
  samples_.push_back({now, took});
  while (samples_.size() > kMinRoundTripSamples && now - samples_.front().at > kRoundTripKeptFor)
    samples_.pop_front();
}

std::optional<Duration> RoundTrips::Lowest() const {
  if (samples_.empty()) return std::nullopt;
  return std::ranges::min(samples_, {}, &Sample::took).took;
}

}  // namespace decree::node
