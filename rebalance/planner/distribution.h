// How one quantity is spread over disks or nodes, and how far each of them may be from its share.
#pragma once

#include <algorithm>
#include <vector>

#include "rebalance/planner/layout.h"

namespace decree::rebalance {

struct Distribution {
  struct Bin {
    double weight = 0;  // 0: it takes no part
    double value = 0;
    double fair = 0;
    double slack = 0;
  };

  std::vector<Bin> bins;  // by disk; a node has the bin of its first disk
  bool has_floor = true;  // false: only too much is a fault

  bool Has(DiskIndex i) const { return i != kNoDisk && bins[i].weight > 0; }
  double Level(DiskIndex i, double more = 0) const {
    return (bins[i].value + more) / bins[i].weight;
  }
  bool Above(DiskIndex i, double more = 0) const {
    return bins[i].value + more - bins[i].fair > bins[i].slack;
  }
  bool Below(DiskIndex i) const {
    return has_floor && bins[i].fair - bins[i].value > bins[i].slack;
  }

  // A bin costs the square of its distance from the allowed range. Sharing an excess therefore
  // lowers the total, and changes within the range are free.
  double CostChange(DiskIndex i, double more) const {
    if (!Has(i)) return 0;
    const Bin& bin = bins[i];
    const auto excess = [&](double value) {
      return std::max(
          {0.0, value - bin.fair - bin.slack, has_floor ? bin.fair - bin.slack - value : 0});
    };
    const double before = excess(bin.value);
    const double after = excess(bin.value + more);
    return (after - before) * (after + before) / bin.weight;
  }
};

}  // namespace decree::rebalance
