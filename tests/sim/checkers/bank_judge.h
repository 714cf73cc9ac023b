// Accounts that start at 0 and change only by transfers. A read of all of them at one moment
// finds a total of 0. In the end each holds its committed transfers, none that was aborted, and
// possibly some whose outcome is unknown.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tests/linearizability/list_append.h"
#include "tests/sim/env/world.h"

namespace decree::sim {

using Amounts = std::map<std::string, std::int64_t>;  // by account

class BankJudge {
 public:
  explicit BankJudge(World& world) : world_(world) {}

  void Transferred(const Amounts& changes, linearizability::Outcome outcome);
  void SawAll(const std::string& who, const Amounts& balances);
  // After every transfer was reported.
  void SawFinal(const std::string& account, std::int64_t balance);
  std::uint64_t judged() const { return judged_; }  // totals

 private:
  struct Bounds {
    std::int64_t least = 0;
    std::int64_t most = 0;
  };

  World& world_;
  std::map<std::string, Bounds> bounds_;
  std::uint64_t judged_ = 0;
};

}  // namespace decree::sim
