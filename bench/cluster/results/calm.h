// The figures of calm time that a phase is compared with, and when they can be trusted.
#pragma once

#include <span>
#include <vector>

#include "bench/cluster/load/interval.h"

namespace decree::cli {

inline constexpr double kMinJudgedRate = 10;  // below it, one request more or less decides a second
// Calm figures that differ by a larger factor are too noisy to judge by.
inline constexpr double kMaxRateNoise = 1.25;
inline constexpr double kMaxP99Noise = 2;

struct CalmFigures {
  double rate = 0;
  double p99_ms = 0;
};

// Those of the whole interval, unless it has stalls. Then the p99 leaves their seconds out, and the
// rate is that of the median second. `seconds` are those of the whole run.
CalmFigures WithoutStalls(const Interval& calm, std::span<const Interval> seconds);

std::span<const Interval> SecondsWithin(std::span<const Interval> seconds, double from_s,
                                        double to_s);
// The larger figure divided by the smaller one. It is finite, so that JSON can hold it.
double Disagreement(double one, double other);
// Whether the rates of consecutive windows have stopped rising or falling.
bool IsSteady(const std::vector<double>& rates);

}  // namespace decree::cli
