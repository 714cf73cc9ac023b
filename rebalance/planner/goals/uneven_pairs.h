// One pass over the pairs of bins of a distribution, always at the most uneven one that has not
// failed yet.
#pragma once

#include "rebalance/planner/search.h"

namespace decree::rebalance {

// In the unit of ClusterView::max_effort, in which a look at a shard costs 1.
inline constexpr std::size_t kEffortOfOffer = 2;
inline constexpr std::size_t kEffortOfMove = 100;

class UnevenPairs {
 public:
  UnevenPairs(const Distribution& spread, std::size_t search_round)
      : spread_(spread),
        round_(search_round),
        failed_(spread.bins.size()),
        finished_(failed_.size()) {
    for (std::size_t i = 0; i < spread.bins.size(); ++i) {
      if (spread.Has(i)) order_.push_back(i);
    }
    std::ranges::sort(order_, {}, [this](std::size_t i) { return Key(i); });
  }

  const std::vector<std::size_t>& order() const { return order_; }  // the lowest level first
  bool IsUneven(std::size_t from, std::size_t to) const {
    return (spread_.Above(from) || spread_.Below(to)) && spread_.Level(to) < spread_.Level(from);
  }

  // Calls `offer(from, to)` for uneven pairs, until `candidates` has accepted something.
  template <class Offer>
  void Propose(Candidates& candidates, Offer offer) {
    constexpr std::size_t kLargePrime = 100'003;  // its multiples reach every position in a list
    Resort();
    for (std::size_t i = 0; i < order_.size(); ++i) {
      const std::size_t from =
          order_[order_.size() - 1 - (i + kLargePrime * round_) % order_.size()];
      for (const std::size_t to : order_) {
        if (finished_[from] || to == from) break;
        if ((!failed_[from].empty() && failed_[from][to]) || !IsUneven(from, to)) continue;
        if (candidates.budget.effort >= candidates.budget.max_effort) {
          candidates.budget.exhausted = true;
          return;
        }
        offer(from, to);
        if (candidates.best()) {
          candidates.budget.effort += kEffortOfMove * candidates.best()->steps().size();
          changed_ = {from, to};
          return;
        }
        failed_[from].resize(failed_.size());
        failed_[from][to] = true;
      }
      finished_[from] = true;
    }
  }

 private:
  std::pair<double, std::size_t> Key(std::size_t i) const { return {spread_.Level(i), i}; }
  void Resort() {
    const auto key = [this](std::size_t i) { return Key(i); };
    for (const std::size_t i : changed_) std::erase(order_, i);
    for (const std::size_t i : changed_)
      order_.insert(std::ranges::lower_bound(order_, key(i), {}, key), i);
    changed_.clear();
  }

  const Distribution& spread_;
  const std::size_t round_;
  std::vector<std::vector<bool>> failed_;
  std::vector<bool> finished_;
  std::vector<std::size_t> order_;
  std::vector<std::size_t> changed_;  // by the last action
};

// A disk's share of the data follows its capacity.
Distribution MeasureReplicaCounts(const PlanModel& model);

}  // namespace decree::rebalance
