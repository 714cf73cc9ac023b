// 95% confidence intervals for consecutive measurements, which are not independent.
//
// The samples are summed in batches of neighbours. Batches are nearly independent if they last
// longer than the disturbances, so Student's t applies to them (the method of batch means).
#pragma once

#include <cstddef>
#include <span>

namespace decree::cli {

struct Quotient {
  double dividend = 0;
  double divisor = 0;  // above zero
};

struct Estimate {
  double value = 0;
  double low = 0;
  double high = 0;
};

inline constexpr std::size_t kMaxBatches = 10;

// Both need at least two samples, in the order of time, and from 2 to kMaxBatches `max_batches`.

// The geometric mean of the batches' quotients. Dividends must be above zero. `shared_deviation` is
// the standard deviation of a relative error that all samples share, and so cannot reveal.
Estimate EstimateRatio(std::span<const Quotient> samples, std::size_t max_batches,
                       double shared_deviation = 0);
// Their arithmetic mean, for dividends of any sign.
Estimate EstimateMean(std::span<const Quotient> samples, std::size_t max_batches);

}  // namespace decree::cli
