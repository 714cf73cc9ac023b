#include "bench/cluster/results/confidence.h"

#include <gtest/gtest.h>

#include <cmath>
#include <functional>
#include <numbers>
#include <vector>

#include "bench/cluster/load/bench_keys.h"

namespace decree::cli {
namespace {

double DrawNormal(Random& random) {
  const double radius = std::sqrt(-2 * std::log(1 - DrawShare(random)));
  return radius * std::cos(2 * std::numbers::pi * DrawShare(random));
}

// Ratios around `truth`, whose logarithms are autoregressive with a standard deviation of 0.1.
std::vector<Quotient> CorrelatedRatios(Random& random, double truth, double correlation) {
  std::vector<Quotient> samples;
  double error = DrawNormal(random);
  for (int i = 0; i < 90; ++i) {
    error = correlation * error + std::sqrt(1 - correlation * correlation) * DrawNormal(random);
    samples.push_back({truth * std::exp(0.1 * error), 1});
  }
  return samples;
}

double CoverageOf(double truth, const std::function<Estimate(Random&)>& run) {
  constexpr int kRuns = 2000;
  Random random(7);
  double covered = 0;
  for (int i = 0; i < kRuns; ++i) {
    const Estimate estimate = run(random);
    covered += estimate.low <= truth && truth <= estimate.high;
  }
  return covered / kRuns;
}

TEST(ConfidenceTest, FewSamplesGetStudentsInterval) {
  const Estimate mean = EstimateMean(std::vector<Quotient>{{-2, 2}, {2, 1}, {15, 3}}, kMaxBatches);
  EXPECT_DOUBLE_EQ(mean.value, 2);
  EXPECT_NEAR(mean.high - 2, 4.303 * 3 / std::sqrt(3), 1e-9);
  EXPECT_NEAR(mean.low + mean.high, 4, 1e-9);
  const Estimate ratio = EstimateRatio(std::vector<Quotient>{{1, 2}, {2, 1}}, kMaxBatches);
  EXPECT_NEAR(ratio.value, 1, 1e-9);
  EXPECT_NEAR(std::log(ratio.high), 12.706 * std::log(2), 1e-9);
}

TEST(ConfidenceTest, IntervalsCoverTheTruthOfCorrelatedSamples) {
  const auto coverage = [](double correlation, std::size_t batches) {
    return CoverageOf(0.9, [&](Random& random) {
      return EstimateRatio(CorrelatedRatios(random, 0.9, correlation), batches);
    });
  };
  EXPECT_NEAR(coverage(0, kMaxBatches), 0.94, 0.025);
  EXPECT_GT(coverage(0.5, kMaxBatches), 0.91);
  EXPECT_GT(coverage(0.8, 5), 0.9);
  EXPECT_LT(coverage(0.8, kMaxBatches), coverage(0.8, 5)) << "longer batches are more independent";
}

TEST(ConfidenceTest, AnErrorThatAllSamplesShareNeedsItsOwnTerm) {
  const auto coverage = [](double assumed_deviation) {
    return CoverageOf(2, [&](Random& random) {
      const double of_this_run = 2 * std::exp(0.03 * DrawNormal(random));
      return EstimateRatio(CorrelatedRatios(random, of_this_run, 0.3), 5, assumed_deviation);
    });
  };
  EXPECT_LT(coverage(0), 0.8);
  EXPECT_NEAR(coverage(0.03), 0.96, 0.02);
}

TEST(ConfidenceTest, AStallCountsByItsLengthOnly) {
  std::vector<Quotient> samples(40, {1000, 1000});
  samples[17].dividend = 1;
  EXPECT_NEAR(EstimateRatio(samples, kMaxBatches).value, 39.0 / 40, 0.005);
}

}  // namespace
}  // namespace decree::cli
