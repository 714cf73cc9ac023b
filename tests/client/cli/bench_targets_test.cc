#include "bench/cluster/results/bench_targets.h"

#include <gtest/gtest.h>

#include "bench/cluster/bench_run.h"

namespace decree::cli {
namespace {

// A report of a rebalance that reaches everything.
json::object GoodReport() {
  return json::parse(R"({
    "phases": [{"phase": "baseline", "failed": 0}, {"phase": "moves", "failed": 0},
               {"phase": "add_node", "failed": 0}],
    "ratios_to_baseline": {"moves": {"throughput": 0.97, "p99": 1.3}},
    "ratios_to_control": {"moves": {"throughput": 0.5, "p99": 9.0}},
    "moves": {"done": 20, "switch_pauses": 20, "switch_pauses_waited": 5,
              "switch_pause_median_ms": 0, "switch_pause_waited_median_ms": 20},
    "filling": {"furthest_from_mean": 1.0, "bytes_of_least": 1.1},
    "history": {"violations": 0},
    "digests": {"unequal": 0}})")
      .as_object();
}

std::vector<std::string> Missed(const json::object& report) {
  std::vector<std::string> names;
  for (const Target& target : RebalanceTargets(report)) {
    if (!target.met) names.push_back(target.name);
  }
  return names;
}

TEST(BenchTargetsTest, AReportThatReachesEveryLimitIsGood) {
  const auto targets = RebalanceTargets(GoodReport());
  EXPECT_TRUE(AllMet(targets));
  EXPECT_EQ(TargetsTable(targets).rows.size(), targets.size());
  EXPECT_EQ(TargetsJson(targets).front().at("wanted").as_string(), ">= 0.97");
}

TEST(BenchTargetsTest, EachFigureBeyondItsLimitIsTold) {
  const auto missed = [](auto change) {
    json::object report = GoodReport();
    change(report);
    return Missed(report).size();
  };
  const auto set = [&missed](const char* part, const char* figure, double value) {
    return missed([&](json::object& report) { report[part].as_object()[figure] = value; });
  };
  EXPECT_EQ(set("moves", "switch_pause_waited_median_ms", 21), 1u);
  EXPECT_EQ(set("filling", "furthest_from_mean", 1.01), 1u);
  EXPECT_EQ(set("filling", "bytes_of_least", 1.11), 1u);
  EXPECT_EQ(set("history", "violations", 1), 1u);
  EXPECT_EQ(set("digests", "unequal", 1), 1u);
  EXPECT_EQ(missed([](json::object& report) {
              report["phases"].as_array()[2].as_object()["failed"] = 1;
            }),
            1u);
  EXPECT_EQ(missed([](json::object& report) {
              auto& ratios = report["ratios_to_baseline"].as_object();
              ratios["moves"] = {{"throughput", 0.96}, {"p99", 1.31}};
            }),
            2u);
}

TEST(BenchTargetsTest, WhatWasNotMeasuredIsNotReached) {
  json::object report = GoodReport();
  report["ratios_to_baseline"] = json::object{{"moves", json::object{}}};
  report["moves"].as_object()["done"] = 0;
  report["filling"].as_object().erase("bytes_of_least");
  EXPECT_EQ(Missed(report).size(), 4u);
}

TEST(BenchTargetsTest, PausesInWhichNobodyWaitedDoNotHideTheOthers) {
  json::object report = GoodReport();
  json::object& moves = report["moves"].as_object();
  moves["switch_pause_waited_median_ms"] = 400;
  EXPECT_EQ(Missed(report).size(), 1u);
  moves["switch_pauses_waited"] = 0;
  EXPECT_EQ(Missed(report).size(), 0u) << "nobody waited at all";
}

TEST(BenchTargetsTest, AfterNodesWereAddedMovesAreComparedWithTheControlRun) {
  json::object report = GoodReport();
  json::array& phases = report["phases"].as_array();
  std::swap(phases[1], phases[2]);
  EXPECT_EQ(Missed(report).size(), 2u);
  report.erase("ratios_to_control");
  EXPECT_EQ(Missed(report).size(), 2u) << "and without one with nothing";
}

TEST(BenchTargetsTest, AMoveIsComparedWithACopyOnly) {
  json::object report = json::parse(R"({"up_to_catch_up": {"of_copy": 0.6},
    "verified": {"of_copy": 0.3}, "done": {"of_redis_loaded": 1, "of_redis_idle": 1}})")
                            .as_object();
  EXPECT_TRUE(AllMet(MoveTargets(report)));
  report["up_to_catch_up"].as_object()["of_copy"] = 0.59;
  EXPECT_FALSE(AllMet(MoveTargets(report)));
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
