#include "bench/cluster/results/bench_targets.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "bench/cluster/rebalance/placement.h"
#include "bench/cluster/rebalance/recording.h"

namespace decree::cli {
namespace {

using TargetNames = std::vector<std::string>;

void AddSeconds(Recording& run, const std::string& name, int seconds, std::uint64_t rate,
                std::int64_t latency_ms = 1) {
  for (int i = 0; i < seconds; ++i) {
    const auto at = static_cast<double>(run.timeline.size());
    run.timeline.push_back({.name = name, .from_s = at, .to_s = at + 1, .completed = rate});
    run.timeline.back().latency[RequestKind::kRead].Record(latency_ms * 1'000'000);
  }
}

// Its manual moves reach every target. The drain follows them.
Recording RunWithDrain(int seconds, std::uint64_t rate, std::int64_t latency_ms = 1) {
  Recording run;
  run.report.settings.grow = 1;
  run.report.history.emplace();
  run.report.digests.emplace();
  run.report.filling = {.furthest_from_mean = 1.0, .bytes_of_least = 1.1};
  for (const double pause : {0, 0, 20})
    run.moved.push_back({.done = true, .switch_pause_ms = pause, .phase = "drain"});
  AddSeconds(run, "baseline", 2, 100);
  AddSeconds(run, "moves", 2, 500);
  AddSeconds(run, "calm", 2, 900);
  AddSeconds(run, "drain", seconds, rate, latency_ms);
  AddSeconds(run, "after", 2, 1100);
  return run;
}

TargetNames Missed(const std::vector<report::Target>& targets) {
  TargetNames names;
  for (const report::Target& target : targets) {
    if (target.met == false) names.push_back(target.target_text);
  }
  return names;
}
TargetNames Missed(const Recording& run) { return Missed(RebalanceReport(run).targets); }

TEST(BenchTargetsTest, TheWorstPhaseIsJudgedAgainstTheCalmOnBothSides) {
  EXPECT_EQ(Missed(RunWithDrain(2, 970)), TargetNames());
  EXPECT_EQ(Missed(RunWithDrain(2, 969)), TargetNames{"lowest throughput / calm (drain)"});
  EXPECT_EQ(Missed(RunWithDrain(2, 1000, 2)), TargetNames{"highest p99 / calm (drain)"});
  Recording closed = RunWithDrain(2, 850, 2);
  closed.report.settings.closed_loop = true;
  EXPECT_EQ(Missed(closed), TargetNames());
  EXPECT_EQ(RebalanceReport(closed).headline,
            "Worst phase: drain, with 0.85 times the calm throughput.");
}

TEST(BenchTargetsTest, KeepingUpWithAFixedRateIsNotShownAsAMetTarget) {
  const auto target_of = [](std::uint64_t rate, bool closed_loop) {
    Recording run;
    run.report.settings.closed_loop = closed_loop;
    AddSeconds(run, "baseline", 2, 1000);
    AddSeconds(run, "drain", 2, rate);
    AddSeconds(run, "after", 2, 1000);
    return RebalanceReport(run).targets.at(0);
  };
  EXPECT_EQ(target_of(1000, false).met_text, "not judged at a fixed rate");
  EXPECT_EQ(target_of(1000, false).met, std::nullopt);
  EXPECT_EQ(target_of(900, false).met_text, "no");
  EXPECT_EQ(target_of(1000, true).met_text, "yes");
}

TEST(BenchTargetsTest, AStallIsFoundInALongPhaseAndInAShortOne) {
  for (const int seconds : {200, 1}) {
    Recording run = RunWithDrain(seconds, 1000);
    run.timeline[6].completed = 640;
    EXPECT_EQ(Missed(run), TargetNames{"worst second / calm (drain)"});
    EXPECT_EQ(
        RebalanceReport(run).intervals.at(3).to_calm.value().not_judged == "too short to judge",
        seconds == 1);
  }
}

TEST(BenchTargetsTest, AStallInCalmTimeDoesNotExcuseASlowDrain) {
  Recording run;
  for (const char* side : {"baseline", "after"}) {
    if (!run.timeline.empty()) AddSeconds(run, "drain", 5, 900, 310);
    AddSeconds(run, side, 8, 1000, 30);
    AddSeconds(run, side, 2, 10, 1443);
  }
  const report::Cost cost = RebalanceReport(run).intervals.at(1).to_calm.value();
  EXPECT_NEAR(cost.p99.value(), 310.0 / 30, 0.4);
  EXPECT_EQ(cost.throughput.value(), 0.9);
}

TEST(BenchTargetsTest, CalmIntervalsThatDisagreeAreTooNoisyToJudge) {
  const auto report_of = [](std::int64_t drain_ms) {
    Recording run;
    AddSeconds(run, "baseline", 5, 1300, 20);
    AddSeconds(run, "drain", 5, 1100, drain_ms);
    AddSeconds(run, "after", 5, 1000, 60);
    return RebalanceReport(run);
  };
  const auto report = report_of(40);
  EXPECT_NE(report.headline.find("too noisy to judge"), std::string::npos);
  EXPECT_EQ(report.targets.at(0).met_text, "too noisy to judge");
  EXPECT_EQ(report.targets.at(1).met_text, "too noisy to judge");
  EXPECT_EQ(report.targets.at(1).met, std::nullopt);
  EXPECT_NEAR(std::get<double>(report.targets.at(1).reached.value()), 2, 0.1)
      << "the lower p99 is the reference";
  EXPECT_EQ(report_of(300).targets.at(1).met_text, "no") << "missed against either side";
}

TEST(BenchTargetsTest, AFigureThatWasNotMeasuredIsNotMet) {
  Recording run = RunWithDrain(2, 1000);
  run.report.filling.bytes_of_least.reset();
  const auto report = RebalanceReport(run);
  const auto unmeasured = [](const report::Target& target) {
    return target.met_text == "not measured" && !target.met.has_value();
  };
  EXPECT_EQ(std::ranges::count_if(report.targets, unmeasured), 1);
}

TEST(BenchTargetsTest, EachFigureBeyondItsLimitIsMissed) {
  const auto missed_after = [](const auto& change) {
    Recording run = RunWithDrain(2, 1000);
    change(run.report);
    return Missed(run).size();
  };
  EXPECT_EQ(missed_after([](auto& run) { run.filling.furthest_from_mean = 1.01; }), 1u);
  EXPECT_EQ(missed_after([](auto& run) { run.filling.bytes_of_least = 1.11; }), 1u);
  EXPECT_EQ(missed_after([](auto& run) { run.history->violations = 1; }), 1u);
  EXPECT_EQ(missed_after([](auto& run) { run.digests->unequal = 1; }), 1u);
  Recording run = RunWithDrain(2, 1000);
  run.timeline[4].failed = 1;
  EXPECT_EQ(Missed(run).size(), 1u) << "a failure in a calm interval";
  run.moved[2].switch_pause_ms = 21;
  EXPECT_EQ(Missed(run).size(), 2u) << "moves without a pause do not hide the others";
}

TEST(BenchTargetsTest, ScriptsReadCountsAsIntegersAndPhasesInTheirOrder) {
  Recording run = RunWithDrain(2, 1000);
  run.timeline[4].failed = 12;
  const json::value report = ToJson(RebalanceReport(run));
  EXPECT_EQ(json::serialize(report.at_pointer("/targets/2/reached")), "12");
  TargetNames phases;
  for (const auto& one : report.at("ratios_to_baseline").as_object())
    phases.emplace_back(one.key());
  EXPECT_EQ(phases, (TargetNames{"moves", "add_node", "drain", "after"}));
}

TEST(BenchTargetsTest, ObservedSecondsAreNamedAfterTheirMoves) {
  Recording run;
  AddSeconds(run, "calm", 20, 100);
  run.events = {{2, 4, "joined"}, {9, 1, "draining"}};
  for (const double at : {2.2, 5.2, 10.2})
    run.moved.push_back({.from = 1, .to = 4, .from_s = at, .to_s = at + 0.5});
  run.moved.push_back({.kind = "split", .from_s = 17.5, .to_s = 20});
  LabelObservedPhases(run);
  std::string initials;
  for (const Interval& second : run.timeline) initials += second.name.front();
  EXPECT_EQ(initials, "ccaaaacccddccccccsss");
}

TEST(BenchTargetsTest, AMoveIsComparedWithACopyOnly) {
  report::Move report;
  report.up_to_catch_up.of_copy = 0.6;
  report.verified.of_copy = 0.3;
  EXPECT_TRUE(Missed(MoveTargets(report)).empty());
  report.up_to_catch_up.of_copy = 0.59;
  EXPECT_FALSE(Missed(MoveTargets(report)).empty());
}

TEST(LeastBytesTest, EachNewcomerGetsTheSmallestShards) {
  EXPECT_EQ(LeastBytes({5, 1, 3}, {2}), 4);
  EXPECT_EQ(LeastBytes({5, 1, 3}, {2, 1}), 5);
  EXPECT_EQ(LeastBytes({5, 1, 3}, {7}), 9) << "there are no more";
  EXPECT_EQ(LeastBytes({5, 1, 3}, {}), 0);
}

TEST(FewestMovesTest, ANewcomerThatStaysBelowTheMeanIsNoExcuseForItsMoves) {
  Spread spread;
  spread.replicas = {{1, 49}, {2, 49}, {3, 48}, {4, 46}};
  spread.mean = 48;
  EXPECT_EQ(FewestMoves(spread, 4), 46u);
  spread.replicas = {{1, 47}, {2, 47}, {3, 48}, {4, 50}};
  EXPECT_EQ(FewestMoves(spread, 4), 48u) << "it was given too many";
  spread.mean = 38.4;
  EXPECT_EQ(FewestMoves(spread, 4), 38u);
}

}  // namespace
}  // namespace decree::cli
