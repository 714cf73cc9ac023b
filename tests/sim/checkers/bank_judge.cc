#include "tests/sim/checkers/bank_judge.h"

namespace decree::sim {

void BankJudge::Transferred(const Amounts& changes, linearizability::Outcome outcome) {
  if (outcome == linearizability::Outcome::kAborted) return;
  const bool certain = outcome == linearizability::Outcome::kCommitted;
  for (const auto& [account, change] : changes) {
    Bounds& bounds = bounds_[account];
    if (certain || change < 0) bounds.least += change;
    if (certain || change > 0) bounds.most += change;
  }
}

void BankJudge::SawAll(const std::string& who, const Amounts& balances) {
  ++judged_;
  std::int64_t total = 0;
  for (const auto& [account, balance] : balances) total += balance;
  if (total != 0) world_.Fail("wrong total: " + who + " found " + std::to_string(total));
}

void BankJudge::SawFinal(const std::string& account, std::int64_t balance) {
  const Bounds& bounds = bounds_[account];
  if (bounds.least <= balance && balance <= bounds.most) return;
  world_.Fail("wrong balance: " + account + " holds " + std::to_string(balance) +
              ", and its transfers give " + std::to_string(bounds.least) + " to " +
              std::to_string(bounds.most));
}

}  // namespace decree::sim
