// The latencies and the load that a node reports.
#include "server/node/control/reporting/vitals_meter.h"

#include <gtest/gtest.h>

namespace decree::node {
namespace {

TEST(VitalsMeterTest, ReportsTheTypicalSyncOfTheSlowestDiskAndTheBusyShare) {
  VitalsMeter meter;
  NodeFigures figures;
  figures.disks.resize(2);
  Instant now;
  const auto report = [&](Duration after, std::optional<Duration> sync) {
    now = now + after;
    if (sync) figures.disks[0].counts.syncs.Record(1ms);
    if (sync) figures.disks[1].counts.syncs.Record(*sync);
    return meter.Measure(figures, {{now, {}, (now - Instant()) / 4}}, now);
  };
  constexpr auto kSync = rebalance::LatencyKind::kSync;
  EXPECT_FALSE(report(500ms, 2s).latencies_us.contains(kSync));
  EXPECT_EQ(report(500ms, 3ms).load(), 0.25);
  EXPECT_EQ(report(500ms, 3ms).latencies_us.at(kSync), 3000U) << "one stall does not count";
  report(500ms, 100ms);
  EXPECT_EQ(report(500ms, 100ms).latencies_us.at(kSync), 100'000U);
  EXPECT_FALSE(report(30s, {}).latencies_us.contains(kSync));
}

}  // namespace
}  // namespace decree::node
