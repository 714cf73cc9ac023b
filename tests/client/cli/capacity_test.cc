#include "bench/cluster/rebalance/capacity.h"

#include <gtest/gtest.h>

#include "bench/cluster/rebalance/settling.h"
#include "bench/cluster/results/calm.h"

namespace decree::cli {
namespace {

// The join begins at second 4, and its seconds have the rates of `during`.
Recording RunWithJoin(const std::vector<std::uint64_t>& during, std::uint64_t after) {
  Recording run;
  run.report.settings.closed_loop = true;
  run.report.settings.node_cpu = {1, 1, 2, 6};
  const auto add = [&](const char* name, const std::vector<std::uint64_t>& rates) {
    for (const std::uint64_t rate : rates) {
      const auto at = static_cast<double>(run.timeline.size());
      run.timeline.push_back({.name = name, .from_s = at, .to_s = at + 1, .completed = rate});
    }
  };
  add("baseline", {1000, 1000, 1000, 1000});
  add("add_node", during);
  run.calms = {{0, true, {1, 1, 2}}, {run.timeline.back().to_s, true, {1, 1, 2, 3}}};
  add("after", {after, after, after, after});
  run.join_s = 4;
  return run;
}

TEST(BenchCapacityTest, ALonePeakIsNotTheGain) {
  Recording run = RunWithJoin({800, 2100, 900, 1890, 1910, 2000}, 2000);
  run.moved = {{.to_s = 7}, {.to_s = 99}};
  const report::Capacity capacity = CapacityOf(run).value();
  EXPECT_EQ(capacity.ratio, 2);
  EXPECT_EQ(capacity.ideal, 2.5);
  EXPECT_EQ(capacity.gain_90_s, 4);
  EXPECT_EQ(capacity.moves_end_s, 3);
  EXPECT_FALSE(capacity.not_judged);
}

TEST(BenchCapacityTest, AGainHasATimeEvenIfNoWholeSecondShowsIt) {
  Recording run = RunWithJoin({1000, 1000}, 1000);
  run.timeline.resize(7);
  run.timeline.back().to_s = 6.5;
  EXPECT_EQ(CapacityOf(run).value().gain_90_s, 2);
}

TEST(BenchCapacityTest, AGainIsNeitherNoiseNorACostOfTheJoin) {
  const auto report = RebalanceReport(RunWithJoin({900, 900}, 2000));
  EXPECT_EQ(report.intervals.at(1).to_calm.value().throughput, 0.9);
  EXPECT_FALSE(report.intervals.at(1).to_calm.value().noise);
  EXPECT_EQ(report.targets.back().met_text, "yes");
}

TEST(BenchCapacityTest, ALossMissesTheTargetAndHasNoTimeOfGain) {
  const auto report = RebalanceReport(RunWithJoin({1000, 1000}, 850));
  EXPECT_FALSE(report.capacity.value().gain_90_s);
  EXPECT_EQ(report.targets.back().met, false);
}

TEST(BenchCapacityTest, AnUnsteadyRunIsTooNoisyAndAnUnfinishedOneHasNoCapacity) {
  Recording run = RunWithJoin({1000}, 2000);
  run.calms.front().steady = false;
  EXPECT_TRUE(CapacityOf(run).value().not_judged.value().starts_with("too noisy to judge"));
  run.calms.front().steady = true;
  run.timeline.front().completed = 0;
  EXPECT_TRUE(CapacityOf(run).value().not_judged.value().starts_with("too noisy to judge"));
  run.calms.pop_back();
  EXPECT_FALSE(CapacityOf(run));
}

TEST(BenchCapacityTest, ASlowRiseIsNotSteady) {
  EXPECT_FALSE(IsSteady({100, 100}));
  EXPECT_FALSE(IsSteady({100, 104, 108}));
  EXPECT_FALSE(IsSteady({100, 70, 100}));
  EXPECT_FALSE(IsSteady({0, 0, 0}));
  EXPECT_TRUE(IsSteady({50, 100, 106, 102}));
}

TEST(BenchCapacityTest, AJoinWaitsOnlyForSplitsThatWillCome) {
  const auto expects = [](const std::string& split) {
    return ExpectsSplit(*ParseJson<admin::Cluster>(R"({"splits_pending": [)" + split + "]}"));
  };
  EXPECT_TRUE(expects(R"({"rule": "split_pending", "starts_in_s": 9})"));
  EXPECT_TRUE(expects(R"({"rule": "compacting", "starts_in_s": null})"));
  EXPECT_FALSE(expects(R"({"rule": "small_and_idle", "starts_in_s": null})"));
}

}  // namespace
}  // namespace decree::cli
