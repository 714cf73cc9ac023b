#include "server/node/clock/clock_monitor.h"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/codec.h"

namespace decree::node {
namespace {

constexpr Duration kClockSampleInterval = 3s;
// Until the cluster's time is known, new leaders wait for it.
constexpr Duration kClockRetryInterval = 250ms;
constexpr Duration kClockSampleLifetime = 10s;
// A sample is wrong by at most half of its round trip.
constexpr Duration kMaxClockRoundTrip = 500ms;
// Far beyond any date, and far from overflowing.
constexpr WallMs kMaxClockSample = WallMs{1} << 56;

}  // namespace

void ClockMonitor::SetMembers(NodeId self, const std::vector<NodeId>& members) {
  DECREE_CHECK(self && (!self_ || self_ == self));
  std::erase_if(peers_, [&](const auto& peer) { return !std::ranges::count(members, peer.first); });
  const bool first = !std::exchange(self_, self);
  for (const NodeId node : members) {
    if (node != self && peers_.try_emplace(node).second) Ask(node);
  }
  first ? Tick() : Publish();
}

// A node that asks is reachable again, and may have restarted with another clock.
RpcResponse ClockMonitor::Answer(NodeId from) {
  const auto peer = peers_.find(from);
  if (peer != peers_.end() && !peer->second.base) Ask(from);
  RpcResponse response;
  response.body = Encode(executor_.WallNow());
  return response;
}

ClockReport ClockMonitor::Report() const {
  const Instant now = executor_.Now();
  const WallMs wall = executor_.WallNow();
  ClockReport report{clock_.Read(now, wall), {}};
  const std::int64_t own_skew = static_cast<std::int64_t>(wall) - report.cluster.middle();
  report.skew_ms[self_] = own_skew;
  for (const auto& [node, peer] : peers_) {
    if (peer.base) report.skew_ms[node] = own_skew + *peer.base - ClockBase(now, wall);
  }
  return report;
}

void ClockMonitor::Tick() {
  if (stopped_) return;
  for (const auto& [node, peer] : peers_) Ask(node);
  Publish();
  const bool known = announced_.from_majority;
  executor_.RunAt(executor_.Now() + (known ? kClockSampleInterval : kClockRetryInterval),
                  [this] { Tick(); });
}

void ClockMonitor::Ask(NodeId node) {
  if (stopped_ || std::exchange(peers_.at(node).asking, true)) return;
  const auto timeout_ms = static_cast<std::uint64_t>(kMaxClockRoundTrip / milliseconds(1));
  hooks_.call(node, {Method::kReadClock, kPlacementShard, timeout_ms, {}},
              [this, node, sent = executor_.Now()](const RpcResponse& response) {
                OnAnswer(node, sent, response);
              });
}

void ClockMonitor::OnAnswer(NodeId node, Instant sent, const RpcResponse& response) {
  const auto found = peers_.find(node);
  if (stopped_ || found == peers_.end()) return;
  Peer& peer = found->second;
  peer.asking = false;
  const Instant now = executor_.Now();
  const Result<WallMs> wall = DecodeResponse<Method::kReadClock>(response);
  if (response.code != Errc::kOk || !wall || *wall >= kMaxClockSample ||
      now - sent > kMaxClockRoundTrip) {
    return;
  }
  peer = {.base = ClockBase(sent + (now - sent) / 2, *wall), .sampled = now};
  Publish();
}

void ClockMonitor::Publish() {
  const Instant now = executor_.Now();
  std::vector<std::int64_t> bases;
  for (auto& [node, peer] : peers_) {
    if (now - peer.sampled > kClockSampleLifetime) peer.base.reset();
    if (peer.base) bases.push_back(*peer.base);
  }
  clock_ = ClusterClock(std::move(bases), peers_.size() + 1);
  const WallMs wall = executor_.WallNow();
  ClockReading reading = clock_.Read(now, wall);
  reading.earliest = ClockBase(now, 0) + reading.earliest;
  reading.latest = ClockBase(now, 0) + reading.latest;
  const bool moved = std::abs(reading.earliest - announced_.earliest) >= kClockToleranceMs / 2 ||
                     std::abs(reading.latest - announced_.latest) >= kClockToleranceMs / 2 ||
                     reading.from_majority != announced_.from_majority ||
                     reading.final != announced_.final;
  if (moved) announced_ = reading;
  hooks_.publish(clock_, moved);
  LogChanges(ClockBase(now, wall), reading);
}

void ClockMonitor::LogChanges(std::int64_t own_base, const ClockReading& reading) {
  const std::int64_t step = own_base - std::exchange(own_base_, own_base).value_or(own_base);
  if (std::abs(step) >= kClockToleranceMs) {
    hooks_.log(LogLevel::kWarn, "this node's clock stepped by " + std::to_string(step) + " ms");
  }
  if (!reading.agreed()) return;
  const std::int64_t skew = own_base - reading.middle();
  const bool skewed = std::abs(skew) >= kClockToleranceMs;
  if (!std::exchange(skewed_, skewed) && skewed) {
    hooks_.log(LogLevel::kWarn, "this node's clock differs from the majority's by " +
                                    std::to_string(skew) + " ms; synchronize it");
  }
}

}  // namespace decree::node
