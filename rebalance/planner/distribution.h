// How one quantity is spread over disks or nodes, and how far each of them may be from its share.
#pragma once

#include <algorithm>
#include <array>
#include <span>
#include <vector>

namespace decree::rebalance {

// Whole numbers keep the comparison of costs exact, and cannot fall for ever.
__extension__ using Cost = __int128;

// What an action adds to each bin.
class Shifts {
 public:
  using Change = std::pair<std::size_t, double>;

  void Add(std::size_t bin, double amount) {
    std::size_t i = 0;
    while (i < size_ && changes_.at(i).first != bin) ++i;
    size_ = std::max(size_, i + 1);
    changes_.at(i) = {bin, changes_.at(i).second + amount};
  }
  // Between two disks or two nodes. Either may be null.
  template <class Place>
  void Move(const Place* from, const Place* to, double amount) {
    if (from == to || amount == 0) return;
    if (from) Add(from->index, -amount);
    if (to) Add(to->index, amount);
  }
  std::span<const Change> changes() const { return std::span(changes_).first(size_); }

 private:
  std::array<Change, 8> changes_{};
  std::size_t size_ = 0;
};

struct Distribution {
  struct Bin {
    double weight = 0;  // 0: it takes no part
    double value = 0;
    double fair = 0;
    double slack = 0;
    bool exempt = false;  // it costs nothing
  };

  std::vector<Bin> bins;  // by the index of a disk or of a node
  bool has_floor = true;  // false: only too much is a fault

  bool Has(std::size_t i) const { return bins[i].weight > 0; }
  double Level(std::size_t i, double more = 0) const {
    return (bins[i].value + more) / bins[i].weight;
  }
  bool Above(std::size_t i, double more = 0) const {
    return bins[i].value + more - bins[i].fair > bins[i].slack;
  }
  bool Below(std::size_t i, double more = 0) const {
    return has_floor && bins[i].fair - (bins[i].value + more) > bins[i].slack;
  }
  // The square of a bin's distance from the allowed range. Sharing an excess therefore lowers the
  // total, and changes within the range are free.
  double Penalty(std::size_t i, double more = 0) const {
    const Bin& bin = bins[i];
    const double off = bin.value + more - bin.fair;
    const double excess = (has_floor ? std::max(off, -off) : off) - bin.slack;
    return excess > 0 && bin.weight > 0 ? excess * excess / bin.weight : 0;
  }
  // Whether the amount gains more than rounding, and the target stays `margin` below the source.
  bool Evens(std::size_t from, std::size_t to, double amount, double margin) const {
    constexpr double kRounding = 1e-9;
    return amount > 0 && Level(to, amount + margin) < Level(from) &&
           Penalty(to, amount) - Penalty(to) + kRounding <
               (Penalty(from) - Penalty(from, -amount)) * (1 - kRounding);
  }

  Cost CostAt(const Shifts& shifts) const {  // of the bins that they touch
    Cost cost = 0;
    for (const auto& [bin, amount] : shifts.changes()) cost += CostOf(bin, 0);
    return cost;
  }
  Cost CostChange(const Shifts& shifts) const {
    Cost change = 0;
    for (const auto& [bin, amount] : shifts.changes())
      change += CostOf(bin, amount) - CostOf(bin, 0);
    return change;
  }
  double Harm(const Shifts& shifts) const {  // for ranking
    return static_cast<double>(std::max<Cost>(CostChange(shifts), 0));
  }
  void Apply(const Shifts& shifts) {
    for (const auto& [bin, amount] : shifts.changes()) bins[bin].value += amount;
  }

 private:
  Cost CostOf(std::size_t i, double more) const {
    const double penalty = bins[i].exempt ? 0 : Penalty(i, more);
    return penalty > 0 ? static_cast<Cost>(std::min(penalty * 0x1p32, 0x1p120)) : 0;
  }
};

}  // namespace decree::rebalance
