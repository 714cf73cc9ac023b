#include "bench/cluster/rebalance/paired_report.h"

#include <gtest/gtest.h>

#include <cmath>
#include <functional>

#include "bench/cluster/load/bench_keys.h"

namespace decree::cli {
namespace {

// Two saturated cores. Moves take a tenth of them, for 10 MB a second, and double the p99.
std::vector<PairedWindow> AlternatingWindows(const std::function<double(int)>& speed) {
  std::vector<PairedWindow> windows;
  for (int i = 0; i < 61; ++i) {
    windows.push_back({"calm", 2.0 * i, 2, 20'000 * speed(i), 5, 0, 4});
    if (i % 2 == 1) windows.back() = {"moves", 2.0 * i, 2, 18'000 * speed(i), 10, 20e6, 4};
  }
  return windows;
}

TEST(PairedReportTest, TheDriftOfTheMachineCancels) {
  const report::Paired paired =
      ComparePairedMoves(AlternatingWindows([](int i) { return 1 + i / 60.0; }));
  for (const double bound :
       {paired.throughput.ratio, paired.throughput.low, paired.throughput.high})
    EXPECT_NEAR(bound, 0.9, 1e-9);
  EXPECT_NEAR(paired.p99.ratio, 2, 1e-9);
  EXPECT_NEAR(paired.bytes_per_s, 10e6, 1e-3);
  EXPECT_NEAR(paired.cpu_ns_per_byte.value().mean, 20, 1e-6);
}

TEST(PairedReportTest, IntervalsCoverTheCostAlthoughNeighboursShareAWindow) {
  Random random(3);
  int covered = 0;
  for (int run = 0; run < 500; ++run) {
    double drift = 1;
    const report::Paired paired = ComparePairedMoves(AlternatingWindows([&](int) {
      drift *= 0.95 + 0.1 * DrawShare(random);
      return drift * (0.9 + 0.2 * DrawShare(random));
    }));
    covered += paired.throughput.low <= 0.9 && 0.9 <= paired.throughput.high;
  }
  EXPECT_NEAR(covered / 500.0, 0.95, 0.03);
}

TEST(PairedReportTest, WindowsWithoutAnyResponseLeaveTheFiguresFinite) {
  std::vector<PairedWindow> windows = AlternatingWindows([](int) { return 1; });
  windows.resize(7);
  windows[3].ops = windows[3].p99_ms = 0;
  const report::Paired paired = ComparePairedMoves(windows);
  EXPECT_LT(paired.throughput.ratio, 0.9);
  EXPECT_GT(paired.p99.ratio, 2);
  EXPECT_TRUE(std::isfinite(paired.throughput.high));
}

TEST(PairedReportTest, AJoinIsComparedWithTheControlAtTheSameTime) {
  std::vector<PairedWindow> growing, control;
  for (const auto& [kind, gain] :
       {std::pair("baseline", 1.0), {"add_node", 0.8}, {"settle", 1.5}, {"after", 2.0}}) {
    for (int i = 0; i < 10; ++i) {
      const auto at_s = static_cast<double>(control.size());
      control.push_back({kind, at_s, 1, 1000 + 50 * at_s, 5});
      growing.push_back({kind, at_s, 1, gain * control.back().ops, 5 / gain, gain < 1 ? 7.0 : 0});
    }
  }
  const report::Paired paired = ComparePairedJoin(growing, control);
  report::RebalanceSettings settings{{.nodes = 3}};
  settings.grow = 3;
  EXPECT_NEAR(paired.throughput.ratio, 0.8, 1e-9);
  EXPECT_NEAR(paired.p99.ratio, 1.25, 1e-9);
  EXPECT_NEAR(paired.bytes_per_s, 7, 1e-9);
  EXPECT_EQ(PairedHeadline(paired, settings),
            "After the join, 6 nodes had 2.00 times the throughput of 3 (95% interval: 1.89 to "
            "2.12).")
      << "equal clusters differ, so the interval has a width even without noise";
}

TEST(PairedReportTest, MovedBytesAreSpreadOverTheWindowsWithMoves) {
  Recording run;
  for (std::uint64_t i = 0; i < 5; ++i) {
    const auto at_s = static_cast<double>(i);
    run.timeline.push_back({.from_s = at_s, .to_s = at_s + 1, .completed = 10 + i});
  }
  run.moved.push_back({.from_s = 0.99, .to_s = 4.0, .bytes_done = 300});
  const std::vector<PairedWindow> windows =
      WindowsOf(run, {{"calm", 0, 7}, {"moves", 1, 8}, {"moves", 3, 11}, {"moves", 4, 12}});
  ASSERT_EQ(windows.size(), 3U);
  EXPECT_EQ(windows[0].bytes_moved, 0);
  EXPECT_NEAR(windows[1].bytes_moved, 200, 1e-9);
  EXPECT_NEAR(windows[2].bytes_moved, 100, 1e-9);
  EXPECT_EQ(windows[1].ops, 23);
  EXPECT_EQ(windows[1].node_cpu_s, 3);
}

}  // namespace
}  // namespace decree::cli
