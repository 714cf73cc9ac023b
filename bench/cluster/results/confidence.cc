#include "bench/cluster/results/confidence.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <vector>

#include "kv/base/check.h"

namespace decree::cli {
namespace {

// The 97.5th percentiles of Student's t, from one degree of freedom on, and of the normal law.
constexpr std::array<double, kMaxBatches - 1> kStudentT{12.706, 4.303, 3.182, 2.776, 2.571,
                                                        2.447,  2.365, 2.306, 2.262};
constexpr double kNormalZ = 1.960;
constexpr std::size_t kFewBatches = 4;  // with fewer, t grows faster than longer batches help

std::vector<double> BatchQuotients(std::span<const Quotient> samples, std::size_t max_batches) {
  DECREE_CHECK(samples.size() >= 2 && max_batches >= 2 && max_batches <= kMaxBatches);
  const std::size_t count =
      std::min({samples.size(), max_batches, std::max(samples.size() / 2, kFewBatches)});
  std::vector<Quotient> sums(count);
  for (std::size_t i = 0; i < samples.size(); ++i) {
    DECREE_CHECK(samples[i].divisor > 0);
    Quotient& sum = sums[i * count / samples.size()];
    sum.dividend += samples[i].dividend;
    sum.divisor += samples[i].divisor;
  }
  std::vector<double> quotients;
  quotients.reserve(sums.size());
  for (const Quotient& sum : sums) quotients.push_back(sum.dividend / sum.divisor);
  return quotients;
}

Estimate StudentInterval(const std::vector<double>& batches, double shared_deviation) {
  const auto count = static_cast<double>(batches.size());
  const double mean = std::reduce(batches.begin(), batches.end()) / count;
  double squares = 0;
  for (const double batch : batches) squares += (batch - mean) * (batch - mean);
  const double standard_error = std::sqrt(squares / (count - 1) / count);
  const double half_width =
      std::hypot(kStudentT.at(batches.size() - 2) * standard_error, kNormalZ * shared_deviation);
  return {mean, mean - half_width, mean + half_width};
}

}  // namespace

Estimate EstimateRatio(std::span<const Quotient> samples, std::size_t max_batches,
                       double shared_deviation) {
  std::vector<double> batches = BatchQuotients(samples, max_batches);
  for (double& batch : batches) {
    DECREE_CHECK(batch > 0);
    batch = std::log(batch);
  }
  const Estimate logarithm = StudentInterval(batches, shared_deviation);
  return {std::exp(logarithm.value), std::exp(logarithm.low), std::exp(logarithm.high)};
}

Estimate EstimateMean(std::span<const Quotient> samples, std::size_t max_batches) {
  return StudentInterval(BatchQuotients(samples, max_batches), 0);
}

}  // namespace decree::cli
