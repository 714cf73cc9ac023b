#include "bench/cluster/load/interval.h"

#include <algorithm>
#include <cmath>
#include <functional>

#include "kv/base/check.h"

namespace decree::cli {
namespace {

template <class Key>
std::vector<Interval> JoinBy(const Timeline& timeline, Key key) {
  std::vector<Interval> joined;
  for (const Interval& interval : timeline) {
    if (joined.empty() || key(joined.back()) != key(interval)) {
      joined.push_back(interval);
    } else {
      joined.back().Append(interval);
    }
  }
  return joined;
}

}  // namespace

Histogram Interval::Latency(bool reads, bool writes) const {
  Histogram all;
  for (const auto& [kind, histogram] : latency) {
    if (IsWrite(kind) ? writes : reads) all.Merge(histogram);
  }
  return all;
}

void Interval::Append(const Interval& next) {
  DECREE_CHECK(next.from_s == to_s);
  to_s = next.to_s;
  for (const auto& [kind, histogram] : next.latency) latency[kind].Merge(histogram);
  for (const auto count : {&Interval::failed, &Interval::unknown, &Interval::completed,
                           &Interval::put_bytes, &Interval::retries, &Interval::redirects})
    this->*count += next.*count;
  served.resize(std::max(served.size(), next.served.size()));
  std::ranges::transform(served, next.served, served.begin(), std::plus());
  std::ranges::transform(gaps_s, next.gaps_s, gaps_s.begin(), std::ranges::max);
}

std::vector<Interval> ByName(const Timeline& timeline) {
  return JoinBy(timeline, std::mem_fn(&Interval::name));
}

Interval Between(const Timeline& timeline, double from_s, double to_s) {
  auto next = std::ranges::lower_bound(timeline, from_s, {}, &Interval::from_s);
  DECREE_CHECK(next != timeline.end() && next->from_s == from_s);
  Interval joined = *next;
  for (++next; next != timeline.end() && next->from_s < to_s; ++next) joined.Append(*next);
  DECREE_CHECK(joined.to_s == to_s);
  return joined;
}

std::vector<Interval> BySecond(const Timeline& timeline) {
  auto seconds = JoinBy(timeline, [](const Interval& one) { return std::floor(one.from_s); });
  if (seconds.empty() || seconds.back().seconds() == 1) return seconds;
  if (seconds.size() > 1) seconds[seconds.size() - 2].failed += seconds.back().failed;
  seconds.pop_back();
  return seconds;
}

}  // namespace decree::cli
